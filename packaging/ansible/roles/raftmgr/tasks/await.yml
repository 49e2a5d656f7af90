---
- name: Wait until the clusters are complete, as seen by {{ raftmgr_turn.host }}
  ansible.builtin.command:
    argv: "{{ item.rmctl + ['status', '--json'] }}"
  loop: "{{ raftmgr_turn.clusters }}"
  loop_control:
    label: "{{ item.cluster }}"
  register: raftmgr_status
  until: raftmgr_status.stdout | default('') | raftmgr_is_complete(item.survivable)
  retries: "{{ raftmgr_timeout | int // 2 }}"
  delay: 2
  changed_when: false
  failed_when: not raftmgr_status.stdout | default('') | raftmgr_is_complete(item.survivable)
