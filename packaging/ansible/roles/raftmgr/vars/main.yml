---
raftmgr_package_copy: /var/cache/raftmgr-ansible.deb
raftmgr_request: >-
  {{ raftmgr_clusters | raftmgr_request(
       inventory_hostname, raftmgr_package_copy if raftmgr_package_file else raftmgr_version | string, raftmgr_update | bool) }}
