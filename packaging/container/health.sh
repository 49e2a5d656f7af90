#!/bin/bash
# health.sh - the health check of both images. A node is healthy while its server has the role that the cluster has given it, and a
# proxy until no primary has served for 30 s.
set -eu

[ ! -e /run/raftmgr/closed.pg_hba.conf ] || { echo "the cluster is not created yet" && exit 1; }
if [ ! -e /run/raftmgr/proxy ]; then
    # A witness has no server, so its role would pass for healthy, and a rolling upgrade would go on to the next node.
    status=$(rmctl status --json 2>/dev/null) || true
    if [[ $status == *'"hello_applied": false'* && $status == *'"name": "members_too_old"'* ]]; then
        echo 'the cluster is not converted to this release: see "rmctl status"' && exit 1
    fi
    exec rmctl node check --role
fi
cat /run/raftmgr/proxy/status
[ -e /run/raftmgr/proxy/ready ]
