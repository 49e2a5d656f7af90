---
- name: Clusters of raftmgr
  hosts: raftmgr
  become: true
  gather_facts: false
  strategy: linear
  vars:
    ansible_pipelining: true
  roles: [raftmgr]
