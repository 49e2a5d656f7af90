# arm64 on a machine of another architecture: see docs/internals/testing.md.

.PHONY: arm64 test-arm64

ARM64 := $(BUILD)/arm64
ARM64_ROOT := $(CURDIR)/build/deps/arm64/root
ARM64_LIBS := $(ARM64_ROOT)/usr/lib/aarch64-linux-gnu
ARM64_CC := aarch64-linux-gnu-gcc --sysroot=$(ARM64_ROOT)
# The fence module is built by this system's PGXS, with the headers for arm64.
arm64_server = $(call fence_part,1,$(1)):$(call fence_part,2,$(1)):$(2):$(call fence_part,4,$(1))
ARM64_SERVERS = $(foreach server,$(FENCE_SYSTEM),$(foreach headers,\
	$(shell ls -d $(ARM64_ROOT)/usr/include/postgresql/$(call fence_part,1,$(server))/server 2>/dev/null),\
	$(call arm64_server,$(server),$(headers))))
ARM64_LDFLAGS := -Wl,-rpath-link=$(ARM64_LIBS):$(ARM64_ROOT)/lib/aarch64-linux-gnu -Wl,--wrap=file_read_start
# Each program links the objects of REPORTS.
ARM64_MAKE = PKG_CONFIG_SYSROOT_DIR=$(ARM64_ROOT) PKG_CONFIG_LIBDIR=$(ARM64_LIBS)/pkgconfig $(MAKE) $(PARALLEL) BUILD=$(ARM64) \
	CC="$(ARM64_CC)" OPT="$(filter-out -g,$(OPT))" WERROR=-Werror RAFT_DIR=build/deps/arm64/libraft \
	FENCE_SERVERS="$(strip $(ARM64_SERVERS))" LDFLAGS="$(ARM64_LDFLAGS)" REPORTS=$(ARM64)/test/arm64/own_stat.o

.PHONY: deps-arm64
deps-arm64: deps
	@tools/arm64.sh

arm64: deps-arm64 ## cross-compile the programs, the unit tests and the simulator for arm64 into build/arm64
	+@$(ARM64_MAKE) all unit-bin T=
	+@$(ARM64_MAKE) recorders T=
	$(Q)$(ARM64_CC) $$(tools/standard.sh $(ARM64_CC)) -D_GNU_SOURCE $(WARN) -Werror -O1 -fPIC -shared -o $(ARM64)/bin/aio.so tests/arm64/aio.c

test-arm64: arm64 ## run them under qemu-user, with a live failover, and compare the stored bytes; T=unit, seeds, bytes or failover
	+@$(MAKE) $(PARALLEL) all helpers T=
	+@$(MAKE) $(PARALLEL) recorders T=
	@tests/arm64/run $(T)
