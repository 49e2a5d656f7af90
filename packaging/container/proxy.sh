#!/bin/bash
# proxy.sh - the command "proxy" of both images: raftmgr-proxy leads each connection to the primary among REPMGR_PARTNER_NODES.
set -eu

SELF=$(readlink -f "$0")
# shellcheck source=packaging/container/node.sh
. "${SELF%/*}/node.sh"
PROXY_STATE=$RUN/proxy # health.sh knows a proxy by this directory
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

# -- raftmgr-proxy ----------------------------------------------------------------------------------------------------

configuration() {
    local host nodes=()
    for host in "${PARTNERS[@]%%:*}"; do
        nodes+=("${ADDRESS[$host]:-$host}")
    done
    line nodes "${nodes[*]}"
    line write_listen "0.0.0.0:$PORT $SOCKETS/.s.PGSQL.$PORT"
    line read_listen ''
    line state_directory "$PROXY_STATE"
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
# Each start believes the nodes anew, because they may have founded another cluster meanwhile.
rm -rf "$PROXY_STATE" "$SOCKETS/.s.PGSQL.$PORT"
mkdir "$PROXY_STATE"
await_adoption
choose_containers
configuration >"$RUN/proxy.conf"
say "port $PORT leads to the primary among ${PARTNERS[*]}"
exec raftmgr-proxy -f "$RUN/proxy.conf"
