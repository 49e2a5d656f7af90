# One node of a cluster on three hosts. Each host has this file, and has NODE, ADDRESS, NODE_TYPE and the secrets in ".env".
# docs/containers.md has the steps. The lines marked "yours" come from your own file.

# The addresses of the three hosts, in a private network. Leave this out if your DNS knows their names.
x-hosts: &hosts
  db1: 10.0.0.11
  db2: 10.0.0.12
  db3: 10.0.0.13

services:
  node:
    image: raftmgr-postgres
    hostname: ${NODE:?}
    extra_hosts: *hosts
    restart: unless-stopped
    stop_grace_period: 90s
    shm_size: 256mb # yours
    environment:
      REPMGR_PARTNER_NODES: db1,db2,db3
      REPMGR_NODE_TYPE: ${NODE_TYPE:-data}
      RAFTMGR_WITNESS_SECRET: ${RAFTMGR_WITNESS_SECRET:?}
      # The witness's ".env" has none of these three secrets.
      RAFTMGR_SECRET: ${RAFTMGR_SECRET-}
      REPMGR_PASSWORD: ${REPMGR_PASSWORD-}
      POSTGRES_USER: app # yours
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD-} # yours
    # PostgreSQL, raftmgrd, and monitoring
    ports: ["${ADDRESS:?}:5432:5432", "${ADDRESS}:7654:7654", "${ADDRESS}:8008:8008"]
    volumes:
      - data:/var/lib/postgresql/data # yours
      - state:/var/lib/raftmgr

  # Each host with an application has a proxy of its own.
  db:
    image: raftmgr-postgres
    extra_hosts: *hosts
    restart: unless-stopped
    command: proxy
    environment:
      REPMGR_PARTNER_NODES: db1,db2,db3

volumes:
  data: # yours
  state:
