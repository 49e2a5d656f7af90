# shellcheck shell=bash
# The first table of docs/production.md, as checks. The Ansible role and the way by hand must both pass them.

ask() {
    on "$1" "cd /; runuser -u postgres -- psql -XAtq -v ON_ERROR_STOP=1" <<<"$2"
}

# replication_is_verified PRIMARY STANDBY
replication_is_verified() {
    ask "$2" "SHOW primary_conninfo" | grep "sslmode='\?verify-full" &&
        [ "$(ask "$1" "SELECT bool_and(ssl) FROM pg_stat_replication JOIN pg_stat_ssl USING (pid)")" = t ]
}

# The primary is db1, its standby db2, and the witness db3.
meets_checklist() {
    local host
    for host in db1 db2 db3; do
        await on $host "rmctl status --survivable"
        on $host "curl -fsS http://$host:8008/metrics" | grep '^raftmgr_survives_one_more_failure.* 1$'
    done
    on db1 "rmctl status | grep 'Fence module: active on db1, db2'"
    # The pages spell the three timeouts out, so the command that sets them together must find nothing to change.
    on db1 "rmctl config export >before; rmctl config set timeouts vm; rmctl config export | cmp - before"
    for host in db1 db2; do
        [ "$(ask $host "SHOW data_checksums; SHOW archive_mode; SHOW archive_timeout" | xargs)" = "on on 1min" ]
        on $host "systemctl is-active raftmgr-drill.timer; grep -E '^host(ssl)? shop app' /etc/postgresql/*/*/pg_hba.conf"
    done
    ask db2 "SHOW restore_command" | grep 'pgbackrest --stanza=main archive-get'
    on db1 "rmctl status --json" | python3 -c 'import json, sys; sys.exit(not json.load(sys.stdin)["drill"]["passed"])'
    replication_is_verified db1 db2
}
