---
# README.md, beside the directory of the roles, describes each variable.
raftmgr_clusters: {}
raftmgr_package_file: ""
raftmgr_version: ""
raftmgr_update: false
raftmgr_restart: true
raftmgr_fail_on_problems: false
raftmgr_witness_untrusted: true
raftmgr_init_options: []
raftmgr_createcluster_options: [--locale=C.UTF-8, --, --data-checksums]
raftmgr_invitation_expires: 1d
raftmgr_timeout: 120
