---
galaxy_info:
  role_name: raftmgr
  namespace: raftmgr
  author: The raftmgr developers
  description: Makes, changes and updates clusters of PostgreSQL with raftmgr
  license: PostgreSQL
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
      versions: [all]
dependencies: []
