# One node of a cluster on three hosts. Each host has this file, and sets NODE, ADDRESS and, on the witness, NODE_TYPE in ".env".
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
      # Make your own. Remove both passwords on the witness.
      RAFTMGR_SECRET: a-long-random-secret-of-32-characters-or-more
      REPMGR_PASSWORD: a-long-random-password
      POSTGRES_USER: app # yours
      POSTGRES_PASSWORD: secret # yours
    # PostgreSQL, raftmgrd, and the health checks of the proxies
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
