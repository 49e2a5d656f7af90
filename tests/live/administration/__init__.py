"""Ordinary administration, done on a plain primary with a standby and on a raftmgr cluster, and then compared."""
