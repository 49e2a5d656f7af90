---
# Without a repository host, the primary takes the first backup, and a restart may have moved it.
- name: Look for the primary
  ansible.builtin.include_tasks: look.yml
  when: raftmgr_plan.schedule.values() | flatten | selectattr('first') | selectattr('port') | list | length > 0

- name: Take and schedule the backups
  vars:
    raftmgr_steps: "{{ raftmgr_plan.schedule[inventory_hostname] | default([]) }}"
    raftmgr_timers: "{{ raftmgr_steps | product([{'type': 'full', 'key': 'full'}, {'type': 'diff', 'key': 'differential'}]) | list }}"
  block:
    - name: Check the times of the backups
      ansible.builtin.command:
        argv: "{{ ['systemd-analyze', 'calendar', '--'] + [item.backup.full, item.backup.differential] | select | list }}"
      loop: "{{ raftmgr_steps }}"
      loop_control:
        label: "{{ item.cluster }}"
      when: item.backup.full | length > 0
      changed_when: false
      check_mode: false

    # Without a restart, archive_mode is still off. A later run or the timer then takes this backup.
    - name: Take the first backup
      ansible.builtin.command:
        argv: >-
          {{ raftmgr_as_postgres + ['pgbackrest', '--stanza=' ~ item.0.backup.stanza, '--repo=' ~ item.1, '--type=full', 'backup'] }}
        stdin: " "
      loop: "{{ raftmgr_steps | subelements('first') }}"
      loop_control:
        label: "{{ item.0.cluster }}: repository {{ item.1 }}"
      when: item.0.archiving or (raftmgr_restart | bool and item.0.complete)
      changed_when: true

    - name: Install the program of the backups
      ansible.builtin.copy:
        src: back_up.py
        dest: "{{ raftmgr_back_up }}"
        mode: "0755"
      when: raftmgr_steps | length > 0

    - name: Write the service of the backups
      ansible.builtin.copy:
        content: |
          # Written by the Ansible role raftmgr.
          [Unit]
          Description=Backup (%i) of the stanza {{ item.backup.stanza }}
          After=network-online.target
          Wants=network-online.target

          [Service]
          Type=oneshot
          User=postgres
          ExecStart={{ raftmgr_back_up }} {{ item.backup.stanza }} %i {{ item.backup.repositories | join(' ') }} --port={{ item.port }}
          SyslogIdentifier=pgbackrest
        dest: /etc/systemd/system/pgbackrest-{{ item.backup.stanza }}@.service
        mode: "0644"
      loop: "{{ raftmgr_steps }}"
      loop_control:
        label: "{{ item.cluster }}"

    - name: Write the timers of the backups
      ansible.builtin.copy:
        content: |
          # Written by the Ansible role raftmgr.
          [Unit]
          Description=Schedule of the {{ item.1.key }} backups of the stanza {{ item.0.backup.stanza }}

          [Timer]
          OnCalendar={{ item.0.backup[item.1.key] }}
          AccuracySec=1s
          Persistent=true

          [Install]
          WantedBy=timers.target
        dest: /etc/systemd/system/pgbackrest-{{ item.0.backup.stanza }}@{{ item.1.type }}.timer
        mode: "0644"
      loop: "{{ raftmgr_timers }}"
      loop_control:
        label: "{{ item.0.cluster }}: {{ item.1.key }}"
      when: item.0.backup[item.1.key] | length > 0
      register: raftmgr_written

    # With --check, a timer that has just changed may not exist. One that is not wanted may never have existed.
    - name: Enable or disable the timers of the backups
      ansible.builtin.systemd:
        name: pgbackrest-{{ item.0.backup.stanza }}@{{ item.1.type }}.timer
        state: "{{ 'started' if item.0.backup[item.1.key] else 'stopped' }}"
        enabled: "{{ item.0.backup[item.1.key] | length > 0 }}"
        daemon_reload: true
      loop: "{{ raftmgr_timers }}"
      loop_control:
        label: "{{ item.0.cluster }}: {{ item.1.key }}"
      when:
        - not (ansible_check_mode and raftmgr_written is changed)
        - item.0.backup[item.1.key] | length > 0 or item.1.type in item.0.timers

- name: Enable or disable the timer of the restore test
  ansible.builtin.systemd:
    name: "{{ item.timer }}"
    state: "{{ 'started' if item['on'] else 'stopped' }}"
    enabled: "{{ item['on'] }}"
  loop: "{{ raftmgr_plan.drill[inventory_hostname] | default([]) }}"
  loop_control:
    label: "{{ item.cluster }}"

- name: Test the first backup
  ansible.builtin.command:
    argv: "{{ item.rmctl + ['restore', '--drill'] }}"
  loop: "{{ raftmgr_plan.drill[inventory_hostname] | default([]) | selectattr('first') | selectattr('on') | list }}"
  loop_control:
    label: "{{ item.cluster }}"
  when: item.archiving or (raftmgr_restart | bool and item.complete)
  changed_when: true
