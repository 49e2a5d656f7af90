---
- name: Write the settings of the node
  ansible.builtin.blockinfile:
    path: "{{ item.config }}"
    marker: "# {mark} Ansible"
    block: "{{ raftmgr_clusters[item.cluster] | raftmgr_node_lines(inventory_hostname, item.defaults) }}"
    validate: sh -c 'rmctl config check "$0" >&2' %s
  loop: "{{ raftmgr_steps }}"
  loop_control:
    label: "{{ item.cluster }}"
  when: item.configures
  register: raftmgr_configured
  diff: false
  no_log: true
