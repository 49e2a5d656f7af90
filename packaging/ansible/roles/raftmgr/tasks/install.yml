---
- name: Install what the host lacks
  when: inventory_hostname in raftmgr_plan.install
  block:
    # It would take the port of a cluster. With a slash at the end of dest, the module makes the directories.
    - name: Keep Debian from making a server of its own
      ansible.builtin.copy:
        src: raftmgr.conf
        dest: /etc/postgresql-common/createcluster.d/
        mode: "0644"
        directory_mode: "0755"
      when: raftmgr_plan.install[inventory_hostname].postgresql

    - name: Finish an installation that was cut off
      ansible.builtin.command: dpkg --configure --pending --force-confold
      environment:
        DEBIAN_FRONTEND: noninteractive
      changed_when: true
      when: raftmgr_plan.install[inventory_hostname].unfinished

    - name: Install the packages
      ansible.builtin.import_tasks: apt.yml
      vars:
        raftmgr_apt: "{{ raftmgr_plan.install[inventory_hostname].apt | default([]) }}"
