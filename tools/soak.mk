# The seeded search on real servers: docs/internals/soak.md.

.PHONY: soak soak-pairs soak-controls

# Without SEEDS: the kept cases, 20 seeds from SEED on, and the cells of the damage matrix with a flipped bit in WAL,
# or in a history file before a switchover.
SEEDS ?= kept $(SEED)-$(shell expr $(SEED) + 19) matrix:wal-*/flipped matrix:history/flipped/*/switchover

soak: all helpers ## a seeded search on real servers (root): SEEDS=1-300, matrix, or a file of draws; ARGS=--help lists the rest
	@exec tests/soak/run --jobs $(CLUSTERS) $(ARGS) $(SEEDS)

soak-pairs: all helpers previous-release ## each pair of features, states and operations on real servers (root): MAJOR=18; ONLY=slots takes the pairs with slots
	@exec tests/soak/run --jobs $(CLUSTERS) $(MAJOR:%=--pg %) $(ARGS) pairs$(ONLY:%=:%)

soak-controls: all helpers ## each judge of `make soak` notices damage that is done on purpose
	@exec tests/soak/run --jobs $(CLUSTERS) --controls
