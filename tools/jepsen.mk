# The Jepsen suite, on hosts in namespaces of this machine: see jepsen/README.md.

.PHONY: jepsen jepsen-controls jepsen-check

# Seconds of each test.
TIME ?= 300
WORKLOADS ?= append register set repeat ledger
# Further options of the suite, such as --shape sites.
OPTIONS ?=
# A package to test, in place of a new one from this tree.
PACKAGE ?=
JEPSEN_OPTIONS = --package $(or $(PACKAGE),build/raftmgr_$(VERSION)_*.deb) $(OPTIONS)

jepsen: $(if $(PACKAGE),,deb) ## Jepsen's test of each workload under mixed faults (TIME=300 WORKLOADS=append); needs root
	@tools/tally.sh $(BUILD)/log $(foreach name,$(WORKLOADS),\
		"jepsen-$(name)=jepsen/local/run test --workload $(name) --time-limit $(TIME) $(JEPSEN_OPTIONS)")

jepsen-controls: $(if $(PACKAGE),,deb) ## Jepsen must find the anomalies of async, and those without the fence module
	@tools/tally.sh $(BUILD)/log $(foreach name,async thaw cancel,\
		"jepsen-$(name)=jepsen/local/run control --control $(name) --time-limit 90 $(JEPSEN_OPTIONS)")

jepsen-check: ## the parts of the Jepsen suite that need only Debian's Clojure
	@jepsen/local/check
