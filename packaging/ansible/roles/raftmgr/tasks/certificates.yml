---
# Only root can change these files, and only root can read authority.pem.
- name: Make the authority of the cluster
  ansible.builtin.command:
    argv: "{{ raftmgr_certify + [item.directory, item.subject] }}"
    creates: "{{ item.directory }}/authority.pem"
  loop: "{{ raftmgr_plan.authorize[inventory_hostname] | default([]) }}"
  loop_control:
    label: "{{ item.cluster }}"

- name: Look for the new authority
  ansible.builtin.include_tasks: look.yml
  when: raftmgr_plan.authorize | length > 0

- name: Give each node with data the authority, so that it survives the loss of a host
  vars:
    raftmgr_steps: "{{ raftmgr_plan.share[inventory_hostname] | default([]) }}"
  block:
    - name: Read the authority
      ansible.builtin.command:
        argv: [cat, "{{ item.directory }}/authority.pem"]
      delegate_to: "{{ item.holder }}"
      loop: "{{ raftmgr_steps }}"
      register: raftmgr_authorities
      changed_when: false
      no_log: true

    - name: Write the authority
      ansible.builtin.command:
        argv:
          - sh
          - -ec
          - >-
            umask 022; mkdir -p "$0"; cd "$0"; umask 077;
            cat >authority.new; openssl pkey -noout -in authority.new; sync authority.new; mv authority.new authority.pem
          - "{{ item.directory }}"
        stdin: "{{ raftmgr_authorities.results[raftmgr_index].stdout }}"
      loop: "{{ raftmgr_steps }}"
      loop_control:
        index_var: raftmgr_index
      changed_when: true
      no_log: true
  rescue:
    - name: Fail
      ansible.builtin.import_tasks: fail.yml

- name: Make the certificate of the server
  ansible.builtin.command:
    argv: "{{ raftmgr_certify + [item.directory, item.subject, item.names] + (['reload'] if item.reloads else []) }}"
  loop: "{{ raftmgr_plan.certify[inventory_hostname] | default([]) }}"
  loop_control:
    label: "{{ item.cluster }}"
  changed_when: true

- name: Look
  ansible.builtin.import_tasks: look.yml

- name: Make the directory for the trusted certificates
  ansible.builtin.file:
    path: "{{ item.directory }}"
    state: directory
    mode: "0755"
  loop: "{{ raftmgr_plan.trust[inventory_hostname] | default([]) }}"
  loop_control:
    label: "{{ item.cluster }}"

- name: Write the trusted certificates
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
