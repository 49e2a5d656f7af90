---
- name: Create or upgrade the stanza
  ansible.builtin.command:
    argv: "{{ raftmgr_as_postgres + ['pgbackrest', '--stanza=' ~ item.stanza, item.command] }}"
    stdin: " "
  loop: "{{ raftmgr_plan.stanza[inventory_hostname] | default([]) }}"
  loop_control:
    label: "{{ item.cluster }}"
  changed_when: true

# Archiving is turned on only for a stanza that this look finds.
- name: Look
  ansible.builtin.import_tasks: look.yml
