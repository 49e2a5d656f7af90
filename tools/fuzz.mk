# Fuzzing: one program has all targets of tests/fuzz. `make fuzz` builds it with clang, whose objects show libFuzzer what an
# input reaches. `make test-strict` links the sanitized objects that it has anyway, and only varies the seeds.

.PHONY: fuzz fuzz-seeded fuzz-bin

TIME ?= 60
FUZZ_RUNS ?= 2000
FUZZ_OPT ?= -O1 -g
FUZZ_NAMES := $(sort $(patsubst tests/fuzz/fuzz_%.c,%,$(wildcard tests/fuzz/fuzz_*.c)))
FUZZ_WANTED = $(if $(filter-out $(FUZZ_NAMES),$(T)),$(error T is one of: $(FUZZ_NAMES)),$(or $(T),$(FUZZ_NAMES)))
LIB_FUZZER = $(or $(firstword $(wildcard $(addprefix $(shell $(CLANG) -print-resource-dir)/lib/,\
	linux/libclang_rt.fuzzer-$(shell uname -m).a $(shell uname -m)-*/libclang_rt.fuzzer.a))),$(error no libFuzzer: run make deps-strict))

fuzz: deps-strict ## fuzz each parser, or one (T=config), for TIME=60 seconds
	@: $(FUZZ_WANTED)
	+@$(MAKE) $(PARALLEL) T= BUILD=$(BUILD)/fuzz CC=$(CLANG) SANITIZE=address,undefined OPT="$(FUZZ_OPT)" \
		CFLAGS=-fsanitize=fuzzer-no-link fuzz-bin
	@tests/fuzz/run $(BUILD)/fuzz/bin/fuzz $(BUILD)/fuzz/corpus -max_total_time=$(TIME) $(FUZZ_WANTED)

fuzz-seeded: ## each fuzz target, or one (T=config), with the same FUZZ_RUNS=2000 inputs each time
	+@$(MAKE) $(PARALLEL) T= $(SANITIZED_OPTIONS) fuzz-bin
	@tests/fuzz/run $(SANITIZED)/bin/fuzz $(SANITIZED)/corpus -runs=$(FUZZ_RUNS) $(FUZZ_WANTED)

fuzz-bin: $(BUILD)/bin/fuzz

$(BUILD)/gen/fuzz/targets.inc: FORCE
	@mkdir -p $(@D)
	@printf 'TARGET(%s)\n' $(FUZZ_NAMES) >$@.new
	@cmp -s $@.new $@ && rm $@.new || mv $@.new $@
$(BUILD)/test/fuzz/main.o $(BUILD)/lint/tests/fuzz/main.c.tidy: $(BUILD)/gen/fuzz/targets.inc

$(BUILD)/bin/fuzz: $(call tests,fuzz) $(REPORTS) $(UNIT_DIR)/libraftmgr.a
	@mkdir -p $(@D)
	$(call says,LD)
	$(Q)$(CC) $(LDFLAGS_ALL) -o $@ $^ $(LIB_FUZZER) $(LIBS_ALL) -lstdc++ -lm
