---
# no_log hides the error of a task, too.
- name: Show the error, without secrets
  ansible.builtin.fail:
    msg: "{{ ansible_failed_result | raftmgr_errors(raftmgr_clusters) }}"
