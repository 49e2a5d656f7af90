---
# Two clusters that share a witness, a host for their backups, and an application's host. README.md describes the variables.
raftmgr:
  hosts:
    db[1:4]:
    witness:
    backup:
    app1:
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
          - hostssl shop app samenet scram-sha-256
        tls: true
        # The application on app1 connects to 127.0.0.1, port 7432.
        proxy: {hosts: [app1]}
        # pgBackRest: a WAL archive, a backup every night, and a restore test every week.
        backup: {host: backup}
      wiki:
        postgresql: 15
        peer_port: 7656
        nodes:
          db3: {id: 1}
          db4: {id: 2}
          witness: {id: 9, witness: true}
        proxy: {hosts: [app1], port: 7442}
        backup: {host: backup, path: /srv/backups, full: "Sat 02:00", differential: "", retention: 4}
