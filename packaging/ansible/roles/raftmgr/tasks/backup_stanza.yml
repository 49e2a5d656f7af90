---
# A cluster that archives already takes the same lock with each failing attempt, for which pgBackRest exits with 50.
- name: Create or upgrade the stanza
  ansible.builtin.command:
    argv: "{{ raftmgr_as_postgres + ['pgbackrest', '--stanza=' ~ item.stanza, item.command] }}"
    stdin: " "
  loop: "{{ raftmgr_plan.stanza[inventory_hostname] | default([]) }}"
  loop_control:
    label: "{{ item.cluster }}"
  register: raftmgr_stanza
  until: raftmgr_stanza.rc != 50
  retries: "{{ raftmgr_timeout | int // 2 }}"
  delay: 2
  changed_when: true

# Archiving is turned on only for a stanza that this look finds.
- name: Look
  ansible.builtin.import_tasks: look.yml
