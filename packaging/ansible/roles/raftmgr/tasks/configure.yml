---
- name: Write the settings of the node
  ansible.builtin.command:
    argv: "{{ raftmgr_put }}"
    stdin: "{{ raftmgr_change | combine({'check': ansible_check_mode}) | to_json }}"
  vars:
    raftmgr_change:
      path: "{{ item.config }}"
      block: "{{ raftmgr_clusters[item.cluster] | raftmgr_node_lines(inventory_hostname, item.defaults) }}"
      validate: [rmctl, config, check]
  register: raftmgr_configured
  changed_when: raftmgr_configured.stdout == "changed"
  check_mode: false
  loop: "{{ raftmgr_steps }}"
  loop_control:
    label: "{{ item.cluster }}"
  when: item.configures
  no_log: true
