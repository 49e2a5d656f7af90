# The tests before a release: see docs/internals/testing.md.

.PHONY: test-gate test-rotation test-search

RUN_TIER = set -f; exec tests/release/run $(@:test-%=%) --jobs $(CLUSTERS) $(ARGS) $(T)

# The live tests mostly wait, so three clusters fit on two cores. With fewer, the gate would take more than two hours.
test-gate: CLUSTERS = 3
test-gate: deps ## the fixed tests that a release must pass (root); ARGS=--table only shows the results
	@$(RUN_TIER)

test-rotation: deps ## the other tests that have not passed on this code, oldest result first (MINUTES=60); ARGS=--due only lists them
	@$(RUN_TIER) $(MINUTES:%=--minutes %)

test-search: deps ## new seeds, fuzzing, the soak and Jepsen in turns, for MINUTES=60
	@$(RUN_TIER) --minutes $(or $(MINUTES),60)
