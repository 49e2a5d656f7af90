# The fence, a module of PostgreSQL: one file for each major version whose headers are there. src/fence/Makefile builds it.

# MAJOR:PG_CONFIG:HEADERS:PGXS for each server of this system, or for PG_CONFIG=PATH, and for those that `make pg18` has fetched.
FENCE_SYSTEM := $(shell tools/server-headers.sh find $(PG_CONFIG))
FENCE_FETCHED := $(wildcard build/deps/postgresql-*/bin/pg_config $(if $(PG_BINDIR),$(PG_BINDIR)/pg_config))
FENCE_SERVERS := $(FENCE_SYSTEM) $(if $(FENCE_FETCHED),$(shell tools/server-headers.sh find $(FENCE_FETCHED)))

fence_part = $(word $(1),$(subst :, ,$(2)))
fence_files = $(sort $(foreach server,$(1),$(BUILD)/bin/raftmgr-fence-$(call fence_part,1,$(server)).so))
FENCES := $(call fence_files,$(FENCE_SERVERS))

all: $(FENCES)
helpers: $(FENCES) $(subst /raftmgr-fence-,/guest-,$(FENCES))

# The flags that PostgreSQL was built with may be those of another compiler. Its headers need the first two.
# PGXS adds the _FORTIFY_SOURCE of the server, which is 2.
FENCE_CFLAGS = -fno-strict-aliasing -fwrapv $(CSTD) -Wall -Wextra -Wshadow -Wvla $(OPT) $(subst =3,=2,$(HARDEN)) $(CFLAGS) $(WERROR)

FENCE_SERVER = $(firstword $(filter $*:%,$(FENCE_SERVERS)))
# ereport() stores the name of its source file, also in PostgreSQL's headers. That name must not depend on the place of the build.
FENCE_PATHS = -ffile-prefix-map=$(CURDIR)=. -ffile-prefix-map=$(call fence_part,3,$(FENCE_SERVER))=postgresql
$(BUILD)/bin/raftmgr-fence-%.so: $(wildcard src/fence/*) src/guard/page_layout.h src/guard/fds.h | need-deps
	@mkdir -p $(@D) $(BUILD)/fence/$*
	$(call says,PGXS)
	$(Q)$(MAKE) $(if $(V),,-s) --no-print-directory -C $(BUILD)/fence/$* -f $(CURDIR)/src/fence/Makefile \
		PG_CONFIG=$(call fence_part,2,$(FENCE_SERVER)) includedir_server=$(call fence_part,3,$(FENCE_SERVER)) \
		PGXS=$(call fence_part,4,$(FENCE_SERVER)) CC="$(CC)" \
		CFLAGS="$(FENCE_CFLAGS) $(FENCE_PATHS) -isystem $(call fence_part,3,$(FENCE_SERVER))" LDFLAGS="-Wl,--build-id,-z,relro,-z,now $(LDFLAGS)" rpath=
	$(Q)install -m 755 $(BUILD)/fence/$*/fence.so $@

# Another library in the server, for the live tests.
$(BUILD)/bin/guest-%.so: tests/module/guest.c
	@mkdir -p $(@D)
	$(call says,LD)
	$(Q)$(CC) $(FENCE_CFLAGS) -Wno-unused-parameter -isystem $(call fence_part,3,$(FENCE_SERVER)) -fPIC -shared -o $@ $<

.PHONY: formats
formats: ## src/pg/files/formats.h agrees with the headers of each server that is there
	@$(foreach server,$(FENCE_SERVERS),$(CC) $(CSTD) -Isrc -isystem $(call fence_part,3,$(server)) -fsyntax-only tests/module/formats*.c &&) \
		echo "formats: $(if $(strip $(FENCE_SERVERS)),as in PostgreSQL $(sort $(foreach server,$(FENCE_SERVERS),$(call fence_part,1,$(server)))),skipped$(comma) no server has headers)"

.PHONY: test-module
MODULE_MAJORS ?= 15 17 18
test-module: deps ## the fence module under PostgreSQL's own suites and beside real extensions (MODULE_MAJORS="15 17 18" SEED=1)
	+@tools/tally.sh $(BUILD)/log $(foreach major,$(MODULE_MAJORS),"module-pg$(major)=tools/postgres.sh $(major) extended && \
		$(MAKE) $(PARALLEL) PG_BINDIR=build/deps/extended-$(major)/bin all helpers && tests/module/run --seed $(SEED) $(major) $(T)")

# The linters need the headers, too.
FENCE_UNCHECKED := $(if $(strip $(FENCE_SERVERS)),,src/fence/% tests/module/%)
$(BUILD)/lint/src/fence/% $(BUILD)/lint/tests/module/%: CFLAGS_ALL += $(foreach server,$(firstword $(FENCE_SERVERS)),-isystem $(call fence_part,3,$(server)))
