---
# A failure of a task with run_once ends the play for all hosts: the next one is not touched.
- name: Update one host # noqa: run-once[task]
  delegate_to: "{{ raftmgr_turn.host }}"
  run_once: true
  vars:
    raftmgr_servers: "{{ raftmgr_turn.clusters | selectattr('new_server') | list if raftmgr_restart | bool else [] }}"
  block:
    - name: Make up for restarts that an earlier run has left out
      ansible.builtin.command:
        argv: "{{ item.rmctl + ['restart', '--pending', '--timeout=' ~ raftmgr_timeout] }}"
      loop: "{{ raftmgr_servers | selectattr('pending') | list }}"
      loop_control:
        label: "{{ item.cluster }}"
      changed_when: true

    - name: Wait before
      ansible.builtin.import_tasks: await.yml

    # A running server may be unable to load the libraries of another minor version, such as PL/pgSQL.
    - name: Hand the primary's role over
      ansible.builtin.command:
        argv: "{{ item.rmctl + ['propose-switchover', '--timeout=' ~ raftmgr_timeout] }}"
      loop: "{{ raftmgr_turn.clusters }}"
      loop_control:
        label: "{{ item.cluster }}"
        index_var: raftmgr_index
      when: item in raftmgr_servers and raftmgr_status.results[raftmgr_index].stdout | raftmgr_can_hand_over
      register: raftmgr_handed
      # A primary whose unlogged rows or logical slots would be lost keeps its role, and restarts in place.
      failed_when: raftmgr_handed.rc != 0 and 'accepted_losses' not in raftmgr_handed.stderr
      changed_when: raftmgr_handed.rc == 0

    - name: Wait after the switchover # noqa: no-handler
      ansible.builtin.import_tasks: await.yml
      when: raftmgr_handed is changed

    # raftmgr's package restarts each daemon. That of PostgreSQL stops no server.
    - name: Update the packages
      ansible.builtin.import_tasks: apt.yml
      vars:
        raftmgr_apt: "{{ raftmgr_turn.apt }}"

    - name: Restart a raftmgrd that is older than its settings
      ansible.builtin.systemd:
        name: "{{ item }}"
        state: restarted
      loop: "{{ raftmgr_turn.units }}"

    - name: Wait for the daemons
      ansible.builtin.import_tasks: await.yml
      when: raftmgr_servers | length > 0

    - name: Restart PostgreSQL
      ansible.builtin.command:
        argv: "{{ item.rmctl + ['restart', '--timeout=' ~ raftmgr_timeout] }}"
      loop: "{{ raftmgr_servers }}"
      loop_control:
        label: "{{ item.cluster }}"
      changed_when: true

    - name: Wait afterwards
      ansible.builtin.import_tasks: await.yml
