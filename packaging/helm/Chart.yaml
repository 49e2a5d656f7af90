apiVersion: v2
name: raftmgr
description: PostgreSQL with automatic failover by raftmgr, without an operator
type: application
version: 0.10.0
appVersion: 0.10.0
kubeVersion: ">=1.25.0-0"
