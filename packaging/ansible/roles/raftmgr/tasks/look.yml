---
- name: Look at the host
  ansible.builtin.command:
    argv: [/usr/bin/python3, -I, "-", "{{ raftmgr_request | to_json }}"]
    stdin: "{{ lookup('ansible.builtin.file', role_path ~ '/files/look.py') }}"
  register: raftmgr_look
  changed_when: false
  check_mode: false

- name: Make the plan # noqa: run-once[task]
  ansible.builtin.set_fact:
    raftmgr_plan: "{{ raftmgr_clusters | raftmgr_plan(dict(ansible_play_batch | zip(raftmgr_looks | map(attribute='stdout')))) }}"
  vars:
    raftmgr_looks: "{{ ansible_play_batch | map('extract', hostvars, 'raftmgr_look') | list }}"
  run_once: true
