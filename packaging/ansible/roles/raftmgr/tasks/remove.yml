---
- name: Take the primary's role from a node that leaves
  ansible.builtin.command:
    argv: "{{ item.rmctl + ['propose-switchover', '--to=' ~ item.successor, '--timeout=' ~ raftmgr_timeout] }}"
  loop: "{{ raftmgr_plan.remove[inventory_hostname] | default([]) }}"
  loop_control:
    label: "{{ item.cluster }}"
  when: item.primary
  changed_when: true

- name: Remove the node
  ansible.builtin.command:
    argv: "{{ item.rmctl + ['member', 'remove', '--timeout=' ~ raftmgr_timeout, item.name] }}"
  loop: "{{ raftmgr_plan.remove[inventory_hostname] | default([]) }}"
  loop_control:
    label: "{{ item.cluster }}"
  changed_when: true

- name: Look
  ansible.builtin.import_tasks: look.yml

- name: Wait until the removed node has stopped its server
  ansible.builtin.wait_for:
    path: "{{ item.directory }}/postmaster.pid"
    state: absent
    timeout: "{{ raftmgr_timeout }}"
  loop: "{{ raftmgr_plan.retire[inventory_hostname] | default([]) }}"
  loop_control:
    label: "{{ item.cluster }}"
  when: item.directory | length > 0

- name: Stop and disable its raftmgrd
  ansible.builtin.systemd:
    name: "{{ item.unit }}"
    state: stopped
    enabled: false
  loop: "{{ raftmgr_plan.retire[inventory_hostname] | default([]) }}"
  loop_control:
    label: "{{ item.cluster }}"
