# vip-manager: the primary's host has the address 10.0.0.100. Use version 5.
#
# Run it on each node with PostgreSQL. raftmgr.conf has "http_listen" with port 8008, and postgresql.conf has
# "listen_addresses = '*'", because PostgreSQL does not know the address when it starts.
#
# vip-manager removes the address at the first failed check, also while raftmgrd only restarts or stalls. That closes no
# connection: sessions wait until the address is back, if they use the connection string of
# "rmctl dsn --host 10.0.0.100". The short interval brings it back quickly. raftmgr's own setting virtual_address keeps
# it during a restart.

dcs-type: patroni
dcs-endpoints:
  - http://127.0.0.1:8008
trigger-key: /leader
trigger-value: "200"
interval: 200

ip: 10.0.0.100
netmask: 24
interface: eth0
