---
# The role looks at the hosts, and makes a plan (filter_plugins/raftmgr_plan.py). It looks again after each change of the members.
# Nothing is remembered from an earlier run, and the next run goes on where one was cut off.
- name: Copy the package
  ansible.builtin.copy:
    src: "{{ raftmgr_package_file }}"
    dest: "{{ raftmgr_package_copy }}"
    mode: "0644"
  when: raftmgr_package_file | length > 0 and "raftmgr" in raftmgr_request.packages

- name: Fetch the lists of packages
  ansible.builtin.apt:
    update_cache: true
  changed_when: false
  when: raftmgr_update | bool and not ansible_check_mode and raftmgr_request.packages | length > 0

- name: Look
  ansible.builtin.import_tasks: look.yml

- name: Show the plan
  ansible.builtin.debug:
    msg: "{{ raftmgr_plan.todo + raftmgr_plan.notes }}"
  changed_when: ansible_check_mode and raftmgr_plan.todo | length > 0
  when: inventory_hostname == ansible_play_batch[0] and (raftmgr_plan.todo + raftmgr_plan.notes) | length > 0

- name: Install
  ansible.builtin.include_tasks: install.yml
  when: not ansible_check_mode and raftmgr_plan.install | length > 0

# A new standby verifies the source of its clone.
- name: Give the nodes their certificates
  ansible.builtin.include_tasks: certificates.yml
  when: not ansible_check_mode and ['authorize', 'share', 'certify', 'trust'] | map('extract', raftmgr_plan) | select | list | length > 0

# A new standby uses restore_command from its first start.
- name: Connect the nodes and their repository hosts
  ansible.builtin.include_tasks: backup_access.yml
  when: raftmgr_plan.access | length > 0

- name: Change the members
  when: not ansible_check_mode
  block:
    - name: Start
      ansible.builtin.include_tasks: start.yml
      when: raftmgr_plan.start | length > 0

    - name: Found
      ansible.builtin.include_tasks: found.yml
      when: raftmgr_plan.found | length > 0

    - name: Prepare the stanzas
      ansible.builtin.include_tasks: backup_stanza.yml
      when: raftmgr_plan.stanza | length > 0

    - name: Restore the copies of other clusters
      ansible.builtin.include_tasks: stage.yml
      when: raftmgr_plan.stage | length > 0

    - name: Turn archiving and TLS on
      ansible.builtin.command:
        argv: "{{ item.0.rmctl + ['config', 'set', '--postgresql'] + item.1 }}"
      loop: >-
        {{ (raftmgr_plan.archive[inventory_hostname] | default([]) + raftmgr_plan.encrypt[inventory_hostname] | default([]))
           | subelements('parameters') }}
      loop_control:
        label: "{{ item.0.cluster }}: {{ item.1.0 }}"
      register: raftmgr_archiving
      changed_when: true

    - name: Import the settings that a change of the members needs
      ansible.builtin.include_tasks: import.yml
      vars:
        raftmgr_steps: "{{ raftmgr_plan.prepare[inventory_hostname] | default([]) | selectattr('imports') | list }}"
      when: raftmgr_plan.prepare | length > 0

    # Later a restart would be a switchover.
    - name: Restart a founder for its parameters, before others join
      ansible.builtin.command:
        argv: "{{ item.rmctl + ['restart', '--pending', '--timeout=' ~ raftmgr_timeout] }}"
      loop: "{{ raftmgr_plan.prepare[inventory_hostname] | default([]) | selectattr('alone') | list }}"
      loop_control:
        label: "{{ item.cluster }}"
      when: raftmgr_restart | bool
      register: raftmgr_restarted
      changed_when: "'no node waits for a restart' not in raftmgr_restarted.stderr"

    - name: Join
      ansible.builtin.include_tasks: join.yml
      when: raftmgr_plan.join | length > 0

    - name: Remove
      ansible.builtin.include_tasks: remove.yml
      when: raftmgr_plan.remove | length > 0 or raftmgr_plan.retire | length > 0

    - name: Delete the authority on a node that has left
      ansible.builtin.file:
        path: "{{ item.directory }}/authority.pem"
        state: absent
      loop: "{{ raftmgr_plan.disown[inventory_hostname] | default([]) }}"
      loop_control:
        label: "{{ item.cluster }}"

- name: Configure the nodes
  vars:
    raftmgr_steps: "{{ raftmgr_plan.configure[inventory_hostname] | default([]) }}"
  block:
    - name: Configure
      ansible.builtin.import_tasks: configure.yml
  rescue:
    - name: Fail
      ansible.builtin.import_tasks: fail.yml

- name: Look for daemons that have old settings
  ansible.builtin.include_tasks: look.yml
  when: ansible_play_batch | map('extract', hostvars, 'raftmgr_configured') | select('changed') | list | length > 0

- name: Update one host after the other
  ansible.builtin.include_tasks: update.yml
  loop: "{{ [] if ansible_check_mode else raftmgr_plan['update'] }}"
  loop_control:
    loop_var: raftmgr_turn
    label: "{{ raftmgr_turn.host }}"

- name: Import
  ansible.builtin.import_tasks: import.yml
  vars:
    raftmgr_steps: "{{ raftmgr_plan.manage[inventory_hostname] | default([]) | selectattr('imports') | list }}"

- name: Restart the servers that wait for it, one after the other
  ansible.builtin.command:
    argv: "{{ item.rmctl + ['restart', '--pending', '--timeout=' ~ raftmgr_timeout] + (['--dry-run'] if ansible_check_mode else []) }}"
  loop: "{{ raftmgr_plan.manage[inventory_hostname] | default([]) }}"
  loop_control:
    label: "{{ item.cluster }}"
  when:
    - raftmgr_restart | bool and item.complete
    - item.pending or (not ansible_check_mode and (raftmgr_imported is changed or raftmgr_archiving is changed))
  check_mode: false
  register: raftmgr_restarted
  changed_when: "'no node waits for a restart' not in raftmgr_restarted.stderr"

# Until its stanza exists, a repository would refuse all WAL.
- name: Let the nodes archive to a new repository too
  ansible.builtin.include_tasks: backup_access.yml
  when: not ansible_check_mode and raftmgr_plan.access.values() | flatten | selectattr('grows') | list | length > 0

- name: Take the first backups, and schedule backups and restore tests
  ansible.builtin.include_tasks: backup_schedule.yml
  when: raftmgr_plan.schedule | length > 0

- name: Create databases, and set up the proxies
  ansible.builtin.include_tasks: applications.yml
  when: "['provide', 'proxy', 'unproxy'] | map('extract', raftmgr_plan) | select | list | length > 0"

- name: Ask for the problems of the clusters
  ansible.builtin.command:
    argv: "{{ item.rmctl + ['status', '--json'] }}"
  loop: "{{ raftmgr_plan.report[inventory_hostname] | default([]) }}"
  loop_control:
    label: "{{ item.cluster }}"
  register: raftmgr_status
  changed_when: false
  failed_when: false
  check_mode: false

- name: Say the problems
  ansible.builtin.fail:
    msg: "{{ raftmgr_problems }}"
  vars:
    raftmgr_problems: "{{ raftmgr_status.results | default([]) | map('raftmgr_problems', raftmgr_restart | bool) | flatten }}"
  when: raftmgr_problems | length > 0
  register: raftmgr_said
  ignore_errors: "{{ not raftmgr_fail_on_problems | bool or raftmgr_plan.refused | length > 0 }}"

- name: Say where applications connect
  ansible.builtin.debug:
    msg: "{{ raftmgr_plan.addresses }}"
  when: raftmgr_plan.addresses | length > 0 and inventory_hostname == ansible_play_batch[0]

- name: Say what was refused
  ansible.builtin.fail:
    msg: "{{ raftmgr_plan.refused }}"
  when: raftmgr_plan.refused | length > 0 and inventory_hostname == ansible_play_batch[0]
