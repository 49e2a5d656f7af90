"""The parts of tests/bench/bench-clients."""
