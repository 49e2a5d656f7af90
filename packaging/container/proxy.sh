#!/bin/bash
# proxy.sh - the command "proxy" of both images: HAProxy leads each connection to the primary among REPMGR_PARTNER_NODES.
#
# The checks are those of docs/examples/haproxy.cfg, which explains them.
set -eu

SELF=$(readlink -f "$0")
# shellcheck source=packaging/container/node.sh
. "${SELF%/*}/node.sh"
CONFIG=$RUN/haproxy.cfg # health.sh knows a proxy by this file
CONNECTIONS_MAX=4000
ENGINE_DNS=127.0.0.11
declare -A ADDRESS=()
RIGHTS_ADVICE="Remove 'user:' from this service"

# -- the project's own nodes ------------------------------------------------------------------------------------------

# Prints the name of each address of this name. Docker's have the form CONTAINER.NETWORK.
reverse_names() {
    local address
    for address in $(timeout 2 getent ahostsv4 "$1" | awk '$2 == "STREAM" { print $1 }'); do
        timeout 2 getent -s dns hosts "$address" | awk '{ print $2 }'
    done
}

# Prints those that are containers in one of the proxy's networks.
containers_at() {
    local name
    for name in $(reverse_names "$1"); do
        [[ " ${OWN[*]#*.} " != *" ${name#*.} "* ]] || echo "${name%%.*}"
    done
}

# Sets FOUND[NAME] to the containers that answer to this name, in any of the proxy's networks.
find_containers() {
    local host own
    for host in "${HOSTS[@]}"; do
        FOUND[$host]=$(for own in "${OWN[@]}"; do containers_at "$host.${own#*.}" & done | sort -u)
    done
}

# Compose names a container PROJECT-SERVICE-NUMBER, and a network PROJECT_NAME. Prints the longest project that both the proxy and
# one of the containers have.
find_project() {
    local host container project best=
    for host in "${HOSTS[@]}"; do
        for container in ${FOUND[$host]}; do
            project=${container%"-$host-1"}
            [[ $project != "$container" && ${#project} -gt ${#best} ]] || continue
            [[ " ${OWN[*]}" != *" $project-"* && " ${OWN[*]}" != *".${project}_"* ]] || best=$project
        done
    done
    echo "$best"
}

# On a network that several projects share, "db1" may be another project's node, whose database would then get our clients. So each
# name gives way to that of the project's own container, which is unique. Sets ADDRESS[NAME].
choose_containers() {
    local host project doubt told=
    local -A FOUND=()
    local HOSTS=() OWN=()
    grep -qs "^nameserver $ENGINE_DNS\$" /etc/resolv.conf || return 0
    for host in "${PARTNERS[@]%%:*}"; do
        [[ $host == *.* ]] || getent -s files hosts "$host" >/dev/null || HOSTS+=("$host")
    done
    mapfile -t OWN < <(reverse_names "$(uname -n)")
    [ ${#HOSTS[@]} != 0 ] && [ ${#OWN[@]} != 0 ] || return 0
    while find_containers && project=$(find_project) && [ -z "$project" ]; do
        doubt="no node is running"
        for host in "${HOSTS[@]}"; do
            if [[ ${FOUND[$host]} == *$'\n'* || ${FOUND[$host]} == *"-$host-1" && ${OWN[0]} == *-*-1.* ]]; then
                doubt="$host may belong to another project (${FOUND[$host]//$'\n'/, }). Give the nodes a network of their own,"
                doubt+=" or name their containers in REPMGR_PARTNER_NODES"
                break
            fi
            [ -z "${FOUND[$host]}" ] && ! is_outside "$host" || doubt=
        done
        [ -n "$doubt" ] || return 0
        [ "$doubt" = "$told" ] || say "waiting: $doubt"
        told=$doubt
        sleep 0.5
    done
    for host in "${HOSTS[@]}"; do
        # A node may have a container_name, or run on another host.
        [[ ${FOUND[$host]} == *"-$host-1"* ]] || { [ -z "${FOUND[$host]}" ] && ! is_outside "$host"; } || continue
        ADDRESS[$host]=$project-$host-1
    done
}

# Succeeds if a name that no container has is known to another name server.
is_outside() {
    timeout 2 getent ahostsv4 "$1" >/dev/null && [ -z "$(containers_at "$1")" ]
}

# -- HAProxy ----------------------------------------------------------------------------------------------------------

# servers OPTIONS: HAProxy's own resolver follows a container to its new address, but knows neither /etc/hosts nor search domains.
servers() {
    local partner host full source
    for partner in "${PARTNERS[@]}"; do
        host=${partner%%:*}
        host=${ADDRESS[$host]:-$host}
        source=
        if [[ ! $host =~ ^[0-9.]+$ ]] && ! getent -s files hosts "$host" >/dev/null; then
            source=" resolvers engine resolve-prefer ipv4 resolve-opts allow-dup-ip init-addr none"
            read -r _ _ full < <(timeout 2 getent ahostsv4 "$host") || full=
            [[ $full != "$host".* ]] || host=$full
        fi
        echo "    server ${partner%%:*} $host:${partner#*:} check$1$source"
    done
}

# The example explains this filter. Debian 11's HAProxy neither has nor needs it.
filter() {
    [[ $(/usr/sbin/haproxy -v) == *" version 2.2."* ]] || echo "    filter trace quiet"
}

configuration() {
    local partner
    cat <<CONFIG
global
    maxconn $((CONNECTIONS_MAX + 100))
    no strict-limits

# While DNS fails, the last address stays in use, and the health checks decide.
resolvers engine
    parse-resolv-conf
    accepted_payload_size 4096
    hold valid 1s
    hold nx 24d
    hold refused 24d
    hold timeout 24d
    hold other 24d

defaults
    mode tcp
    timeout connect 500ms
    timeout client 24d
    timeout server 24d
    option tcpka
    retries 3
    option redispatch 1

listen primary
    bind :$PORT
    bind $SOCKETS/.s.PGSQL.$PORT mode 777
    maxconn $CONNECTIONS_MAX
$(filter)
    # HAProxy regards a server as healthy until its first check. So clients go to the one that has said that it is the primary.
    tcp-request connection reject unless { var(proc.primary) -m found }
$(for partner in "${PARTNERS[@]%%:*}"; do echo "    use-server $partner if { var(proc.name) -m str primary/$partner }"; done)
    option httpchk
    http-check connect addr 127.0.0.1 port 5009
    http-check send meth GET uri /primary
    http-check send-state
    http-check expect status 200
    timeout check 5s
    default-server inter 200ms fastinter 10ms fall 2 rise 1 on-marked-down shutdown-sessions
$(servers '')

listen last_primary
    bind 127.0.0.1:5009
    mode http
    retries 0
    timeout server 500ms
    http-request set-var(txn.node) req.fhdr(x-haproxy-server-state),field(2,;),field(2,=)
    http-request set-var(txn.name) req.fhdr(x-haproxy-server-state),field(4,;),field(2,=)
    http-request set-dst var(txn.node)
    http-request set-uri /primary
    acl remembered var(txn.node),strcmp(proc.primary) eq 0
    acl failing req.fhdr(x-haproxy-server-state) -m beg 'UP 1/'
    http-request deny deny_status 503 if failing !remembered { var(proc.primary) -m found }
    acl standby res.body -m sub '"role":"replica"' '"role":"standby_leader"'
    acl running res.body -m sub '"state":"running"'
    http-response set-var(proc.primary) var(txn.node) if { status 200 }
    http-response set-var(proc.name) var(txn.name) if { status 200 }
    http-response unset-var(proc.primary) if remembered standby running
    http-after-response set-status 200 if remembered
    server raftmgrd 0.0.0.0:8008

# The last primary keeps its sessions until there is another one. So the proxy's health needs checks without that memory.
backend serving
    option httpchk GET /primary
    http-check expect status 200
    timeout check 2s
    default-server inter 500ms fall 2 rise 1
$(servers ' port 8008')

frontend health
    bind 127.0.0.1:5002
    mode http
    timeout client 5s
    monitor-uri /
    monitor fail if { nbsrv(serving) eq 0 } || { nbsrv(primary) eq 0 } || !{ var(proc.primary) -m found }
CONFIG
}

# The service of the proxy usually was that of the database. If its volume has stayed here, the cluster has begun without that
# data. Compose also passes the volume on when a node has it too, and then that node adopts it.
await_adoption() {
    local told=
    while [ -n "${PGDATA-}" ] && [ -e "$PGDATA/PG_VERSION" ] && [ ! -e "$PGDATA/raftmgr.postgresql.conf" ]; do
        [ -n "$told" ] || say "waiting: the proxy has a volume with a database that no node has adopted. Give it to the first node." \
            "If it is only a leftover, remove this container, and start a new one"
        told=yes
        sleep 1
    done
}

trap 'exit 0' TERM INT
[ $# = 0 ] || die "the command proxy takes no arguments, but has got: $*"
load_variables die REPMGR_PARTNER_NODES REPMGR_PORT_NUMBER
PORT=${VALUE[REPMGR_PORT_NUMBER]:-${POSTGRESQL_PORT_NUMBER:-${PGPORT:-5432}}}
read_partners
[ ${#PARTNERS[@]} != 0 ] || die "set REPMGR_PARTNER_NODES to the list of the nodes"
for partner in "${PARTNERS[@]}"; do
    [[ $partner =~ ^[A-Za-z0-9_.-]+:[0-9]+$ ]] || die "REPMGR_PARTNER_NODES has '$partner', which is no host with a port"
done
if [ "$(id -u)" = 0 ]; then
    await_adoption
    # The volume that Compose has passed on belongs to postgres, so the proxy becomes a user who cannot open it.
    [ ! -e "${PGDATA:-/nonexistent}/PG_VERSION" ] || exec setpriv --reuid=nobody --regid=postgres --clear-groups "$SELF"
    exec setpriv --reuid=postgres --regid=postgres --init-groups "$SELF"
fi
name_ignored_variables POSTGRESQL_PORT_NUMBER
need_directories "$RUN" "$SOCKETS"
: >"$CONFIG"
await_adoption
choose_containers
configuration >"$CONFIG"
say "port $PORT leads to the primary among ${PARTNERS[*]}"
exec /usr/sbin/haproxy -W -db -f "$CONFIG"
