# The compilation database, from which clangd and other tools learn the flags of each file.

GENERATED := $(COMMANDS) $(addprefix $(BUILD)/gen/,control/requests.inc http/page.inc cli/patroni/ask.py.inc cli/words.inc fuzz/targets.inc) \
	$(UNIT_DIR)/suites.inc

# The database has no optimization and no hardening, because clangd may not know gcc's options for them.
compile_commands.json: override OPT :=
compile_commands.json: override SAFETY :=
compile_commands.json: $(GENERATED) FORCE | need-deps ## write the compilation database for clangd, and the generated headers
	@tools/compile-commands.sh "$(call fence_part,3,$(firstword $(FENCE_SERVERS)))" $(UNIT_DIR) $(call for_clang,$(CFLAGS_ALL)) >$@.new
	@mv $@.new $@
	@echo "$@: $$(grep -c '"file"' $@) files"
