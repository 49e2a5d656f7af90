# The role of packaging/ansible.

.PHONY: ansible-plan lint-ansible test-ansible test-hosts-applications

ansible-plan:
	@tests/packages/ansible_plan.py

lint-ansible: ## ansible-lint on the role, with its strictest profile; installs Ansible
	@tools/deps.sh ansible
	cd packaging/ansible && LC_ALL=C.UTF-8 PYTHONDONTWRITEBYTECODE=1 XDG_CACHE_HOME=$(abspath $(BUILD))/lint \
		ansible-lint --offline --strict --profile production site.yml inventory.example.yml roles/raftmgr </dev/null

test-ansible: ansible-plan lint-ansible current-deb $(BUILD)/bin/writer ## the role on new hosts (T=PART, see tests/packages/ansible)
	+@$(if $(filter upgrade,$(or $(T),upgrade)),$(MAKE) $(PARALLEL) previous-release)
	BUILD=$(BUILD) tests/packages/ansible $(BUILD)/raftmgr_$(VERSION)_*.deb $(T)

test-hosts-applications: current-deb ## Redmine and Django behind the proxy survive the checklist's faults, on new hosts (T=upkeep, faults or removal)
	@tools/deps.sh ansible
	BUILD=$(BUILD) tests/packages/applications $(BUILD)/raftmgr_$(VERSION)_*.deb $(T)
