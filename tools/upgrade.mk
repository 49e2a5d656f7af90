# The upgrade from earlier releases. They are built from the git history, each in a directory of its own.

.PHONY: releases previous-release test-upgrade test-upgrade-hosts test-hosts-previous test-patch-day test-patch-day-hosts

# The commits of the formats 0 to 8.
RELEASES := 02c6a0d 33cd4d1 aa441fe e1b0a56 a03d0e2 31aa709 afce6ae 77d6acd 3f715944
# The newest release, whether or not it has a format of its own. The search over pairs lets it found clusters.
PREVIOUS_RELEASE := e8f4c8af
RELEASES_DIR := $(BUILD)/releases
UPGRADE_TRIALS := $(patsubst %,upgrade-%-opens,0 1 2 3 4 5 6 7 8) upgrade-3-survivor upgrade-6-unprepared upgrade-9-unprepared \
	upgrade-1-unprepared upgrade-1-through-releases upgrade-0-in-rewind upgrade-0-in-clone upgrade-1-in-rewind \
	upgrade-9-in-clone \
	upgrade-8-rolling upgrade-8-mixed upgrade-8-way-back upgrade-9-rolling upgrade-9-rolling-in-7 upgrade-9-rolling-in-8 \
	upgrade-9-mixed upgrade-9-scripts upgrade-9-way-back upgrade-9-slow-way-back upgrade-9-tls upgrade-9-tls-again \
	$(patsubst %,upgrade-%-package,0 1 2 5 6 7 9) upgrade-6-package-by-9 upgrade-6-standby-cluster

$(RELEASES_DIR)/%/Makefile:
	@git cat-file -e $*^{commit} || { echo "commit $* is missing: this needs a clone with the whole history" >&2; exit 1; }
	@mkdir -p $(@D)/build
	git archive $* | tar -x -C $(@D)
	@ln -sfn $(CURDIR)/build/deps $(@D)/build/deps

$(RELEASES_DIR)/%/build/recorder.o: tests/upgrade/recorder.c tests/upgrade/step_hash.h $(RELEASES_DIR)/%/Makefile
	$(call says,CC)
	$(Q)$(CC) $(CSTD) $(WARN) $(OPT) -fPIE -I$(RELEASES_DIR)/$*/src -Itests -c -o $@ $<

# The simulator of a release, and its suite that applies commands at random, get the recorder in front of the rules.
# In format 2, only the target `helpers` builds the fence modules for fetched servers.
$(RELEASES_DIR)/%/built: $(RELEASES_DIR)/%/build/recorder.o
	@rm -f $(@D)/build/bin/raftmgr-sim $(@D)/build/bin/unit-cluster_settings
	+$(MAKE) -C $(@D) BUILD=build WERROR= all $(if $(filter aa441fe,$*),helpers)
	+$(MAKE) -C $(@D) BUILD=build WERROR= LDFLAGS="-Wl,--wrap=cluster_apply build/recorder.o" T=cluster_settings \
		UNIT_DIRS="base core" sim-bin unit-bin
	@touch $@

# From format 3 on, the steps come from `make recorders`, so these releases need only the programs.
# Debugging information would lengthen their build by a quarter.
RELEASES_OPT ?= $(filter-out -g,$(OPT))
$(patsubst %,$(RELEASES_DIR)/%/built,$(sort $(wordlist 4,99,$(RELEASES)) $(PREVIOUS_RELEASE))): $(RELEASES_DIR)/%/built: $(RELEASES_DIR)/%/Makefile
	+$(MAKE) -C $(@D) BUILD=build WERROR= OPT="$(RELEASES_OPT)" all
	@touch $@

.PRECIOUS: $(RELEASES_DIR)/%/Makefile $(RELEASES_DIR)/%/build/recorder.o

# The recorder for this tree, which has the newest format.
RECORDED_SUITES := cluster_settings cluster_keys cluster_change manifest node_confirmed reinit returning schedule untrusted \
	cluster_member_set lapse releases safeguards cluster_following promotion logical_primary logical_many
LINK_RECORDED = $(CC) $(LDFLAGS_ALL) -Wl,--wrap=cluster_apply $(BUILD)/test/upgrade/recorder.o

.PHONY: recorders
recorders: $(BUILD)/test/upgrade/recorder.o sim-bin
	+@$(MAKE) unit-bin T=recorded UNIT_NAMES="$(RECORDED_SUITES)"
	$(Q)$(LINK_RECORDED) $(SIM_WRAPS) -o $(BUILD)/bin/recorded-sim $(SIM_OBJECTS) $(LIB_PQ)
	$(Q)$(LINK_RECORDED) -o $(BUILD)/bin/recorded-unit $(REPORTS) $(RECORDED_SUITES:%=$(BUILD)/test/unit/test_%.o) \
		$(addprefix $(BUILD)/test/unit-recorded/,main.o libraftmgr.a) -lcunit $(LIBS_ALL)

releases: $(patsubst %,$(RELEASES_DIR)/%/built,$(sort $(RELEASES) $(PREVIOUS_RELEASE)))

previous-release: $(RELEASES_DIR)/$(PREVIOUS_RELEASE)/built
	@ln -sfn $(PREVIOUS_RELEASE) $(RELEASES_DIR)/previous

test-upgrade: deps ## build the earlier releases, compare their rules with today's, and upgrade real clusters of them
	+@$(MAKE) $(PARALLEL) all helpers releases unit-bin T=format_steps
	@tools/tally.sh $(BUILD)/log "steps=tests/upgrade/steps" "upgrades=tests/live/run $(UPGRADE_TRIALS)"

test-patch-day: all helpers ## update PostgreSQL under a cluster, from Debian's oldest minor version to its newest
	tools/minors.sh $(BUILD)/minors
	tests/live/run patch-day patch-day-strict patch-day-by-hand patch-day-harmless patch-day-other-major \
		patch-day-one-library

test-patch-day-hosts: current-deb $(BUILD)/bin/writer ## the same by apt, on new hosts
	tests/packages/patch-day $(BUILD)/raftmgr_$(VERSION)_*.deb

test-upgrade-hosts: current-deb $(BUILD)/bin/writer ## upgrade Debian packages of the earlier releases on new hosts
	+@$(MAKE) $(PARALLEL) releases
	tests/packages/upgrade $(BUILD)/raftmgr_$(VERSION)_*.deb $(RELEASES_DIR)

test-hosts-previous: current-deb $(BUILD)/bin/writer ## install the last release by its manual on new hosts, and follow the changelog under load
	+@$(MAKE) $(PARALLEL) previous-release
	BUILD=$(BUILD) tests/packages/by-hand $(BUILD)/raftmgr_$(VERSION)_*.deb upgrade
