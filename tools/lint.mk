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
CLANG_TIDY := $(shell command -v clang-tidy-22)
PYLINT := $(shell command -v pylint)
MYPY := $(shell command -v mypy)
SHELLCHECK := $(shell command -v shellcheck)
-include $(wildcard $(NEW_C:%=$(BUILD)/lint/%.tidy.d))
endif
NEW_TYPED := $(filter-out tests/%,$(NEW_PYTHON))

# TIDY_BATCH=25 gives clang-tidy so many files at once. That saves a third of its time, but each run checks them all again.
# Some files still get their own run: those that need the server's headers or a generated file.
TIDY_BATCH ?=
TIDY_TOGETHER := $(if $(and $(TIDY_BATCH),$(NEW_C)),$(filter-out src/fence/% tests/module/%,\
	$(shell grep -L '\.inc"' $(NEW_C))))
TIDY_RUNS := $(filter-out $(TIDY_TOGETHER),$(NEW_C)) $(if $(TIDY_TOGETHER),batches)

# pylint reads all imported modules anew in each run, so it takes a directory at once, with the packages in it.
folder_of = $(patsubst %/,%,$(dir $(1)))
pylint_run_of = $(call folder_of,$(if $(wildcard $(dir $(1))__init__.py),$(call folder_of,$(1)),$(1)))
# The longest run comes first, so that the others fit beside it.
PYLINT_RUNS := tests/live $(filter-out tests/live,$(sort $(foreach file,$(NEW_PYTHON),$(call pylint_run_of,$(file)))))

# $(call linter,GOAL,PROGRAM IF IT IS THERE,ITS NAME,FILES,ENDING OF THE STAMPS[,WHAT GETS A STAMP, IF NOT EACH FILE])
define linter
$(1): $(if $(2),$(patsubst %,$(BUILD)/lint/%.$(5),$(or $(6),$(4))))
	@echo "$(1): $(if $(2),$(3) finds nothing in $(words $(4)) new files,skipped, $(3) is missing)"
endef
$(eval $(call linter,lint-c,$(CLANG_TIDY),clang-tidy-22,$(NEW_C),tidy,$(TIDY_RUNS)))
$(eval $(call linter,lint-python,$(PYLINT),pylint,$(NEW_PYTHON),pylint,$(PYLINT_RUNS)))
$(eval $(call linter,lint-types,$(MYPY),mypy,$(NEW_TYPED),mypy))
$(eval $(call linter,lint-shell,$(SHELLCHECK),shellcheck,$(NEW_SHELL),shellcheck))

# Findings in included files do not count: a new header has a run of its own.
# How far the analyzer follows the paths through a function. Its own default, 225000, takes six times as long.
TIDY_NODES ?= 10000
# Optimization would add the inline functions of the C library to each file, and a third to the time.
TIDY_FLAGS = -x c $(call for_clang,$(CFLAGS_ALL)) -O0 -U_FORTIFY_SOURCE -Itests
TIDY = $(CLANG_TIDY) --quiet --header-filter='^$$'
TIDY_LIMIT = -Xclang -analyzer-config -Xclang max-nodes=$(TIDY_NODES)
$(BUILD)/lint/%.tidy: % .clang-tidy | need-deps $(COMMANDS)
	@mkdir -p $(@D)
	$(call says,TIDY)
	$(Q)$(CC) $(TIDY_FLAGS) -I$(<D) -MM -MP -MF $@.d -MT $@ $<
	$(Q)$(TIDY) $< -- $(TIDY_FLAGS) -I$(<D) $(TIDY_LIMIT) >$@ 2>&1 || { cat $@ >&2; exit 1; }

$(BUILD)/lint/batches.tidy: FORCE | need-deps $(COMMANDS)
	@mkdir -p $(@D)
	$(call says,TIDY)
	@printf '%s\n' $(TIDY_FLAGS) $(TIDY_LIMIT) >$@.flags
	$(Q)echo $(TIDY_TOGETHER) | xargs -n $(TIDY_BATCH) -P $(JOBS) sh -c '"$$@" -- $$(cat $@.flags)' sh \
		$(TIDY) >$@ 2>&1 || { grep -v ' generated\.$$' $@ >&2; exit 1; }

# What a Python file or a script takes in is not known here, so each depends on all that it could take in.
PYTHON_MODULES = $(wildcard tests/live/*.py tests/live/helpers/*.py tools/*.py)
# Python's garbage collector would take a quarter of pylint's time, and finds little to free.
$(BUILD)/lint/%.pylint: tests/lint/pylintrc $(PYTHON_MODULES) $(NEW_PYTHON)
	@mkdir -p $(@D)
	$(call says,PYLINT)
	$(Q)PYTHONPATH=$*:tests/live $(PYLINT) --rcfile=tests/lint/pylintrc --init-hook='import gc; gc.disable()' \
		$(foreach file,$(NEW_PYTHON),$(if $(filter $*,$(call pylint_run_of,$(file))),$(file)))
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
