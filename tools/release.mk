# All that a release must pass. tests/release/run lists it.

.PHONY: test-release

test-release: deps ## all tests that have not passed on this commit, or some (T="live fuzz"); ARGS=--table only shows the results
	@set -f; exec tests/release/run --jobs $(CLUSTERS) $(ARGS) $(T)
