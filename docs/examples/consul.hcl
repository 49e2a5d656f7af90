# Consul: primary.shop.service.consul leads to the primary, and replica.shop.service.consul to the standbys, as with Patroni's
# register_service. Put this file into the agent's configuration directory on each node with PostgreSQL, and run "consul reload".
#
# Each host registers both roles, and a health check decides which one passes. So clients must ask for passing services, as
# Consul's DNS does. The checks work with Patroni and with raftmgrd. They fail while neither answers, also during a restart of
# raftmgrd. Replace "shop" by Patroni's scope, and 127.0.0.1 if the HTTP port listens only at another address.

services {
  id   = "shop-primary"
  name = "shop"
  tags = ["primary", "master"]
  port = 5432
  check {
    http     = "http://127.0.0.1:8008/primary"
    interval = "1s"
    timeout  = "1s"
  }
}

services {
  id   = "shop-replica"
  name = "shop"
  tags = ["replica"]
  port = 5432
  check {
    http     = "http://127.0.0.1:8008/replica"
    interval = "1s"
    timeout  = "1s"
  }
}
