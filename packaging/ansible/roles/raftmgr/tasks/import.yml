---
- name: Give the clusters their settings
  block:
    - name: Import settings, parameters and rules
      ansible.builtin.command:
        argv: "{{ item.rmctl + ['config', 'import', '-'] + (['--dry-run'] if ansible_check_mode else []) }}"
        stdin: "{{ raftmgr_clusters[item.cluster] | raftmgr_manifest(item.kept) }}"
      loop: "{{ raftmgr_steps }}"
      loop_control:
        label: "{{ item.cluster }}"
      register: raftmgr_imported
      changed_when: raftmgr_imported | raftmgr_changes | length > 0
      check_mode: false
      no_log: true
  rescue:
    - name: Fail
      ansible.builtin.import_tasks: fail.yml

- name: Name the changes # noqa: no-handler
  ansible.builtin.debug:
    msg: "{{ dict(raftmgr_steps | map(attribute='cluster') | zip(raftmgr_imported.results | map('raftmgr_changes'))) }}"
  when: raftmgr_imported is changed

- name: Name the archiving and the durability that the variables lack
  ansible.builtin.debug:
    msg: "{{ raftmgr_stays }}"
  vars:
    raftmgr_stays: "{{ raftmgr_imported.results | default([]) | map('raftmgr_kept') | flatten }}"
  when: raftmgr_stays | length > 0
