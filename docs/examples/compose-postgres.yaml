# A service with "image: postgres:17" that has become a cluster: two nodes with data, a witness, and a proxy.
# docs/containers.md has the steps. The lines marked "yours" come from your own file.

x-cluster: &cluster
  # The first node adopts the database. Each name ends in a number of its own.
  REPMGR_PARTNER_NODES: db1,db2,db3
  # The secrets come from the file ".env". This one admits only a witness, which cannot reach the data.
  RAFTMGR_WITNESS_SECRET: ${RAFTMGR_WITNESS_SECRET:?}

services:
  # This was the service "db".
  db1: &node
    image: raftmgr-postgres
    hostname: db1
    networks: [cluster]
    restart: unless-stopped
    # The primary hands over to the other node before it stops.
    stop_grace_period: 90s
    shm_size: 256mb # yours
    command: postgres -c work_mem=16MB # yours
    environment:
      <<: *cluster
      # The first admits a node with data, and the nodes log in to each other with the second.
      RAFTMGR_SECRET: ${RAFTMGR_SECRET:?}
      REPMGR_PASSWORD: ${REPMGR_PASSWORD:?}
      POSTGRES_USER: app # yours
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?} # yours
    volumes:
      - data:/var/lib/postgresql/data # yours
      - db1-state:/var/lib/raftmgr

  # The standby. It has the same mounts as db1, with volumes of its own.
  db2:
    <<: *node
    hostname: db2
    volumes:
      - db2-data:/var/lib/postgresql/data
      - db2-state:/var/lib/raftmgr

  # The witness only votes.
  db3:
    image: raftmgr-postgres
    hostname: db3
    networks: [cluster]
    restart: unless-stopped
    stop_grace_period: 90s
    environment:
      <<: *cluster
      REPMGR_NODE_TYPE: witness
    volumes:
      - db3-state:/var/lib/raftmgr

  # The application keeps connecting to db:5432. This service is healthy while there is a primary.
  db:
    image: raftmgr-postgres
    restart: unless-stopped
    command: proxy
    networks:
      default: # yours
      cluster:
    environment:
      REPMGR_PARTNER_NODES: db1,db2,db3
    ports: ["127.0.0.1:5432:5432"] # yours
    depends_on: [db1, db2, db3]

# Only the nodes and the proxy are in this network, so no other project's "db1" can be mistaken for ours.
networks:
  cluster:

volumes:
  data: # yours
  db1-state:
  db2-data:
  db2-state:
  db3-state:
