# Tasks that change a data directory are stopped at each call of the layer for files: tests/stops.

.PHONY: stops stops-seeded

STOPS_BIN := $(BUILD)/bin/raftmgr-stops
STOPS_WRAPS = $(shell sed -n 's/^WRAP.\([a-z0-9_]*\),.*/-Wl,--wrap=\1/p' tests/stops/disk.c)

stops: $(STOPS_BIN) ## stop each task of the worker at each call, or some tasks (T="rewind clone"), and run it again
	$(if $(T),,$(STOPS_BIN) --plants)
	$(STOPS_BIN) $(T)

stops-seeded: $(STOPS_BIN) ## the same at a few calls of each task, which SEED=1 draws
	@$(STOPS_BIN) --sample 2 --seed $(SEED)

$(STOPS_BIN): $(call tests,stops) $(filter-out %/main.o,$(call objects,worker)) $(PG) $(NET) $(GUARD) $(CORE) $(BASE)
	@mkdir -p $(@D)
	$(call says,LD)
	$(Q)$(CC) $(LDFLAGS_ALL) $(STOPS_WRAPS) -o $@ $^ $(LIB_UV) $(LIB_PQ) $(LIB_JSON) $(LIB_TLS) $(LIB_LZ4)
