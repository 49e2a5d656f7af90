---
- name: Make the keys of pgBackRest
  when: not ansible_check_mode and raftmgr_plan.access.values() | flatten | rejectattr('has_key') | list | length > 0
  block:
    - name: Make the directories of this host
      ansible.builtin.command:
        argv: "{{ raftmgr_put }}"
        stdin: "{{ item | combine({'directory': true, 'check': ansible_check_mode}) | to_json }}"
      register: raftmgr_put_result
      changed_when: raftmgr_put_result.stdout == "changed"
      check_mode: false
      loop:
        - {path: /etc/pgbackrest, mode: "0755"}
        - {path: /etc/pgbackrest/conf.d, mode: "0755"}
        - {path: /etc/pgbackrest/raftmgr, mode: "0700", owner: postgres, group: postgres}
      when: raftmgr_plan.access[inventory_hostname] | default([]) | rejectattr('has_key') | list | length > 0

    - name: Make the key of this host
      ansible.builtin.command:
        argv: "{{ raftmgr_as_postgres + ['sh', '-e'] }}"
        stdin: |
          mkdir -p -m 0700 ~postgres/.ssh
          rm -f /etc/pgbackrest/raftmgr/key
          ssh-keygen -q -t ed25519 -N '' -f /etc/pgbackrest/raftmgr/key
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
      ansible.builtin.command:
        argv: "{{ raftmgr_put }}"
        stdin: "{{ raftmgr_change | combine({'check': ansible_check_mode}) | to_json }}"
      vars:
        raftmgr_change:
          path: /etc/pgbackrest/raftmgr/ssh
          content: "{{ lookup('ansible.builtin.file', role_path ~ '/files/pgbackrest-ssh', rstrip=false) }}"
          mode: "0755"
      register: raftmgr_put_result
      changed_when: raftmgr_put_result.stdout == "changed"
      check_mode: false
      when: raftmgr_steps | length > 0

    - name: Let sshd close the sessions of dead peers
      ansible.builtin.copy:
        src: pgbackrest-sshd.conf
        dest: /etc/ssh/sshd_config.d/raftmgr-pgbackrest.conf
        mode: "0644"
      when: raftmgr_steps | selectattr('backup.host') | list | length > 0

    # The marker is written after the reload, so the next run repeats a reload that was interrupted.
    - name: Reload sshd
      ansible.builtin.shell: |
        set -e
        as_postgres() { {{ raftmgr_as_postgres | join(' ') }} timeout 60 "$@" </etc/ssh/sshd_config.d/raftmgr-pgbackrest.conf; }
        as_postgres cmp -s - /etc/pgbackrest/raftmgr/sshd.loaded && exit
        systemctl try-reload-or-restart ssh.service
        as_postgres rm -f /etc/pgbackrest/raftmgr/sshd.loaded
        as_postgres tee /etc/pgbackrest/raftmgr/sshd.loaded
      register: raftmgr_sshd_reload
      changed_when: raftmgr_sshd_reload.stdout | length > 0
      when: raftmgr_steps | selectattr('backup.host') | list | length > 0

    - name: Trust the host keys of its peers
      ansible.builtin.command:
        argv: "{{ raftmgr_put }}"
        stdin: "{{ raftmgr_change | combine({'check': ansible_check_mode}) | to_json }}"
      vars:
        raftmgr_change:
          path: /etc/pgbackrest/raftmgr/known_hosts
          match: "^{{ item.1.address | regex_escape }} "
          line: "{{ item.1.address }} {{ item.1.host_key }}"
          mode: "0644"
      register: raftmgr_put_result
      changed_when: raftmgr_put_result.stdout == "changed"
      check_mode: false
      loop: "{{ raftmgr_steps | subelements('peers') }}"
      loop_control:
        label: "{{ item.1.host }}"

    - name: Let its peers run pgBackRest
      ansible.builtin.command:
        argv: "{{ raftmgr_put }}"
        stdin: "{{ raftmgr_change | combine({'check': ansible_check_mode}) | to_json }}"
      vars:
        raftmgr_change:
          path: ~postgres/.ssh/authorized_keys
          match: " raftmgr:{{ item.0.cluster }}:{{ item.1.host | regex_escape }}$"
          line: >-
            restrict,command="/usr/bin/pgbackrest ${SSH_ORIGINAL_COMMAND#* }" {{ item.1.key }}
            raftmgr:{{ item.0.cluster }}:{{ item.1.host }}
          owner: postgres
          mode: "0600"
      register: raftmgr_put_result
      changed_when: raftmgr_put_result.stdout == "changed"
      check_mode: false
      loop: "{{ raftmgr_steps | subelements('peers') }}"
      loop_control:
        label: "{{ item.0.cluster }}: {{ item.1.host }}"

    - name: Revoke the keys of removed nodes
      ansible.builtin.command:
        argv: "{{ raftmgr_put }}"
        stdin: "{{ raftmgr_change | combine({'check': ansible_check_mode}) | to_json }}"
      vars:
        raftmgr_change:
          path: ~postgres/.ssh/authorized_keys
          match: " raftmgr:{{ item.0.cluster }}:{{ item.1 | regex_escape }}$"
      register: raftmgr_put_result
      changed_when: raftmgr_put_result.stdout == "changed"
      check_mode: false
      loop: "{{ raftmgr_steps | subelements('revoked') }}"
      loop_control:
        label: "{{ item.0.cluster }}: {{ item.1 }}"

    - name: Make the directories of the repositories
      ansible.builtin.command:
        argv: "{{ raftmgr_put }}"
        stdin: "{{ raftmgr_change | combine({'check': ansible_check_mode}) | to_json }}"
      vars:
        raftmgr_change:
          path: "{{ item.1 }}"
          directory: true
          owner: postgres
          group: postgres
          mode: "0750"
      register: raftmgr_put_result
      changed_when: raftmgr_put_result.stdout == "changed"
      check_mode: false
      loop: "{{ raftmgr_steps | selectattr('backup.host', '==', inventory_hostname) | subelements('backup.directories') }}"
      loop_control:
        label: "{{ item.0.cluster }}: {{ item.1 }}"

    # With a wrong option, pgBackRest would stop archiving. So it reads the new file before that replaces the old one, and
    # lists a repository that is added.
    - name: Write the options of the stanza
      ansible.builtin.command:
        argv: "{{ raftmgr_put }}"
        stdin: "{{ raftmgr_change | combine({'check': ansible_check_mode}) | to_json }}"
      vars:
        raftmgr_change:
          path: /etc/pgbackrest/conf.d/{{ item.backup.stanza }}.conf
          content: "{{ raftmgr_clusters[item.cluster] | raftmgr_pgbackrest_lines(item) }}"
          group: postgres
          mode: "0640"
          validate:
            - sh
            - -c
            - >-
              for command in backup archive-push; do
              pgbackrest --config="$0" --stanza={{ item.backup.stanza }} help $command 2>&1 | grep -E "^(P00 +)?(ERROR|WARN)" && exit 1;
              done; for repository in {{ item.added | join(' ') }}; do
              {{ raftmgr_as_postgres | join(' ') }} pgbackrest --config="$0" --stanza={{ item.backup.stanza }} --repo=$repository
              --io-timeout=10 --log-level-console=off --log-level-stderr=error repo-ls >/dev/null || exit;
              done; exit 0
      register: raftmgr_options
      changed_when: raftmgr_options.stdout == "changed"
      check_mode: false
      loop: "{{ raftmgr_steps | selectattr('servers') | list }}"
      loop_control:
        label: "{{ item.cluster }}"
      no_log: true
  rescue:
    - name: Fail
      ansible.builtin.import_tasks: fail.yml

- name: Look at repositories that have new options
  ansible.builtin.include_tasks: look.yml
  when: ansible_play_batch | map('extract', hostvars, 'raftmgr_options') | select('changed') | list | length > 0
