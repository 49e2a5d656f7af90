---
- name: Make the keys of pgBackRest
  when: not ansible_check_mode and raftmgr_plan.access.values() | flatten | rejectattr('has_key') | list | length > 0
  block:
    - name: Make the key of this host
      ansible.builtin.shell: |
        set -e
        install -d -m 0755 /etc/pgbackrest /etc/pgbackrest/conf.d
        install -d -m 0700 -o postgres -g postgres /etc/pgbackrest/raftmgr
        runuser -u postgres -- mkdir -p -m 0700 ~postgres/.ssh
        rm -f /etc/pgbackrest/raftmgr/key
        runuser -u postgres -- ssh-keygen -q -t ed25519 -N '' -f /etc/pgbackrest/raftmgr/key
      args:
        creates: /etc/pgbackrest/raftmgr/key.pub
      when: inventory_hostname in raftmgr_plan.access

    - name: Look
      ansible.builtin.import_tasks: look.yml

# Only with --check can a host still lack its key.
- name: Configure pgBackRest
  vars:
    raftmgr_steps: "{{ raftmgr_plan.access[inventory_hostname] | default([]) | selectattr('has_key') | list }}"
  block:
    - name: Install its ssh command
      ansible.builtin.copy:
        src: pgbackrest-ssh
        dest: /etc/pgbackrest/raftmgr/ssh
        mode: "0755"
      when: raftmgr_steps | length > 0

    - name: Let sshd close the sessions of dead peers
      ansible.builtin.copy:
        src: pgbackrest-sshd.conf
        dest: /etc/ssh/sshd_config.d/raftmgr-pgbackrest.conf
        mode: "0644"
      when: raftmgr_steps | length > 0

    # The marker is written after the reload, so the next run repeats a reload that was interrupted.
    - name: Reload sshd
      ansible.builtin.shell: |
        set -e
        cmp -s /etc/ssh/sshd_config.d/raftmgr-pgbackrest.conf /etc/pgbackrest/raftmgr/sshd.loaded && exit
        systemctl try-reload-or-restart ssh.service
        cp -v /etc/ssh/sshd_config.d/raftmgr-pgbackrest.conf /etc/pgbackrest/raftmgr/sshd.loaded
      register: raftmgr_sshd_reload
      changed_when: raftmgr_sshd_reload.stdout | length > 0
      when: raftmgr_steps | length > 0

    - name: Trust the host keys of its peers
      ansible.builtin.lineinfile:
        path: /etc/pgbackrest/raftmgr/known_hosts
        regexp: "^{{ item.1.address | regex_escape }} "
        line: "{{ item.1.address }} {{ item.1.host_key }}"
        create: true
        mode: "0644"
      loop: "{{ raftmgr_steps | subelements('peers') }}"
      loop_control:
        label: "{{ item.1.host }}"

    - name: Let its peers run pgBackRest
      ansible.builtin.lineinfile:
        path: ~postgres/.ssh/authorized_keys
        regexp: " raftmgr:{{ item.0.cluster }}:{{ item.1.host | regex_escape }}$"
        line: >-
          restrict,command="/usr/bin/pgbackrest ${SSH_ORIGINAL_COMMAND#* }" {{ item.1.key }}
          raftmgr:{{ item.0.cluster }}:{{ item.1.host }}
        create: true
        owner: postgres
        mode: "0600"
      loop: "{{ raftmgr_steps | subelements('peers') }}"
      loop_control:
        label: "{{ item.0.cluster }}: {{ item.1.host }}"

    - name: Revoke the keys of removed nodes
      ansible.builtin.lineinfile:
        path: ~postgres/.ssh/authorized_keys
        regexp: " raftmgr:{{ item.0.cluster }}:{{ item.1 | regex_escape }}$"
        state: absent
      loop: "{{ raftmgr_steps | subelements('revoked') }}"
      loop_control:
        label: "{{ item.0.cluster }}: {{ item.1 }}"

    - name: Make the directory of the repository
      ansible.builtin.file:
        path: "{{ item.backup.path }}"
        state: directory
        owner: postgres
        group: postgres
        mode: "0750"
      loop: "{{ raftmgr_steps | selectattr('backup.host', '==', inventory_hostname) | list }}"
      loop_control:
        label: "{{ item.cluster }}"

    # With a wrong option, pgBackRest would stop archiving. So it reads the new file before that replaces the old one.
    - name: Write the options of the stanza
      ansible.builtin.copy:
        content: "{{ raftmgr_clusters[item.cluster] | raftmgr_pgbackrest_lines(item) }}"
        dest: /etc/pgbackrest/conf.d/{{ item.backup.stanza }}.conf
        group: postgres
        mode: "0640"
        validate: >-
          sh -c 'for command in backup archive-push; do
          pgbackrest --config="$0" --stanza={{ item.backup.stanza }} help $command 2>&1 | grep -E "^(P00 +)?(ERROR|WARN)" >&2 && exit 1;
          done; exit 0' %s
      loop: "{{ raftmgr_steps | selectattr('servers') | list }}"
      loop_control:
        label: "{{ item.cluster }}"
      diff: false
      no_log: true
  rescue:
    - name: Fail
      ansible.builtin.import_tasks: fail.yml
