---
# A restart or an update may have moved the primary.
- name: Look
  ansible.builtin.import_tasks: look.yml

- name: Prepare what applications need
  vars:
    raftmgr_steps: "{{ [] if ansible_check_mode else raftmgr_plan.proxy[inventory_hostname] | default([]) }}"
  block:
    - name: Create users, databases and extensions
      ansible.builtin.command:
        argv: "{{ raftmgr_as_postgres + raftmgr_provide }}"
        stdin: "{{ raftmgr_clusters[item.cluster] | raftmgr_provision(item.port, ansible_check_mode) | string }}"
      loop: "{{ raftmgr_plan.provide[inventory_hostname] | default([]) }}"
      register: raftmgr_provided
      changed_when: raftmgr_provided.stdout | length > 0
      check_mode: false
      no_log: true

    - name: Name the new users, databases and extensions # noqa: no-handler
      ansible.builtin.debug:
        msg: "{{ raftmgr_provided.results | map(attribute='stdout_lines') | flatten }}"
      when: raftmgr_provided is changed

    - name: Get an invitation for the proxy
      ansible.builtin.command:
        argv: "{{ item.invite }}"
      delegate_to: "{{ item.contact }}"
      loop: "{{ raftmgr_steps }}"
      loop_control:
        label: "{{ item.cluster }}"
      register: raftmgr_proxy_invitations
      changed_when: false

    - name: Fetch the verifiers of PgBouncer's users
      ansible.builtin.command:
        argv: "{{ raftmgr_as_postgres + raftmgr_provide }}"
        stdin: "{{ {'port': item.server_port, 'verifiers': item.users} | to_json }}"
      delegate_to: "{{ item.contact }}"
      loop: "{{ raftmgr_steps }}"
      when: item.users | length > 0
      register: raftmgr_verifiers
      changed_when: false
      no_log: true

    - name: Remove the proxy
      ansible.builtin.command:
        argv: [rmctl, proxy, remove, "--name={{ item.cluster }}"]
      loop: "{{ raftmgr_plan.unproxy[inventory_hostname] | default([]) }}"
      loop_control:
        label: "{{ item.cluster }}"
      changed_when: true

    - name: Set up the proxy
      ansible.builtin.command:
        argv: "{{ ['sh', '-ec', raftmgr_script, 'sh'] + item.setup + [raftmgr_proxy_invitations.results[raftmgr_index].stdout] }}"
        stdin: "{{ raftmgr_verifiers.results[raftmgr_index].stdout | default('') | string }}"
      loop: "{{ raftmgr_steps }}"
      vars:
        raftmgr_script: cd "$(mktemp -d -p /run)"; trap 'rm -r "$(pwd)"' EXIT; cat >users; "$@"
      loop_control:
        index_var: raftmgr_index
      register: raftmgr_proxy
      changed_when: "'unchanged' not in raftmgr_proxy.stdout"
      no_log: true
  rescue:
    - name: Fail
      ansible.builtin.import_tasks: fail.yml
