---
# Two clusters that share a witness. README.md describes the variables.
raftmgr:
  hosts:
    db[1:4]:
    witness:
  vars:
    raftmgr_clusters:
      shop:
        postgresql: 15
        peer_port: 7655
        nodes:
          db1: {id: 1}
          db2: {id: 2}
          witness: {id: 9, witness: true}
        parameters:
          max_connections: 200
          # pgBackRest and its stanza are yours to set up: see "Make backups" in docs/backups.md.
          archive_mode: "on"
          archive_command: pgbackrest --stanza=shop archive-push %p
        hba:
          - host shop app samenet scram-sha-256
      wiki:
        postgresql: 15
        peer_port: 7656
        nodes:
          db3: {id: 1}
          db4: {id: 2}
          witness: {id: 9, witness: true}
