#!/bin/bash
# health.sh - the health check of both images. A node is healthy while its server has the role that the cluster has given it, and a
# proxy while there is a primary.
set -eu

[ ! -e /run/raftmgr/closed.pg_hba.conf ] || { echo "the cluster is not created yet" && exit 1; }
[ -e /run/raftmgr/haproxy.cfg ] || exec rmctl node check --role
exec 3<>/dev/tcp/127.0.0.1/5002
printf 'GET / HTTP/1.0\r\n\r\n' >&3
read -r _ status _ <&3
[ "$status" = 200 ] || { echo "no node is the primary" && exit 1; }
echo "there is a primary"
