# Two nodes of the image with its own PostgreSQL, a witness, and a proxy. docs/reference/container.md describes the variables.
# If you use "image: postgres" today, begin with compose-postgres.yaml instead.
#
# docs/containers.md has the commands that build the image, write the secrets into the file ".env", and start the cluster.
#
# On one host this is for trying it out. For real use, run each node on a host of its own.

x-node: &node
  image: raftmgr
  restart: unless-stopped
  # The primary hands over to another node before it stops.
  stop_grace_period: 90s
  # Parallel queries need more than the default of 64 MB.
  shm_size: 256mb

x-variables: &variables
  # It admits only a witness, which cannot reach the data.
  RAFTMGR_WITNESS_SECRET: ${RAFTMGR_WITNESS_SECRET:?}
  # pg-0 founds the cluster when all partners have said that they are new. So list every node, and let none wait for pg-0's health.
  REPMGR_PRIMARY_HOST: pg-0
  REPMGR_PARTNER_NODES: pg-0,pg-1,pg-2
  # The HTTP port is for monitoring. The timeouts are those for virtual machines.
  RAFTMGR_SETTINGS: |
    http_listen = '0.0.0.0:8008'
    lease_ttl = 10s
    failure_timeout = 5s
    raft_election_timeout = 1s

# The witness gets none of these.
x-database: &database
  <<: *variables
  POSTGRESQL_USERNAME: customuser
  POSTGRESQL_PASSWORD: ${POSTGRESQL_PASSWORD:?}
  POSTGRESQL_DATABASE: customdatabase
  POSTGRESQL_POSTGRES_PASSWORD: ${POSTGRESQL_POSTGRES_PASSWORD:?}
  # The locale of the official image. The default is C.
  POSTGRESQL_INITDB_ARGS: --locale=en_US.utf8
  RAFTMGR_SECRET: ${RAFTMGR_SECRET:?}
  REPMGR_PASSWORD: ${REPMGR_PASSWORD:?}

services:
  pg-0:
    <<: *node
    hostname: pg-0
    volumes: ["pg_0_data:/bitnami/postgresql"]
    environment:
      <<: *database
      REPMGR_NODE_NAME: pg-0
  pg-1:
    <<: *node
    hostname: pg-1
    volumes: ["pg_1_data:/bitnami/postgresql"]
    environment:
      <<: *database
      REPMGR_NODE_NAME: pg-1
  pg-2:
    <<: *node
    hostname: pg-2
    volumes: ["pg_2_data:/bitnami/postgresql"]
    environment:
      <<: *variables
      REPMGR_NODE_NAME: pg-2
      REPMGR_NODE_TYPE: witness
  # Applications connect to db:5432. Publish only this port: clients cannot fail over between the published ports of nodes.
  db:
    image: raftmgr
    restart: unless-stopped
    command: proxy
    environment:
      REPMGR_PARTNER_NODES: pg-0,pg-1,pg-2
    ports: ["127.0.0.1:5432:5432"]
    healthcheck: {interval: 3s, start_period: 10m}
    depends_on: [pg-0, pg-1, pg-2]

volumes:
  pg_0_data:
  pg_1_data:
  pg_2_data:
