# The tests before a release: see docs/internals/testing.md.

.PHONY: test-gate test-rotation test-search

RUN_TIER = set -f; exec tests/release/run $(@:test-%=%) --jobs $(CLUSTERS) $(ARGS) $(T)

test-gate: deps ## the fixed tests that a release must pass (root, HOSTS=PROGRAM); ARGS=--table only shows the results
	@$(RUN_TIER)

test-rotation: deps ## the other tests whose files have changed, oldest result first (MINUTES=60); ARGS=--due only lists them
	@$(RUN_TIER) $(MINUTES:%=--minutes %)

test-search: deps ## new seeds, fuzzing, the soak and Jepsen in turns, for MINUTES=60
	@$(RUN_TIER) --minutes $(or $(MINUTES),60)
