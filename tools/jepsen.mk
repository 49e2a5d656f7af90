# The Jepsen suite, on hosts in namespaces of this machine: see jepsen/README.md.

.PHONY: jepsen jepsen-controls jepsen-check jepsen-package

# Seconds of each test.
TIME ?= 300
WORKLOADS ?= append register set repeat ledger sequence subscribe publish
# The version of PostgreSQL to which each test upgrades, or nothing.
UPGRADE_TO ?= 18
# The workloads with a subscription have no upgrade, and run on this version. Logical slots need 17 to survive a failover.
SUBSCRIBE_ON ?= 18
# Further options of the suite, such as --shape sites.
OPTIONS ?=
# A package to test, in place of a new one from this tree.
PACKAGE ?=
JEPSEN_OPTIONS = --package $(or $(PACKAGE),build/raftmgr_$(VERSION)_*.deb) $(OPTIONS)
JEPSEN_SUBSCRIPTIONS = $(filter subscribe publish,$(WORKLOADS))
jepsen_version = $(if $(filter $(1),$(JEPSEN_SUBSCRIPTIONS)),--postgres $(SUBSCRIBE_ON),$(UPGRADE_TO:%=--upgrade-to %))

# The package gets a fence module for each version that was fetched before it.
jepsen-package: $(UPGRADE_TO:%=pg%) $(if $(JEPSEN_SUBSCRIPTIONS),pg$(SUBSCRIBE_ON))
	$(if $(PACKAGE),,@$(MAKE) --no-print-directory deb)

jepsen: jepsen-package ## Jepsen's test of each workload under mixed faults (TIME=300 WORKLOADS=append); needs root
	@tools/tally.sh $(BUILD)/log $(foreach name,$(WORKLOADS),\
		"jepsen-$(name)=jepsen/local/run test --workload $(name) --time-limit $(TIME) $(call jepsen_version,$(name)) $(JEPSEN_OPTIONS)")

jepsen-controls: jepsen-package ## Jepsen must find the anomalies of async, of no fence module, and of a lossy archive
	@tools/tally.sh $(BUILD)/log $(foreach name,async thaw cancel archive,\
		"jepsen-$(name)=jepsen/local/run control --control $(name) --time-limit 90 $(JEPSEN_OPTIONS)")

jepsen-check: ## the parts of the Jepsen suite that need only Debian's Clojure
	@jepsen/local/check
