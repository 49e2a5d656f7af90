# Each condition of a source file is removed in turn, and some unit test must notice: tests/conditions.

.PHONY: conditions

CONDITIONS_SUITES = $(if $(T),$(T:%=tests/unit/test_%.c),$(wildcard tests/unit/test_*.c))

# T names suites here, and not the one suite that `make unit` links. So the library of all suites is made apart.
conditions: ## list the conditions of F="file ..." that no unit test needs; SINCE=commit, T="suite ..." narrow the search
	$(if $(F),,$(error name the source files: make conditions F=src/core/lease/lease.c))
	+@$(MAKE) T= $(BUILD)/test/unit/libraftmgr.a $(patsubst tests/%.c,$(BUILD)/test/%.o,$(CONDITIONS_SUITES))
	@tests/conditions/run --build=$(BUILD) --since='$(SINCE)' --suites='$(T)' --objects='$(UNIT_OBJECTS)' \
		--compile='$(CC) $(CSTD) -fPIE -DRAFTMGR_VERSION=\"$(VERSION)\" -Isrc -I$(BUILD)/gen $(RAFT_CFLAGS) $(PKG_CFLAGS)' \
		--link='$(LDFLAGS_ALL) -Wl,-S,--as-needed $(BUILD)/test/unit/libraftmgr.a -lcunit $(LIBS_ALL)' $(ARGS) $(F)

.PHONY: rule-mutants
STEPS_DIR := $(BUILD)/test/unit-format_steps

rule-mutants: ## let each rule of the log see another format, which the recorded steps must notice
	+@$(MAKE) unit-bin T=format_steps UNIT_DIRS="base core"
	@tests/upgrade/mutants $(BUILD)/mutants '$(CC) $(CSTD) $(OPT) -Isrc -I$(BUILD)/gen' \
		'$(STEPS_DIR)/main.o $(BUILD)/test/unit/test_format_steps.o $(STEPS_DIR)/libraftmgr.a -lcunit $(LIBS_ALL)'
