---
# Only root can change these files. The certificate is renamed last, so a run that is cut off makes the key again.
# Like a host key of SSH, it is trusted for itself, and so it is not meant to expire.
- name: Make the key and the certificate of the server
  ansible.builtin.command:
    argv: [sh, -es, --, "{{ item.directory }}", "{{ item.subject }}", "{{ item.name }}"]
    stdin: |
      umask 022
      mkdir -p "$1"
      cd "$1"
      openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 36500 -subj "$2" \
          -addext "subjectAltName=$3" -addext basicConstraints=critical,CA:FALSE -keyout server.key -out server.new
      chgrp postgres server.key
      chmod 640 server.key
      sync server.key server.new
      mv server.new server.crt
      {{ 'systemctl reload postgresql' if item.reloads else '' }}
    creates: "{{ item.directory }}/server.crt"
  loop: "{{ raftmgr_plan.certify[inventory_hostname] | default([]) }}"
  loop_control:
    label: "{{ item.cluster }}"

- name: Look
  ansible.builtin.import_tasks: look.yml

- name: Trust the certificates of all nodes
  ansible.builtin.copy:
    content: "{{ item.certificates }}"
    dest: "{{ item.directory }}/trusted.crt"
    mode: "0644"
  loop: "{{ raftmgr_plan.trust[inventory_hostname] | default([]) }}"
  loop_control:
    label: "{{ item.cluster }}"

# A host that has failed above is missing from this plan, which then leaves TLS as it is.
- name: Look
  ansible.builtin.import_tasks: look.yml
