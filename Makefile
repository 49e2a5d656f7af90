# raftmgr: one Makefile, not recursive. `make help` lists the targets.

# make splits paths at spaces, and neither PostgreSQL's makefiles nor libtool quote them for the shell.
UNQUOTED := " ' ` \ $$ & ; : | < > ( ) [ ] * ? % = \#
ifneq ($(strip $(word 2,$(CURDIR)/$(BUILD)) $(foreach sign,$(UNQUOTED),$(findstring $(sign),$(CURDIR)/$(BUILD)))),)
$(error raftmgr cannot be built in "$(CURDIR)"$(if $(BUILD), with BUILD="$(BUILD)"): the makefiles of PostgreSQL and libraft \
	fail if a path contains a space or one of $(UNQUOTED). Move or rename the directory)
endif

VERSION := 0.10.0
PREFIX ?= /usr/local
ifeq ($(origin CC),default)
CC := gcc
endif
CLANG ?= clang-22
# Each version formats in another way.
CLANG_FORMAT := clang-format-22
BUILD ?= build
# The live tests find the programs by it.
export BUILD
SANITIZE ?=
JOBS ?= $(shell nproc)
# One suite of unit tests, or one live test, by name.
T ?=
# One unit test, by its name or a part of it.
CASE :=
# How many clusters `make test-all` and `make test-rotation` run side by side.
CLUSTERS ?= 2
# The major versions of PostgreSQL that `make test-matrix` tests.
MAJORS ?= 13 15 17 18 19
# The seed, or the first of N seeds, and how many virtual seconds each.
N ?= 200
SECONDS_EACH ?= 60
SEED ?= 1
# The simulator's named profile (tests/sim/profile.c). Without one, the seeds draw from all faults.
PROFILE :=
SIM_FLAGS = --seconds $(SECONDS_EACH) $(if $(PROFILE),--profile $(PROFILE))

# HTTP=no builds without libmicrohttpd. The setting http_listen then only gives a warning.
HTTP ?= yes
PKGS := libuv jansson openssl liblz4 libpq $(if $(filter no,$(HTTP)),,libmicrohttpd)
# The compiler is asked when first needed, because `make deps` may install it before.
CSTD = $(call once,CSTD,$(shell tools/standard.sh $(CC)) -D_GNU_SOURCE)
# $(call for_clang,FLAGS) leaves out the option of CSTD that only GCC has.
for_clang = $(filter-out -fzero-init-padding-bits=%,$(1))
WARN := -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Wvla -Wmissing-prototypes -Wstrict-prototypes
# Warnings are errors in the checks alone: a compiler that is newer than this code may warn of more.
WERROR ?=
HARDEN = $(call once,HARDEN,$(shell tools/hardening.sh $(CC)))
OPT ?= -O2 -g

# What pkg-config says is asked for when first needed, and once: `make deps` may install it before.
once = $(eval $(1) := $(2))$($(1))
PKG_CFLAGS = $(call once,PKG_CFLAGS,$(shell pkg-config --cflags $(PKGS) 2>/dev/null))
LIB_UV = $(call once,LIB_UV,$(shell pkg-config --libs libuv))
LIB_TLS = $(call once,LIB_TLS,$(shell pkg-config --libs openssl))
LIB_LZ4 = $(call once,LIB_LZ4,$(shell pkg-config --libs liblz4))
LIB_PQ = $(call once,LIB_PQ,$(shell pkg-config --libs libpq))
LIB_JSON = $(call once,LIB_JSON,$(shell pkg-config --libs jansson))
LIB_HTTP = $(if $(filter no,$(HTTP)),,$(call once,LIB_HTTP,$(shell pkg-config --libs libmicrohttpd)))

# `make deps` builds libraft, because a distribution's has no assertions. It is linked statically, because raftmgrd reads
# private fields.
RAFT_DIR := build/deps/libraft
RAFT_CFLAGS := -isystem $(RAFT_DIR)/include
LIB_RAFT := $(RAFT_DIR)/lib/libraft.a

SAFETY = $(if $(SANITIZE),-fsanitize=$(SANITIZE) -fno-omit-frame-pointer -fno-sanitize-recover=all,$(HARDEN))
CFLAGS_ALL = $(CSTD) $(WARN) $(OPT) $(SAFETY) -fPIE -DRAFTMGR_VERSION='"$(VERSION)"' \
	-Isrc -I$(BUILD)/gen $(RAFT_CFLAGS) $(PKG_CFLAGS) $(CFLAGS)
# AddressSanitizer needs an address range where a kernel may put a position-independent program.
PIE := $(if $(SANITIZE),-no-pie,-pie)
# As shared libraries, gcc's sanitizers bear no preloaded library, and only one of them writes its reports to a file.
SANITIZER_LIBS := -fsanitize=$(SANITIZE) $(if $(findstring clang,$(CC)),,-static-libasan -static-libubsan -static-libtsan)
# The record of a crash names the build ID. Debian's GCC passes it and --as-needed to the linker by default, but others do not.
LDFLAGS_ALL = $(PIE) -Wl,--build-id $(if $(SANITIZE),$(SANITIZER_LIBS),-Wl,-z,relro,-z,now,--as-needed) $(LDFLAGS)
LIBS_ALL = $(LIB_RAFT) $(LIB_UV) $(LIB_LZ4) $(LIB_TLS) $(LIB_PQ) $(LIB_JSON) $(LIB_HTTP)

# --- what there is to build ------------------------------------------------------------------------------------------

# Of two files, one takes the place of the other. The fence is a part of PostgreSQL's server: tools/fence.mk.
LEFT_OUT := src/http/$(if $(filter no,$(HTTP)),server,absent).c src/fence/%
# $(call below,FOLDERS,PATTERN) finds files at any depth, so that no check overlooks a new folder.
below = $(if $(1),$(wildcard $(addsuffix /$(2),$(1))) $(call below,$(patsubst %/.,%,$(wildcard $(addsuffix /*/.,$(1)))),$(2)))
sources = $(sort $(filter-out $(LEFT_OUT),$(call below,src/$(1),*.c)))
objects = $(patsubst src/%.c,$(BUILD)/obj/%.o,$(call sources,$(1)))
tests = $(patsubst tests/%.c,$(BUILD)/test/%.o,$(sort $(wildcard tests/$(1)/*.c)))

REPORTS := $(if $(SANITIZE),$(call tests,sanitizers))
BASE := $(call objects,base) $(REPORTS)
CORE := $(call objects,core)
CONSENSUS := $(call objects,consensus)
NET := $(call objects,net)
PG := $(call objects,pg)
MEMBER := $(call objects,member)
SHELL_PARTS := $(call objects,control) $(call objects,view) $(call objects,http)
DAEMON_MAIN := $(BUILD)/obj/daemon/main.o $(BUILD)/obj/daemon/disk_wraps.o
DAEMON_WRAPS = $(shell sed -n 's/^WRAP[A-Z_]*.\([A-Za-z0-9_]*\).*/-Wl,--wrap=\1/p' src/daemon/disk_wraps.def)
DAEMON := $(filter-out $(DAEMON_MAIN),$(call objects,daemon))
GUARD_MAIN := $(BUILD)/obj/guard/main.o
GUARD := $(filter-out $(GUARD_MAIN),$(call objects,guard))
CLI_MAIN := $(BUILD)/obj/cli/main.o
CLI := $(filter-out $(CLI_MAIN),$(call objects,cli))

COMMANDS := $(BUILD)/gen/cli/commands.inc

BINS := $(addprefix $(BUILD)/bin/,raftmgrd rmctl raftmgr-guard raftmgr-address raftmgr-worker raftmgr-proxy)
# Only the entry points of the container images run it, so it is not installed in PATH.
CONTAINER_BIN := $(BUILD)/bin/raftmgr-container

# What unit tests may link; a suite of the inner layers runs alone with fewer (UNIT_DIRS="base core" T=lease).
UNIT_DIRS ?= base core member consensus net pg guard view control http daemon cli worker address container proxy
UNIT_OBJECTS = $(filter-out %/main.o $(DAEMON_MAIN),$(foreach dir,$(UNIT_DIRS),$(call objects,$(dir))))
# Other targets take a T with colons or several words, which would break the rules below.
UNIT_SUITE := $(if $(findstring :,$(T))$(word 2,$(T)),,$(T))
UNIT_NAMES := $(if $(UNIT_SUITE),$(UNIT_SUITE),$(sort $(patsubst tests/unit/test_%.c,%,$(wildcard tests/unit/test_*.c))))
UNIT_DIR := $(BUILD)/test/unit$(if $(UNIT_SUITE),-$(UNIT_SUITE))
UNIT_BIN := $(BUILD)/bin/unit$(if $(UNIT_SUITE),-$(UNIT_SUITE))

# The simulator runs the real core and the files of the daemon that reach the world through its ports alone.
SIM_BIN := $(BUILD)/bin/raftmgr-sim
# Its operator reads the real texts of status.
SIM_VIEW := $(filter $(addprefix $(BUILD)/obj/,view/overview.o view/overview_%.o view/status.o view/notes.o view/silences.o \
	view/source_view.o view/proxy_view.o view/repmgr_rows.o pg/connections/conninfo.o),$(SHELL_PARTS) $(PG))
# tests/sim/plant_rules.c plants bugs in these rules.
SIM_WRAPS := -Wl,--wrap=node_elected,--wrap=node_primary,--wrap=offer_judge,--wrap=packet_loss_judge
SIM_OBJECTS = $(call tests,sim) $(SIM_VIEW) $(MEMBER) $(CORE) $(BASE)

# Each C file of the live tests, the demonstration and the measurements is a program of its own.
HELPER_FILES := $(wildcard tests/live/*.c tests/demo/*.c tests/bench/*.c)
HELPERS := $(addprefix $(BUILD)/bin/,$(basename $(notdir $(HELPER_FILES))) disk.so hang.so ids.so shortage.so)

MAN_PAGES := $(sort $(wildcard docs/man/*.[158]))
HEADERS := $(sort $(call below,src,*.h) $(wildcard tests/*/*.h))
C_FILES := $(sort $(call below,src,*.c) $(wildcard tests/*/*.c))
DOCUMENTS := $(sort $(wildcard *.md */*.md docs/*/*.md))

.DEFAULT_GOAL := all
.DELETE_ON_ERROR:
.SUFFIXES:
.PHONY: all deps deps-strict deps-all need-deps need-cunit test test-strict test-both test-all test-fresh check demo cluster bench bench-peers bench-clients install uninstall deb tarball test-hosts test-hosts-next-debian test-hosts-major dist clean help helpers FORCE
.PHONY: layers circles safety-core observers one-way one-format file-calls purity hardening hdr-check man-check rmctl-page references texts format format-check limits examples schemas monitoring chart commands agreements advice unit unit-bin unit-gdb sim sim-bin \
	sim-many sim-fast sim-self-test stories live test-matrix pg13 pg14 pg15 pg16 pg17 pg18 pg19 \
	sanitized unit-asan live-asan live-tsan asan sim-asan clang cover

include tools/fence.mk

all: $(BINS) $(CONTAINER_BIN) ## build the programs and the fence module into build/bin

help: ## list the targets
	@awk -f tools/help.awk $(MAKEFILE_LIST)

deps: ## install what is missing with apt, and build libraft
	@tools/deps.sh

deps-strict: ## the same, and what `make check` and `make test-strict` need: clang, the linters, Clojure
	@tools/deps.sh strict

deps-all: deps-strict ## the same, and what only `make test-all` needs: Barman, Chromium, HAProxy, Java, Patroni, pgx, promtool, vip-manager
	@tools/deps.sh routes
	@tools/failover-slots.sh --optional

# Says what is missing instead of a compiler's error, and builds libraft; asked before anything is compiled.
need-deps: $(filter deps,$(MAKECMDGOALS))
	@tools/need-deps.sh $(LIB_RAFT) $(PKGS)

# Only the checks need GCC 16. The programs must also build with the compiler of each distribution that gets a package.
.PHONY: need-gcc
test-strict test-both test-all check: need-gcc
need-gcc:
	@$(if $(filter yes,$(ANY_CC)),:,tools/need-gcc.sh $(CC))

need-cunit: need-deps
	@tools/need-deps.sh $(LIB_RAFT) cunit

# Short lines for long commands; V=1 shows the commands.
Q := $(if $(V),,@)
says = $(if $(V),,@echo '  $(1) $(patsubst $(BUILD)/%,%,$@)')

# --- compiling and linking -------------------------------------------------------------------------------------------

# The warnings of an object are kept beside it. The checks compile such an object again, and use all others as they are.
keep_warnings = 2>$@.warnings; code=$$?; cat $@.warnings >&2; [ -s $@.warnings ] || rm $@.warnings; exit $$code
ifneq ($(WERROR),)
$(patsubst %.warnings,%,$(call below,$(BUILD)/obj $(BUILD)/test,*.warnings)): FORCE
endif

# Compilers and linters fill much fresh memory. Huge pages save them about a seventh of their time.
$(BUILD)/obj/%.o: export GLIBC_TUNABLES = glibc.malloc.hugetlb=1
$(BUILD)/test/%.o: export GLIBC_TUNABLES = glibc.malloc.hugetlb=1
$(BUILD)/lint/%: export GLIBC_TUNABLES = glibc.malloc.hugetlb=1

# PRECOMPILED=yes saves GCC a fifth of its time. It hides a missing #include, so an ordinary build does without it.
PRECOMPILED_HEADER := $(if $(filter yes,$(PRECOMPILED)),$(BUILD)/obj/precompiled.h)
READ_FIRST = $(PRECOMPILED_HEADER:%=-include %)
$(BUILD)/obj/precompiled.h: tools/precompiled.h | need-deps
	@mkdir -p $(@D)
	$(Q)$(CC) $(CFLAGS_ALL) -MMD -MP -MF $@.d -MT $@ -x c-header -o $@.gch $<
	@cp $< $@

$(BUILD)/obj/%.o: src/%.c $(PRECOMPILED_HEADER) | need-deps $(COMMANDS)
	@mkdir -p $(@D)
	$(call says,CC)
	$(Q)$(CC) $(CFLAGS_ALL) $(READ_FIRST) $(WERROR) -MMD -MP -c -o $@ $< $(keep_warnings)

$(BUILD)/test/%.o: tests/%.c $(PRECOMPILED_HEADER) | need-deps $(COMMANDS)
	@mkdir -p $(@D)
	$(call says,CC)
	$(Q)$(CC) $(CFLAGS_ALL) $(READ_FIRST) $(WERROR) -Itests -I$(<D) -MMD -MP -c -o $@ $< $(keep_warnings)

# This file defines read(). Link-time optimization would inline that into its callers before --wrap applies.
WRAPS_OBJECT := $(BUILD)/obj/daemon/disk_wraps.o
WITHOUT_LTO := -fno-lto
$(WRAPS_OBJECT): CFLAGS_ALL += $(WITHOUT_LTO)
$(WRAPS_OBJECT): READ_FIRST :=
OBJDUMP ?= $(shell $(CC) -print-prog-name=objdump)

# Each link is checked, and so is each package. Only builds with sanitizers are not: they are large, and never installed.
$(BUILD)/bin/raftmgrd: $(DAEMON_MAIN) $(DAEMON) $(SHELL_PARTS) $(MEMBER) $(PG) $(CONSENSUS) $(NET) $(GUARD) $(CORE) $(BASE)
	@mkdir -p $(@D)
	$(call says,LD)
	$(Q)$(CC) $(LDFLAGS_ALL) $(DAEMON_WRAPS) -o $@ $^ $(LIBS_ALL)
	$(if $(SANITIZE),,$(Q)tools/check-wraps.sh $(OBJDUMP) $@ $(WRAPS_OBJECT))

$(BUILD)/bin/rmctl: $(CLI_MAIN) $(CLI) $(PG) $(NET) $(GUARD) $(CORE) $(BASE)
	@mkdir -p $(@D)
	$(call says,LD)
	$(Q)$(CC) $(LDFLAGS_ALL) -o $@ $^ $(LIB_UV) $(LIB_PQ) $(LIB_JSON) $(LIB_TLS)

# Static: the guard needs no library while memory is short, and half the memory. Looking up users would need one.
$(BUILD)/bin/raftmgr-guard: PIE := $(if $(SANITIZE),-no-pie,-static-pie)
$(BUILD)/bin/raftmgr-guard: $(GUARD_MAIN) $(GUARD) $(filter-out %/user.o %/path_user.o,$(BASE))
	@mkdir -p $(@D)
	$(call says,LD)
	$(Q)$(CC) $(LDFLAGS_ALL) -pthread -o $@ $^

$(BUILD)/bin/raftmgr-worker: $(call objects,worker) $(PG) $(NET) $(GUARD) $(CORE) $(BASE)
	@mkdir -p $(@D)
	$(call says,LD)
	$(Q)$(CC) $(LDFLAGS_ALL) -o $@ $^ $(LIB_UV) $(LIB_PQ) $(LIB_JSON) $(LIB_TLS) $(LIB_LZ4)

$(BUILD)/bin/raftmgr-address: $(call objects,address) $(CORE) $(BASE)
	@mkdir -p $(@D)
	$(call says,LD)
	$(Q)$(CC) $(LDFLAGS_ALL) -pthread -o $@ $^

$(BUILD)/bin/raftmgr-proxy: $(call objects,proxy) $(NET) $(CORE) $(BASE)
	@mkdir -p $(@D)
	$(call says,LD)
	$(Q)$(CC) $(LDFLAGS_ALL) -pthread -o $@ $^ $(LIB_UV) $(LIB_PQ) $(LIB_TLS)

$(CONTAINER_BIN): $(call objects,container) $(PG) $(NET) $(GUARD) $(CORE) $(BASE)
	@mkdir -p $(@D)
	$(call says,LD)
	$(Q)$(CC) $(LDFLAGS_ALL) -pthread -o $@ $^ $(LIB_UV) $(LIB_PQ) $(LIB_JSON) $(LIB_TLS) $(LIB_LZ4)

# A new VERSION rebuilds only the objects that contain it.
$(BUILD)/gen/version: FORCE
	@mkdir -p $(@D)
	@echo '$(VERSION)' | cmp -s - $@ || echo '$(VERSION)' >$@
$(patsubst src/%.c,$(BUILD)/obj/%.o,$(shell grep -l RAFTMGR_VERSION $(call sources,*))): $(BUILD)/gen/version

# The requests of operators are found by their files, so that a new one touches no table.
REQUESTS := $(sort $(basename $(notdir $(wildcard src/control/requests/*.c))))
$(BUILD)/gen/control/requests.inc: FORCE
	@mkdir -p $(@D)
	@printf 'REQUESTS(%s)\n' $(REQUESTS) >$@.new
	@cmp -s $@.new $@ && rm $@.new || mv $@.new $@
$(BUILD)/obj/control/requests.o $(BUILD)/lint/src/control/requests.c.tidy: $(BUILD)/gen/control/requests.inc

# The status page and the script that asks Patroni, as lines of C. A compiler need not accept longer strings.
$(BUILD)/obj/cli/patroni/process.o $(BUILD)/lint/src/cli/patroni/process.c.tidy: $(BUILD)/gen/cli/patroni/ask.py.inc
$(BUILD)/gen/cli/patroni/ask.py.inc: src/cli/patroni/ask.py
$(BUILD)/gen/http/page.inc: src/http/page.html
$(BUILD)/gen/http/page.inc $(BUILD)/gen/cli/patroni/ask.py.inc:
	@mkdir -p $(@D)
	@sed 's/[\\"]/\\&/g; s/.*/"&\\n",/' $< >$@
$(BUILD)/obj/http/page.o $(BUILD)/lint/src/http/page.c.tidy: $(BUILD)/gen/http/page.inc

# Shell scripts that the programs run, as lines of C without the comments. As files of their own, shellcheck sees them.
$(BUILD)/gen/%.sh.inc: src/%.sh
	@mkdir -p $(@D)
	@sed '/^ *#/d; s/[\\"]/\\&/g; s/.*/"&\\n"/' $< >$@
$(COMMANDS): | $(patsubst src/%,$(BUILD)/gen/%.inc,$(call below,src,*.sh))

# The words that `rmctl report` lets pass.
$(BUILD)/gen/cli/words.inc: tools/report-words.awk $(foreach kind,c h def,$(call below,src,*.$(kind)))
	@mkdir -p $(@D)
	@LC_ALL=C awk -f $^ >$@.words && LC_ALL=C sort $@.words >$@ && rm $@.words
$(BUILD)/obj/cli/report/redact.o $(BUILD)/lint/src/cli/report/redact.c.tidy: $(BUILD)/gen/cli/words.inc

# The prototypes of rmctl's commands are read from its files, so that a new one needs no row in a header.
$(COMMANDS): FORCE
	@mkdir -p $(@D)
	@sed -n 's/^int run_[a-z_]*(struct cli \*cli, struct err \*err)$$/&;/p' $(call sources,cli) >$@.new
	@cmp -s $@.new $@ && rm $@.new || mv $@.new $@

# --- checks that need no run -----------------------------------------------------------------------------------------

layers: ## hold every include against tests/lint/layers.txt
	@awk -f tests/lint/layers.awk tests/lint/layers.txt $(sort $(foreach kind,c h def,$(call below,src,*.$(kind))))

circles: $(call objects,*) ## no files call each other in a circle across folders, or in src/core, src/cli, src/daemon, src/control and src/worker
	@nm -A $(filter-out %/main.o,$^) | awk -v top=$(BUILD)/obj/ -f tests/lint/circles.awk

safety-core: $(call objects,*) ## tests/lint/safety-core.txt agrees with proof.md, and its modules use no rule of comfort
	@tests/lint/self-test
	@nm -A $^ | tests/lint/safety_core.py $(BUILD)/obj/

observers: $(call objects,base) $(call objects,guard) $(call objects,pg) ## nothing that src/pg/status calls changes a file
	@objdump -dr $^ | awk -v top=$(BUILD)/obj/ -f tests/lint/observers.awk

one-way: $(call objects,*) ## only the files of tests/lint/one-way.txt ask the kernel to change files or to start programs
	@nm -A -u $^ | awk -v top=$(BUILD)/obj/ -f tests/lint/one-way.awk tests/lint/one-way.txt - $(call sources,*)

one-format: ## only core/log and the places of tests/lint/one-format.txt read a format or a peer's release
	@tests/lint/one_format.py

file-calls: $(BUILD)/bin/raftmgrd ## raftmgrd calls no function of a library that could wait for a disk without the lease thread
	@nm -D -u $< | awk -f tests/lint/file-calls.awk src/daemon/disk_wraps.def tests/lint/no-files.txt -

purity: $(CORE) ## core's objects may need nothing but what tests/lint/core-symbols.txt allows
	@$(if $(SANITIZE),echo "purity: look at objects without sanitizers"; false,:)
	@tools/purity.sh tests/lint/core-symbols.txt $(CORE)

comma := ,
hardening: $(BINS) $(CONTAINER_BIN) ## the programs and libraft have the compiler's protections, and libraft its assertions
	@$(if $(filter -O0,$(OPT)),echo "hardening: skipped$(comma) it needs optimization",tests/lint/hardening.sh $(BUILD) $(LIB_RAFT))

hdr-check: $(patsubst %,$(BUILD)/lint/%.alone,$(filter-out $(FENCE_UNCHECKED),$(HEADERS))) ## every header compiles alone
	@echo "hdr-check: $(words $(HEADERS)) headers compile alone"

$(BUILD)/lint/%.h.alone: %.h | need-deps $(COMMANDS)
	@mkdir -p $(@D)
	$(Q)$(CC) $(CFLAGS_ALL) -Werror -Itests -I$(<D) -MMD -MP -MF $@.d -MT $@ -x c -fsyntax-only $<
	@touch $@

format: ## format C files in place (F=file for one)
	@$(CLANG_FORMAT) -i $(if $(F),$(F),$(C_FILES) $(HEADERS))

format-check: ## every C file is as .clang-format wants it
	@$(CLANG_FORMAT) --dry-run -Werror $(C_FILES) $(HEADERS)

man-check: ## mandoc finds nothing wrong with the manual pages
	@mandoc -T lint -W warning $(MAN_PAGES)
	@echo "man-check: $(words $(MAN_PAGES)) pages"

rmctl-page: $(BUILD)/bin/rmctl ## rmctl(1) has each command and option of `rmctl --help`
	@tests/lint/rmctl_page.py $<

references: ## what comments and documents refer to exists: rules (R9), functions, tests, links, also in the installed manual
	@awk -f tests/lint/references.awk $(C_FILES) $(HEADERS) $(sort $(call below,src,*.def) $(wildcard tests/live/scenarios/*.py)) \
		$(sort $(wildcard tests/live/helpers/*.py)) $(sort $(DOCUMENTS) packaging/ansible/README.md)
	@rm -rf $(BUILD)/lint/doc && tools/install-docs.sh $(BUILD)/lint/doc
	@awk -v links_only=1 -f tests/lint/references.awk $$(find $(BUILD)/lint/doc -name '*.md')

texts: ## the README's headline figures agree with docs/performance.md, and quoted messages with the source
	@tests/lint/figures.py
	@tests/lint/quoted_messages.py

examples: schemas monitoring chart commands ## JSON in tests/golden fits its schemas; docs/examples is valid, and its scripts run

schemas:
	@tests/live/schema.py status tests/golden/status/*.json
	@tests/live/schema.py cluster tests/golden/http/cluster.json
	@tests/live/schema.py history tests/golden/http/history*.json

monitoring chart commands:
	@tests/lint/$@.py

agreements: ## limits.md, the rpm, the nightly workflow, the gate and tests/live/folders.txt agree with the source
	@tests/live/folders.py
	@tests/lint/agreements.py
	@tests/lint/gate.py

advice: $(BUILD)/bin/rmctl ## each advised command can be pasted and has a test; no code searches a message of raftmgr
	@tests/lint/advice.py
	@tests/lint/problem_names.py

limits: ## files stay readable: lengths of files and lines
	@awk -f tests/lint/limits.awk $(C_FILES) $(HEADERS)

# --- unit tests ------------------------------------------------------------------------------------------------------

# The name reaches the shell in the environment, because it may contain quotes.
UNIT_CASE = $(if $(CASE),--case "$$CASE")

unit: unit-bin ## run the unit tests, one suite of them (T=buf), or one test (T=buf CASE="words of its name")
	@$(UNIT_BIN) $(UNIT_CASE)

GDB ?= gdb
DEBUG := $(BUILD)/debug
unit-gdb: ## the unit tests in gdb, without optimization; it stops at the beginning of the first test
	@command -v $(firstword $(GDB)) >/dev/null || { echo "unit-gdb: $(firstword $(GDB)) is missing: install it" >&2; exit 1; }
	+@tools/progress.sh $(MAKE) $(PARALLEL) BUILD=$(DEBUG) OPT="-O0 -g -Wno-format-truncation" HARDEN= unit-bin
	@$(DEBUG)/bin/$(notdir $(UNIT_BIN)) --list $(UNIT_CASE) >/dev/null
	@$(GDB) -q -ex 'tbreak main.c:on_start' -ex run -ex 'tbreak *test->pTestFunc' -ex continue -ex next \
		--args $(DEBUG)/bin/$(notdir $(UNIT_BIN)) $(UNIT_CASE)

unit-bin: $(UNIT_BIN) $(BUILD)/bin/raftmgr-guard $(if $(filter worker,$(UNIT_DIRS)),$(BUILD)/bin/raftmgr-worker)

# Lists are rewritten only where they have changed, so that nothing is built again for nothing.
$(UNIT_DIR)/suites.inc: FORCE
	@mkdir -p $(@D)
	@printf 'SUITE(%s)\n' $(UNIT_NAMES) >$@.new
	@cmp -s $@.new $@ && rm $@.new || mv $@.new $@

$(UNIT_DIR)/objects.list: FORCE
	@mkdir -p $(@D)
	@printf '%s\n' $(UNIT_OBJECTS) >$@.new
	@cmp -s $@.new $@ && rm $@.new || mv $@.new $@

$(UNIT_DIR)/main.o: tests/unit/main.c $(UNIT_DIR)/suites.inc | need-cunit $(COMMANDS)
	$(call says,CC)
	$(Q)$(CC) $(CFLAGS_ALL) $(WERROR) -I$(UNIT_DIR) -Itests/unit -MMD -MP -c -o $@ $< $(keep_warnings)

$(patsubst %,$(BUILD)/test/unit/test_%.o,$(UNIT_NAMES)): | need-cunit

# A library, so that a suite takes in only what it uses.
$(UNIT_DIR)/libraftmgr.a: $(UNIT_DIR)/objects.list $(UNIT_OBJECTS)
	@rm -f $@
	@ar rcs $@ $(UNIT_OBJECTS)

$(UNIT_BIN): $(UNIT_DIR)/main.o $(REPORTS) $(patsubst %,$(BUILD)/test/unit/test_%.o,$(UNIT_NAMES)) $(UNIT_DIR)/libraftmgr.a
	@mkdir -p $(@D)
	$(call says,LD)
	$(Q)$(CC) $(LDFLAGS_ALL) -o $@ $^ -lcunit $(LIBS_ALL)

# --- simulator -------------------------------------------------------------------------------------------------------

sim: sim-bin ## replay one seed (SEED=7 SECONDS_EACH=60)
	$(SIM_BIN) --seed $(SEED) $(SIM_FLAGS)

sim-many: sim-bin ## run the kept seeds, then search N new ones from SEED on (N=1000 SEED=1); PROFILE=thaws searches only there
	$(SIM_BIN) --many $(N) --from $(SEED) $(SIM_FLAGS)

sim-self-test: sim-bin ## each planted bug is found by the simulator's checkers
	$(SIM_BIN) --self-test

stories: sim-bin ## play the stories of tests/stories, or those named T=power; ACCEPT=1 takes their new output over
	@tests/stories/run $(if $(ACCEPT),--accept) $(T)

sim-bin: $(SIM_BIN)

# For long searches: optimized as a whole, by the counts of some runs. Assertions and the checks of lengths stay.
# The counts are taken once. Those of a function that has changed since then are ignored.
FAST := $(BUILD)/fast
FAST_OPT = -O2 -fno-plt $(if $(filter x86_64,$(shell uname -m)),-mstringop-strategy=libcall)
FAST_USE := -flto=auto -fprofile-use -Wno-coverage-mismatch -Wno-missing-profile
fast_options = $(PARALLEL) BUILD=$(FAST) CC=gcc WARN= HARDEN="$(filter -U% -D%,$(HARDEN))" OPT="$(FAST_OPT) $(1)" \
	LDFLAGS="$(FAST_OPT) $(1)"

sim-fast: $(FAST)/counted ## build a faster simulator for long searches: build/fast/bin/raftmgr-sim
	+@$(MAKE) $(call fast_options,$(FAST_USE)) sim-bin

$(FAST)/counted:
	@rm -rf $(FAST)
	+@$(MAKE) $(call fast_options,-fprofile-generate) sim-bin
	@seed=0; for profile in all all all all full-disks changes upgrades untrusted-any; do for run in 1 2 3 4; do \
		seed=$$((seed + 1)); $(FAST)/bin/raftmgr-sim --seed $$seed --profile $$profile; done; done >$@.new || :
	@find $(FAST) -name '*.o' -delete
	@mv $@.new $@

$(SIM_BIN): $(SIM_OBJECTS)
	@mkdir -p $(@D)
	$(call says,LD)
	$(Q)$(CC) $(LDFLAGS_ALL) $(SIM_WRAPS) -o $@ $^ $(LIB_PQ)

# --- live tests, demonstration, measurements -------------------------------------------------------------------------

helpers: $(HELPERS)

define helper_rule
$(BUILD)/bin/$(basename $(notdir $(1))): $(patsubst tests/%.c,$(BUILD)/test/%.o,$(1)) $(PG) $(NET) $(GUARD) $(CORE) $(BASE)
	@mkdir -p $$(@D)
	$$(call says,LD)
	$$(Q)$$(CC) $$(LDFLAGS_ALL) -o $$@ $$^ $$(LIB_PQ) $$(LIB_JSON) $$(LIB_UV) $$(LIB_TLS)
endef
$(foreach file,$(HELPER_FILES),$(eval $(call helper_rule,$(file))))

# Preloaded into the servers and daemons of the live tests.
$(BUILD)/bin/disk.so $(BUILD)/bin/hang.so $(BUILD)/bin/ids.so $(BUILD)/bin/shortage.so: $(BUILD)/bin/%.so: tests/preload/%.c src/base/base.h
	@mkdir -p $(@D)
	$(call says,LD)
	$(Q)$(CC) $(CSTD) $(WARN) -O1 -fPIC -shared -Isrc -o $@ $<

live: all helpers ## run the live tests with real servers, one of them (T=name) or those of a folder (T=src/fence), with one major (POSTGRES=13)
	tests/live/run $(if $(POSTGRES),--pg $(POSTGRES)) $(T)

pg13 pg14 pg15 pg16 pg17 pg18 pg19: ## fetch that PostgreSQL for `make live POSTGRES=13`; the system's stays as it is
	@tools/postgres.sh $(@:pg%=%)

.PHONY: failover-slots
failover-slots: ## build the extension pg_failover_slots, for the live tests that use it
	@tools/failover-slots.sh

FENCE_GAPS := stale-read canceled-commit standbys-name
test-matrix: deps ## the short live tests with each PostgreSQL of MAJORS="13 15 17 18 19"
	+@$(MAKE) $(PARALLEL) all helpers
	@tools/tally.sh $(BUILD)/log $(foreach major,$(MAJORS),\
		"pg$(major)=tools/postgres.sh $(major) && $(MAKE) formats helpers && tests/live/run --quick --pg $(major)" \
		"pg$(major)-slots=tests/live/run --pg $(major) logical-slot-lost $(if $(filter 13 14 15 16,$(major)),,logical-slot)" \
		"pg$(major)-fence=tests/live/run --pg $(major) $(FENCE_GAPS) $(FENCE_GAPS:%=%-control)")

demo: ## a cluster on this machine that loses its primary before your eyes; sets up what it needs
cluster: ## a cluster of three on this machine, to play with until Ctrl-C
demo cluster:
	@tools/deps.sh demo
	@tests/live/machine.py
	+@tools/progress.sh $(MAKE) $(PARALLEL) all helpers
	@tests/demo/demo $(if $(filter cluster,$@),--play)

bench: deps $(if $(ARGS),,pg15 pg17) ## measure failover, switchover, the lease, an upgrade and a restore (ARGS=--help)
	+@$(MAKE) $(PARALLEL) all helpers
	tests/bench/bench $(ARGS)$(if $(ARGS),,; missed=$$?; tests/bench/bench-changes && exit $$missed)

bench-peers: deps ## measure raftmgr beside Patroni, repmgr and pg_auto_failover, which it installs (ARGS=--help)
	@tools/deps.sh peers
	+@$(MAKE) $(PARALLEL) all helpers
	tests/bench/bench-peers $(ARGS)$(if $(ARGS),,; missed=$$?; tests/bench/bench-regions && exit $$missed)

bench-clients: deps ## measure what six drivers see through raftmgr-proxy, and through Patroni's HAProxy (ARGS=--help)
	@tools/deps.sh clients
	+@$(MAKE) $(PARALLEL) all helpers
	tests/bench/bench-clients $(ARGS)

# --- everything ------------------------------------------------------------------------------------------------------

PARALLEL = $(if $(filter -j%,$(MAKEFLAGS)),,-j$(JOBS))
test-strict test-both test-all check clang: export WERROR := -Werror
# $(call run_steps,LETTER) runs the rows of tests/schedule.txt that have this letter. They use the variables below.
run_steps = tools/tally.sh $(BUILD)/log \
	$(call once,STEPS_$(1),$(shell awk -v letter=$(1) -v without='$(STEP_LEFT_OUT)' -f tools/schedule.awk tests/schedule.txt))
# Meanwhile no other make may read or write the build directory of the sanitizers.
MAKE_BESIDE = $(MAKE) BUILD=$(SANITIZED) SANITIZED=$(SANITIZED)
RUN_SUITES = BUILD=$(SANITIZED) tools/sanitized.sh $(SANITIZED) unit
# The reaper ends the guards and servers of a unit test that is interrupted.
RUN_PLAIN = UNIT_SAMPLE=1 $(BUILD)/bin/reaper $(UNIT_BIN)
# These suites only compute. The others mostly wait, and meanwhile the programs are built.
PURE_SUITES = $(filter cluster_% decide_% node_% sync_set% manager% codec lag_limit lease,$(UNIT_NAMES))
WAITING_SUITES = $(filter-out $(PURE_SUITES),$(UNIT_NAMES))
# These pure suites try all combinations, which takes ten times as long with the sanitizers. `make check` and the gate have the time.
WALKING_SUITES := cluster_check cluster_override cluster_requirements cluster_settings cluster_timelines decide_leader lag_limit \
	lease sync_set
# Only `make test-matrix` runs all short live tests. `make test-strict` runs the first of these with the sanitizers.
NOT_IN_TEST := daemon-stopped daemon-restarted standby-hung settings-overridden stopped-smartly partitioned-unfenced tail-taken untrusted-invited \
	stale-read register-and-clone postmaster-killed
# LONG_LIVE=no also omits the restore, the major upgrade, ten more live tests, the exhaustive suites and the check of
# headers. The gate runs them.
ifeq ($(LONG_LIVE),no)
NOT_IN_TEST += restore-lived-in partitioned flipped-bit savepoints-power-cut rehearsal-plain-server logical-there-and-back \
	host-killed harness-control torn-record
STEP_LEFT_OUT := live-upgrade,live-asan,unit-walks&,hdr-check&
endif

test: ## the unit tests, the simulator and the short live tests; sets up what they need
	@tools/deps.sh test
	@tests/live/machine.py
	+@tools/progress.sh $(MAKE) $(PARALLEL) all helpers sim-bin
	+@$(call run_steps,T)

test-strict: deps-strict ## the linters, the fuzz targets, and tests with the sanitizers; a warning is an error
	+@$(call run_steps,S)

test-both: deps-strict ## what a change must pass: test and test-strict side by side, with a second PostgreSQL
	+@$(call run_steps,B)

test-all: deps-all ## the same with the simulator's planted bugs and all live tests
	+@$(call run_steps,A)

test-fresh: ## the README's commands on new systems of several kinds (root); T="deb cloud container:test" picks some
	@tools/fresh.sh $(T)

check: ## before a commit: lint, a build with clang, unit tests, stories, 200 seeds
	+@$(call run_steps,C)

# Without optimization: it compiles in half the time, and no faulty access is optimized away.
SANITIZED := $(BUILD)/sanitized
# Without optimisation, gcc does not know how long the texts can be. With its checks as calls, it compiles a third faster.
CHECKS_AS_CALLS := $(if $(findstring clang,$(CC)),,--param=asan-instrumentation-with-call-threshold=0)
SANITIZED_OPTIONS := BUILD=$(SANITIZED) SANITIZE=address,undefined PRECOMPILED=$(if $(CHECKS_AS_CALLS),yes) \
	OPT="-O0 -g1 -pipe -Wno-format-truncation $(CHECKS_AS_CALLS)"
sanitized:
	+@$(MAKE) $(PARALLEL) $(SANITIZED_OPTIONS) all helpers unit-bin

unit-asan: sanitized ## the unit tests, or one suite (T=buf), with the address and undefined behaviour sanitizers
	@tools/sanitized.sh $(SANITIZED) $(notdir $(UNIT_BIN))

.PHONY: walks-asan
walks-asan: sanitized ## the exhaustive unit suites with the sanitizers, which `make test-strict` leaves out
	@$(RUN_SUITES) $(WALKING_SUITES)

# In this failover the guard stops the old primary, which then rejoins. After that the new primary's host is lost.
live-asan: ## a live failover, or another live test (T=name), with the sanitizers
	+@$(MAKE) sanitized T=
	BUILD=$(SANITIZED) tests/live/run --bare $(or $(T),daemon-stopped/quorum)

# In these scenarios a disk is slow or frozen, so the lease thread works while the main thread waits (G1.15).
# In the switchover, background jobs run beside the stop, the promotion and the start.
THREAD_SCENARIOS := slow-syncs-on-primary slow-syncs-in-election state-frozen switchover-disk-slow restart-beside-frozen-tablespace
live-tsan: ## live tests of the daemon's threads, or others (T=name), with ThreadSanitizer
	+@$(MAKE) $(PARALLEL) BUILD=$(BUILD)/tsan SANITIZE=thread OPT="-O0 -g1 -Wno-format-truncation" T= all helpers
	BUILD=$(BUILD)/tsan tests/live/run --bare $(or $(T),$(THREAD_SCENARIOS))

asan: ## unit tests, a live failover and some seeds with the sanitizers
	+$(MAKE) unit-asan
	+$(MAKE) live-asan
	+$(MAKE) sim-asan N=50

sim-asan: ## search many seeds with the sanitizers (N=200)
	+$(MAKE) $(PARALLEL) BUILD=$(BUILD)/asan SANITIZE=address,undefined OPT="-O1 -g" sim-bin
	$(BUILD)/asan/bin/raftmgr-sim --many $(N) --from $(SEED) $(SIM_FLAGS)

clang: ## a strict build with clang, of its own
	+$(MAKE) $(PARALLEL) BUILD=$(BUILD)/clang CC=$(CLANG) all unit-bin

cover: ## how much of each file unit tests, stories and some seeds reach; core and the layer for files have floors
	+$(MAKE) $(PARALLEL) BUILD=$(BUILD)/cover OPT="-O0 -g1 -Wno-format-truncation" HARDEN= CFLAGS=--coverage LDFLAGS=--coverage all unit-bin sim-bin
	find $(BUILD)/cover -name '*.gcda' -delete
	$(BUILD)/cover/bin/$(notdir $(UNIT_BIN))
	$(BUILD)/cover/bin/raftmgr-sim --many 20 --seconds $(SECONDS_EACH)
	BUILD=$(BUILD)/cover tests/stories/run
	@tools/cover.sh $(BUILD)/cover tests/lint/cover-floors.txt $(if $(RAISE),raise)

# --- installing and packing ------------------------------------------------------------------------------------------

INSTALL_ROOT := $(DESTDIR)$(PREFIX)
UNITS := raftmgrd.service raftmgr-address.service raftmgrd@.service raftmgr-address@.service \
	raftmgr-drill.service raftmgr-drill.timer raftmgr-drill@.service raftmgr-drill@.timer \
	raftmgr-proxy@.service raftmgr-pgbouncer@.service
part = $(word $(1),$(subst :, ,$(file)))
man_file = share/man/man$(subst .,,$(suffix $(1)))/$(notdir $(1))
# What is installed: the file, its place below $(DESTDIR)$(PREFIX), its mode.
INSTALLED := $(foreach bin,$(BINS),$(bin):bin/$(notdir $(bin)):755) \
	$(CONTAINER_BIN):lib/raftmgr/raftmgr-container:755 \
	$(foreach fence,$(FENCES),$(fence):lib/raftmgr/$(notdir $(fence)):644) \
	$(foreach page,$(MAN_PAGES),$(page):$(call man_file,$(page)):644) \
	docs/reference/raftmgr.conf.sample:share/doc/raftmgr/examples/raftmgr.conf.sample:644 \
	packaging/raftmgr.logrotate:share/doc/raftmgr/examples/logrotate:644 \
	docs/examples/monitoring/prometheus.yml:share/doc/raftmgr/examples/prometheus.yml:644 \
	docs/examples/monitoring/alerts.yml:share/doc/raftmgr/examples/alerts.yml:644 \
	docs/examples/monitoring/grafana-dashboard.json:share/doc/raftmgr/examples/grafana-dashboard.json:644 \
	packaging/raftmgr-generator:lib/systemd/system-generators/raftmgr-generator:755 \
	packaging/drill-all:lib/raftmgr/drill-all:755 \
	packaging/rmctl.bash:share/bash-completion/completions/rmctl:644 \
	packaging/rmctl.zsh:share/zsh/site-functions/_rmctl:644 \
	packaging/raftmgr.sysusers:lib/sysusers.d/raftmgr.conf:644 \
	packaging/raftmgr.tmpfiles:lib/tmpfiles.d/raftmgr.conf:644 \
	$(foreach unit,$(UNITS),packaging/$(unit):lib/systemd/system/$(unit):644)

install: all ## install programs, unit, manual and completion below $(DESTDIR)$(PREFIX)
	@$(foreach file,$(INSTALLED),install -D -m $(call part,3) $(call part,1) $(INSTALL_ROOT)/$(call part,2) &&) :
	@tools/install-docs.sh $(INSTALL_ROOT)/share/doc/raftmgr
	@sed -i 's,/usr/local/,$(PREFIX)/,g' $(UNITS:%=$(INSTALL_ROOT)/lib/systemd/system/%)
	@echo "installed below $(INSTALL_ROOT)"

uninstall: ## remove what install has put there
	rm -f $(foreach file,$(INSTALLED),$(INSTALL_ROOT)/$(call part,2))
	rm -rf $(INSTALL_ROOT)/share/doc/raftmgr $(INSTALL_ROOT)/lib/raftmgr

deb: ## build a Debian package in build/; installs what that needs
	@tools/deps.sh package
	@tools/deb.sh $(VERSION)

tarball: ## build programs for other distributions with glibc 2.31 or newer, in a Debian 11 below build/deps (root)
	@tools/tarball.sh $(VERSION)

test-hosts: current-deb $(BUILD)/bin/writer $(BUILD)/bin/hang.so $(BUILD)/bin/ids.so ## run the manual's commands for three hosts on new hosts with systemd (root; docs/internals/testing.md)
	for script in $(or $(T),run by-hand quick-start sites clusters drill-timer replace-host routes administration standby deadlocks recipes root-packaging root-rmctl); do \
		tests/packages/$$script $(BUILD)/raftmgr_$(VERSION)_*.deb || exit; done

.PHONY: test-hosts-patroni
test-hosts-patroni: current-deb $(BUILD)/bin/writer ## move clusters of Patroni and return them, on new hosts (T="move old varied refusals")
	@tools/patroni.sh
	tests/packages/patroni $(BUILD)/raftmgr_$(VERSION)_*.deb $(or $(T),move old varied refusals kills reboots undos undo-reboots resumed surprises losses)

test-hosts-next-debian: current-deb $(BUILD)/bin/writer ## upgrade new hosts from Debian 12 to 13, as docs/upgrading.md says (root, on Debian 12)
	tests/packages/next-debian $(BUILD)/raftmgr_$(VERSION)_*.deb

test-hosts-major: current-deb ## a major upgrade and a restore on hosts whose apt has both versions (HOSTS=PROGRAM FROM=13 TO=15)
	tests/packages/major $(BUILD)/raftmgr_$(VERSION)_*.deb $(FROM) $(TO)

dist: ## pack the committed tree and the source of libraft as build/raftmgr-VERSION.tar.gz
	@tools/dist.sh $(VERSION) $(BUILD)

clean: ## remove what was built, but for the fetched libraft
	rm -rf $(addprefix $(BUILD)/,obj bin fence gen test lint log arm64 proof reproducible deb rpm docker kube kube.lock sanitized asan tsan debug fast clang cover fuzz) $(wildcard $(BUILD)/raftmgr[-_]*)

include tools/ansible.mk tools/arm64.mk tools/editor.mk tools/stops.mk tools/conditions.mk tools/proof.mk
include tools/docs.mk tools/fuzz.mk tools/lint.mk tools/packages.mk tools/jepsen.mk tools/upgrade.mk tools/release.mk tools/soak.mk
-include $(call below,$(BUILD)/obj $(BUILD)/test,*.d) $(call below,$(BUILD)/lint,*.alone.d)
