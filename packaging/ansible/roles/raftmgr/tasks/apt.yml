---
# The module fetches no lists for a file, although the file's dependencies need them.
- name: Fetch the lists of packages
  ansible.builtin.apt:
    update_cache: true
  changed_when: false
  when: raftmgr_apt | length > 0 and not raftmgr_update | bool

- name: Run apt
  ansible.builtin.apt:
    name: "{{ item.name | default(omit) }}"
    deb: "{{ item.deb | default(omit) }}"
    state: "{{ item.state | default('present') }}"
    lock_timeout: "{{ raftmgr_timeout }}"
  loop: "{{ raftmgr_apt }}"
