# The seeded search on real servers: docs/internals/soak.md.

.PHONY: soak soak-controls

# Without SEEDS: the kept cases, 20 seeds from SEED on, and the cells of the damage matrix with a flipped bit in WAL,
# or in a history file before a switchover.
SEEDS ?= kept $(SEED)-$(shell expr $(SEED) + 19) matrix:wal-*/flipped matrix:history/flipped/*/switchover

soak: all helpers ## a seeded search on real servers (root): SEEDS=1-300, matrix, or a file of draws; ARGS=--help lists the rest
	@exec tests/soak/run --jobs $(CLUSTERS) $(ARGS) $(SEEDS)

soak-controls: all helpers ## each judge of `make soak` notices damage that is done on purpose
	@exec tests/soak/run --jobs $(CLUSTERS) --controls
