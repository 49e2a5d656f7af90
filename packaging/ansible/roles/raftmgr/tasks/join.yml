---
- name: Join the clusters
  vars:
    raftmgr_steps: "{{ raftmgr_plan.join[inventory_hostname] | default([]) }}"
  block:
    - name: Make the server
      ansible.builtin.command:
        argv: "{{ item.create + raftmgr_createcluster_options }}"
      loop: "{{ raftmgr_steps }}"
      loop_control:
        label: "{{ item.cluster }}"
      when: item.create | length > 0
      changed_when: true

    - name: Get an invitation
      ansible.builtin.command:
        argv: "{{ item.invite + ['--expires=' ~ raftmgr_invitation_expires] + (raftmgr_for_witness if item.witness else []) }}"
      loop: "{{ raftmgr_steps }}"
      loop_control:
        label: "{{ item.cluster }}"
      when: item.invite | length > 0
      changed_when: true
      vars:
        raftmgr_for_witness: "{{ ['--witness'] + ([] if raftmgr_witness_untrusted | bool or item.distrusted else ['--trusted']) }}"
      delegate_to: "{{ item.contact }}"
      register: raftmgr_invitations
      no_log: true

    # Without the filter string, Ansible would make a dictionary of the invitation.
    - name: Prepare the node
      ansible.builtin.command:
        argv: "{{ item.init + ['--join'] + (['--witness'] if item.witness else []) }}"
        stdin: "{{ raftmgr_invitations.results[raftmgr_index].stdout | default('') | string }}"
      loop: "{{ raftmgr_steps }}"
      loop_control:
        label: "{{ item.cluster }}"
        index_var: raftmgr_index
      when: item.init | length > 0
      changed_when: true
      no_log: true

    - name: Configure
      ansible.builtin.import_tasks: configure.yml

    - name: Stop a raftmgrd that a boot has started before the clone
      ansible.builtin.systemd:
        name: "{{ item.unit }}"
        state: stopped
      loop: "{{ raftmgr_steps }}"
      loop_control:
        label: "{{ item.cluster }}"
      when: item.clone | length > 0 and item.init | length == 0

    # The clone would keep it as old data. A server that has never run has no postmaster.opts.
    - name: Empty the directory of a server that was only made
      ansible.builtin.command:
        argv: "{{ raftmgr_as_postgres + ['sh', '-c', raftmgr_script, 'sh', item.directory] }}"
        stdin: " "
        removes: "{{ item.directory }}/PG_VERSION"
      vars:
        raftmgr_script: >-
          cd "$1" || exit; [ -e postmaster.opts ] || [ -e backup_label ] || [ -L pg_wal ] ||
          find . -xdev -mindepth 1 -maxdepth 1 ! -name 'lost+found*' -exec rm -rf --one-file-system {} +
      loop: "{{ raftmgr_steps }}"
      loop_control:
        label: "{{ item.cluster }}"
      when: "'--force' in item.clone"

    # It prints clone_command.
    - name: Clone
      ansible.builtin.command:
        argv: "{{ item.clone }}"
      loop: "{{ raftmgr_steps }}"
      loop_control:
        label: "{{ item.cluster }}"
      when: item.clone | length > 0
      changed_when: true
      no_log: true

    - name: Enable raftmgrd again
      ansible.builtin.systemd:
        name: "{{ item.unit }}"
        enabled: true
      loop: "{{ raftmgr_steps }}"
      loop_control:
        label: "{{ item.cluster }}"
      when: item.init | length == 0

    - name: Register the node
      ansible.builtin.command:
        argv: "{{ item.register + ['--timeout=' ~ raftmgr_timeout] }}"
        stdin: "{{ raftmgr_invitations.results[raftmgr_index].stdout | default('') | string }}"
      loop: "{{ raftmgr_steps }}"
      loop_control:
        label: "{{ item.cluster }}"
        index_var: raftmgr_index
      changed_when: true
      throttle: 1
      no_log: true
  rescue:
    - name: Fail
      ansible.builtin.import_tasks: fail.yml

- name: Look
  ansible.builtin.import_tasks: look.yml

- name: Add the new nodes to their stanzas
  ansible.builtin.include_tasks: backup_access.yml
  when: raftmgr_plan.access | length > 0
