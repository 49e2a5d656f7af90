---
- name: Found the clusters
  vars:
    raftmgr_steps: "{{ raftmgr_plan.found[inventory_hostname] | default([]) }}"
  block:
    - name: Make the server
      ansible.builtin.command:
        argv: "{{ item.create + raftmgr_createcluster_options }}"
      loop: "{{ raftmgr_steps }}"
      loop_control:
        label: "{{ item.cluster }}"
      when: item.create | length > 0
      changed_when: true

    - name: Start the server
      ansible.builtin.command:
        argv: "{{ item.start }}"
      loop: "{{ raftmgr_steps }}"
      loop_control:
        label: "{{ item.cluster }}"
      when: item.start | length > 0
      changed_when: true

    - name: Prepare the founder
      ansible.builtin.command:
        argv: "{{ item.init + raftmgr_init_options + (['--force'] if raftmgr_restart | bool else []) }}"
      loop: "{{ raftmgr_steps }}"
      loop_control:
        label: "{{ item.cluster }}"
      when: item.init | length > 0
      changed_when: true

    - name: Configure
      ansible.builtin.import_tasks: configure.yml

    - name: Register the primary
      ansible.builtin.command:
        argv: "{{ item.rmctl + ['primary', 'register', '--force'] }}"
      loop: "{{ raftmgr_steps }}"
      loop_control:
        label: "{{ item.cluster }}"
      changed_when: true
  rescue:
    - name: Fail
      ansible.builtin.import_tasks: fail.yml

- name: Look
  ansible.builtin.import_tasks: look.yml
