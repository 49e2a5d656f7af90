---
- name: Start and enable raftmgrd
  ansible.builtin.systemd:
    name: "{{ item.unit }}"
    state: started
    enabled: true
  loop: "{{ raftmgr_plan.start[inventory_hostname] | default([]) }}"
  loop_control:
    label: "{{ item.cluster }}"

- name: Look
  ansible.builtin.import_tasks: look.yml
