---
# The founder can reach the original's repository only during these tasks. Its own pgBackRest never reads that configuration.
- name: Fill the new clusters from the backups of others
  vars:
    raftmgr_steps: "{{ raftmgr_plan.stage[inventory_hostname] | default([]) }}"
  block:
    - name: Write the options of the original's repository
      ansible.builtin.command:
        argv: "{{ raftmgr_stage }}"
        stdin: "{{ {'directory': item.directory, 'files': raftmgr_files} | to_json }}"
      vars:
        raftmgr_files:
          pgbackrest.conf: "{{ raftmgr_clusters[item.original] | raftmgr_pgbackrest_lines(item) }}"
          ssh: "{{ lookup('ansible.builtin.file', role_path ~ '/files/pgbackrest-ssh') | replace('/etc/pgbackrest/raftmgr', item.directory) }}"
          known_hosts: "{{ item.known_host }}\n"
      loop: "{{ raftmgr_steps }}"
      loop_control:
        label: "{{ item.cluster }}"
      register: raftmgr_lent
      changed_when: true
      no_log: true

    - name: Let the founder run pgBackRest on the repository host
      ansible.builtin.command:
        argv: "{{ raftmgr_put }}"
        stdin: "{{ raftmgr_change | to_json }}"
      vars:
        raftmgr_change:
          path: ~postgres/.ssh/authorized_keys
          match: " raftmgr-copy:{{ item.cluster }}$"
          line: >-
            restrict,command="/usr/bin/pgbackrest ${SSH_ORIGINAL_COMMAND#* }"
            {{ raftmgr_lent.results[raftmgr_index].stdout | regex_search('^ssh-ed25519 [A-Za-z0-9+/=]+') }} raftmgr-copy:{{ item.cluster }}
          owner: postgres
          mode: "0600"
          check: false
      delegate_to: "{{ item.backup.host or inventory_hostname }}"
      loop: "{{ raftmgr_steps }}"
      loop_control:
        label: "{{ item.cluster }}"
        index_var: raftmgr_index
      when: item.backup.host | length > 0
      changed_when: true
      throttle: 1

    - name: Give the founder the original's restore_command
      ansible.builtin.import_tasks: configure.yml

    - name: Restore the backup, and cut its subscriptions off
      ansible.builtin.command:
        argv: "{{ raftmgr_stage }}"
        stdin: "{{ item | to_json }}"
      loop: "{{ raftmgr_steps }}"
      loop_control:
        label: "{{ item.cluster }}"
      changed_when: true

    - name: Take that command away
      ansible.builtin.import_tasks: configure.yml
      vars:
        raftmgr_steps: "{{ raftmgr_plan.stage[inventory_hostname] | default([]) | map(attribute='afterwards') | list }}"
  rescue:
    - name: Fail
      ansible.builtin.import_tasks: fail.yml
  always:
    - name: Delete the options and the key for the original's repository
      ansible.builtin.file:
        path: "{{ item.directory }}"
        state: absent
      loop: "{{ raftmgr_steps }}"
      loop_control:
        label: "{{ item.cluster }}"

    - name: Revoke that key
      ansible.builtin.command:
        argv: "{{ raftmgr_put }}"
        stdin: "{{ {'path': '~postgres/.ssh/authorized_keys', 'match': ' raftmgr-copy:' ~ item.cluster ~ '$', 'check': false} | to_json }}"
      delegate_to: "{{ item.backup.host }}"
      loop: "{{ raftmgr_steps | selectattr('backup.host') | list }}"
      loop_control:
        label: "{{ item.cluster }}"
      changed_when: true
      throttle: 1

- name: Look
  ansible.builtin.import_tasks: look.yml

- name: Prepare the stanzas of the copies
  ansible.builtin.include_tasks: backup_stanza.yml
  when: raftmgr_plan.stanza | length > 0
