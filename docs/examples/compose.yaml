# Two PostgreSQL nodes and a witness, for Docker Compose or Podman. docs/reference/container.md describes the variables.
#
#     docker build -f packaging/Containerfile -t raftmgr .
#     docker compose -f docs/examples/compose.yaml up -d
#     docker compose -f docs/examples/compose.yaml exec pg-0 rmctl status
#
# On one host this is for trying it out. For real use, run each node on a host of its own.

x-node: &node
  image: raftmgr
  restart: unless-stopped
  # The primary hands over to another node before it stops.
  stop_grace_period: 90s

x-variables: &variables
  # Make your own: openssl rand -hex 32
  RAFTMGR_SECRET: a-long-random-secret-of-32-characters-or-more
  # pg-0 founds the cluster when all partners have said that they are new. So list every node, and let none wait for pg-0's health.
  REPMGR_PRIMARY_HOST: pg-0
  REPMGR_PARTNER_NODES: pg-0,pg-1,pg-2

# The witness gets none of these.
x-database: &database
  <<: *variables
  POSTGRESQL_USERNAME: customuser
  POSTGRESQL_PASSWORD: custompassword
  POSTGRESQL_DATABASE: customdatabase
  POSTGRESQL_POSTGRES_PASSWORD: adminpassword
  REPMGR_PASSWORD: a-long-random-password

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

volumes:
  pg_0_data:
  pg_1_data:
  pg_2_data:
