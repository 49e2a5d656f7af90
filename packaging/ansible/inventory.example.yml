---
# Two clusters that share a witness, and a host for their backups. README.md describes the variables.
raftmgr:
  hosts:
    db[1:4]:
    witness:
    backup:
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
        hba:
          - host shop app samenet scram-sha-256
        # pgBackRest: a WAL archive, a backup every night, and a restore test every week.
        backup: {host: backup}
      wiki:
        postgresql: 15
        peer_port: 7656
        nodes:
          db3: {id: 1}
          db4: {id: 2}
          witness: {id: 9, witness: true}
        backup: {host: backup, path: /srv/backups, full: "Sat 02:00", differential: "", retention: 4}
