---
raftmgr_package_copy: /var/cache/raftmgr-ansible.deb
raftmgr_request: >-
  {{ raftmgr_clusters | raftmgr_request(
       inventory_hostname, raftmgr_package_copy if raftmgr_package_file else raftmgr_version | string, raftmgr_update | bool) }}
# Root opens no file that user postgres can replace. A task that changes one runs this command, and describes the change in
# raftmgr_change: see files/put.py.
raftmgr_put: [/usr/bin/python3, -I, -c, "{{ lookup('ansible.builtin.file', role_path ~ '/files/put.py') }}"]
# A program of that user gets a session of its own and, by the task's stdin, a pipe. So it cannot type into root's terminal.
raftmgr_as_postgres: [setsid, --wait, runuser, -u, postgres, --]
raftmgr_certify: [sh, -c, "{{ lookup('ansible.builtin.file', role_path ~ '/files/certify.sh') }}", certify.sh]
raftmgr_provide: [/usr/bin/python3, -I, -c, "{{ lookup('ansible.builtin.file', role_path ~ '/files/provide.py') }}"]
raftmgr_stage: [/usr/bin/python3, -I, -c, "{{ lookup('ansible.builtin.file', role_path ~ '/files/stage.py') }}"]
raftmgr_back_up: /usr/local/sbin/raftmgr-back-up
