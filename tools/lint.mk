# The linters. They look at new files: all but those of tests/lint/old-files.txt. A file that has passed is looked at again
# only when it, or what it includes, has changed.

.PHONY: lint-new lint-moved lint-list lint-c lint-python lint-types lint-shell tidy

LINTERS := lint-list lint-c lint-python lint-types lint-shell

lint-new: ## clang-tidy, pylint, mypy and shellcheck on the new files
	+@$(MAKE) --no-print-directory --keep-going $(PARALLEL) $(LINTERS)

lint-moved: ## update tests/lint/old-files.txt after old files were moved or removed
	@tools/new-files.sh follow

tidy: limits lint-c ## clang-tidy on the new C files, and lengths of files

lint-list:
	@tools/new-files.sh check

# The tree is searched only for these goals.
ifneq ($(filter $(LINTERS) tidy,$(MAKECMDGOALS)),)
new_files = $(shell BUILD=$(BUILD) tools/new-files.sh $(1))
NEW_C := $(filter-out $(FENCE_UNCHECKED),$(call new_files,c))
NEW_PYTHON := $(call new_files,python)
NEW_SHELL := $(call new_files,shell)
# Each version of clang-tidy has other checks under the same patterns.
CLANG_TIDY := $(shell command -v clang-tidy-14)
PYLINT := $(shell command -v pylint)
MYPY := $(shell command -v mypy)
SHELLCHECK := $(shell command -v shellcheck)
-include $(wildcard $(NEW_C:%=$(BUILD)/lint/%.tidy.d))
endif
NEW_TYPED := $(filter-out tests/%,$(NEW_PYTHON))

# $(call linter,GOAL,PROGRAM IF IT IS THERE,ITS NAME,FILES,ENDING OF THE STAMPS[,WHAT GETS A STAMP, IF NOT EACH FILE])
define linter
$(1): $(if $(2),$(patsubst %,$(BUILD)/lint/%.$(5),$(or $(6),$(4))))
	@echo "$(1): $(if $(2),$(3) finds nothing in $(words $(4)) new files,skipped, $(3) is missing)"
endef
$(eval $(call linter,lint-c,$(CLANG_TIDY),clang-tidy-14,$(NEW_C),tidy))
$(eval $(call linter,lint-python,$(PYLINT),pylint,$(NEW_PYTHON),pylint,$(patsubst %/,%,$(sort $(dir $(NEW_PYTHON))))))
$(eval $(call linter,lint-types,$(MYPY),mypy,$(NEW_TYPED),mypy))
$(eval $(call linter,lint-shell,$(SHELLCHECK),shellcheck,$(NEW_SHELL),shellcheck))

# Findings in included files do not count: a new header has a run of its own.
# How far the analyzer follows the paths through a function. Its own default, 225000, takes six times as long.
TIDY_NODES ?= 10000
# Optimization would add the inline functions of the C library to each file, and a third to the time.
TIDY_FLAGS = -x c $(CFLAGS_ALL) -O0 -U_FORTIFY_SOURCE -Itests -I$(<D)
$(BUILD)/lint/%.tidy: % .clang-tidy | need-deps $(COMMANDS)
	@mkdir -p $(@D)
	$(call says,TIDY)
	$(Q)$(CC) $(TIDY_FLAGS) -MM -MP -MF $@.d -MT $@ $<
	$(Q)$(CLANG_TIDY) --quiet --header-filter='^$$' $< -- $(TIDY_FLAGS) \
		-Xclang -analyzer-config -Xclang max-nodes=$(TIDY_NODES) >$@ 2>&1 || { cat $@ >&2; exit 1; }

# What a Python file or a script takes in is not known here, so each depends on all that it could take in.
PYTHON_MODULES = $(wildcard tests/live/*.py tests/live/helpers/*.py tools/*.py)
# pylint reads all imported modules anew in each run, so it takes the files of a directory at once.
$(BUILD)/lint/%.pylint: tests/lint/pylintrc $(PYTHON_MODULES) $(NEW_PYTHON)
	@mkdir -p $(@D)
	$(call says,PYLINT)
	$(Q)PYTHONPATH=$*:tests/live $(PYLINT) --rcfile=tests/lint/pylintrc \
		$(foreach file,$(NEW_PYTHON),$(if $(filter $*/,$(dir $(file))),$(file)))
	@touch $@

$(BUILD)/lint/%.mypy: % $(PYTHON_MODULES)
	@mkdir -p $(@D)
	$(call says,MYPY)
	$(Q)$(MYPY) --strict --follow-imports=silent --no-error-summary --cache-dir=$@.cache $<
	@touch $@

$(BUILD)/lint/%.shellcheck: % $(wildcard tools/*.sh)
	@mkdir -p $(@D)
	$(call says,SHELLCHECK)
	$(Q)$(SHELLCHECK) --external-sources $<
	@touch $@
