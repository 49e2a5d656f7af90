#!/bin/bash
# on-postgres.sh - runs one node of a cluster in an image that is built on the official one: see docs/containers.md.
#
# It takes the place of docker-entrypoint.sh, so the base image keeps its own ENTRYPOINT and CMD. The official script still
# reads its variables, creates the data, and runs other commands. The data stays in PGDATA, and a second volume has raftmgr's state.

OFFICIAL=/usr/local/lib/raftmgr/official-entrypoint.sh
# shellcheck source=/dev/null # it is in the base image, and turns on errexit and pipefail
. "$OFFICIAL"
# Other scripts source docker-entrypoint.sh for its functions.
[ "${BASH_SOURCE[0]}" = "$0" ] || return 0

SELF=$(readlink -f "$0")
# shellcheck source=packaging/container/node.sh
. "${SELF%/*}/node.sh"
# shellcheck source=packaging/container/initdb.sh
. "${SELF%/*}/initdb.sh"
# shellcheck source=packaging/container/adopt.sh
. "${SELF%/*}/adopt.sh"
# shellcheck source=packaging/container/consent.sh
. "${SELF%/*}/consent.sh"
# shellcheck source=packaging/container/detach.sh
. "${SELF%/*}/detach.sh"

VOLUME=/var/lib/raftmgr
DATA=$(realpath -ms -- "$PGDATA")
ADOPTS=yes
SERVER_LOG=$VOLUME/log/server.log
RIGHTS_ADVICE="Remove 'user:', or give the volumes to that user"
BESIDE_ADVICE="Check PGDATA, the path of the volume, and the major version of the base image"
name_files

# Only root may be able to read the files of the variables, so their content is passed on, as the official script does it.
read_variables() {
    local name
    load_variables die "${NODE_VARIABLES[@]}" "${SETTING_VARIABLES[@]}" RAFTMGR_KEEPS_ANONYMOUS_VOLUMES \
        RAFTMGR_ACCEPTS_{ADDRESS_RULES,SORT_ORDER}
    for name in "${!VALUE[@]}"; do
        [ ! -v "${name}_FILE" ] || export "$name=${VALUE[$name]}"
        unset "${name}_FILE"
    done
    name=$(parameter port)
    read_node "${name:-${PGPORT:-5432}}"
    [ "$KIND" = witness ] || docker_setup_env
    SUPERUSER=${POSTGRES_USER:-postgres}
    VALUE[POSTGRES_PASSWORD]=${POSTGRES_PASSWORD-}
    [ "$KIND" = witness ] || [ -z "$(parameter config_file)$(parameter data_directory)" ] || BARRIER=$BARRIER_LINE
}

# check_lasts PATH WHAT
check_lasts() {
    mount_of "$1"
    [ -n "$MOUNT_LOSS" ] || return 0
    [[ $MOUNT_LOSS != *anonymous* || ${VALUE[RAFTMGR_KEEPS_ANONYMOUS_VOLUMES]} != yes ]] || return 0
    die "$1 $MOUNT_LOSS, so $2 would not survive 'docker compose down'. Mount a named volume or a directory at" \
        "$([ "$MOUNT_POINT" = / ] && echo "$1" || echo "$MOUNT_POINT"). Nothing was changed"
}

check_mounts() {
    local link
    check_lasts "$VOLUME" "the state of raftmgr"
    [ "$KIND" = data ] || return 0
    check_lasts "$DATA" "the database"
    [ -z "${POSTGRES_INITDB_WALDIR-}" ] || check_lasts "$POSTGRES_INITDB_WALDIR" "the WAL"
    for link in "$DATA/pg_wal" "$DATA"/pg_tblspc/*; do
        [ ! -L "$link" ] || check_lasts "$(realpath -m "$link")" "a part of the database"
    done
}

check_data() {
    local version
    if has_data; then
        version=$(<"$DATA/PG_VERSION")
        [ "$version" = "$PG_MAJOR" ] ||
            die "$DATA has data of PostgreSQL $version, but this image has $PG_MAJOR. Build it on the image that you have used"
    elif is_first; then
        mount_of "$DATA"
        refuse_beside_data /var/lib/postgresql "$MOUNT_POINT"
    elif [ ${#OLD_DATABASES[@]} != 0 ]; then
        docker_error_old_databases
    fi
}

# Root only gives the directories away. It follows no link below them.
become_postgres() {
    [ "$(id -u)" = 0 ] || return 0
    [ "$KIND" = witness ] || docker_create_db_directories
    find "$VOLUME" "$ETC" "$RUN" -xdev ! -user postgres -execdir chown -h postgres {} + 2>/dev/null || true
    exec_as_given gosu postgres "$SELF" "$@"
}

# Another node that was given the same volume holds the lock. The official image takes none.
lock_data() {
    local status told=
    exec 8<"$DATA"
    await_lock 8 "$DATA"
    while [ -e "$DATA/postmaster.pid" ]; do
        status=0
        raftmgr-container check-unused <(line data "$DATA") "$SELF" 2>"$RUN/in-use" || status=$?
        [ $status != 0 ] || return 0
        if [ $status != 3 ]; then
            [ ! -e "$VOLUME/founds" ] && ! has_joined && [ ! -e "$DRAFT" ] && [ ! -e "$STATE/unfinished" ] || return 0
            told=${told:-$(say "waiting: a server may still use $DATA. Stop it, or remove postmaster.pid if none runs" && echo yes)}
        fi
        told=${told:-$(say "waiting: a server in another container uses $DATA. Stop that container" && echo yes)}
        sleep 1
    done
}

# The timeouts are those for virtual machines. Only the founder's count, but a node whose file has others logs a warning.
image_settings() {
    default lease_ttl 10s
    default failure_timeout 5s
    default raft_election_timeout 1s
    [ "$KIND" = data ] || return 0
    default http_listen 0.0.0.0:8008
    default server_log_file "$SERVER_LOG"
    default pg_bindir "/usr/lib/postgresql/$PG_MAJOR/bin"
    default waldir "${POSTGRES_INITDB_WALDIR-}"
}

start_founder() {
    start_closed_server -p "$PORT"
}

# Before PostgreSQL 18, initdb neither turns on data checksums by itself, nor knows the option that turns them off.
run_initdb() {
    local options=${POSTGRES_INITDB_ARGS-}
    if [ "$PG_MAJOR" -lt 18 ]; then
        case " $options " in
        *" --no-data-checksums "*) options=${options//--no-data-checksums/} ;;
        *) options="--data-checksums $options" ;;
        esac
    fi
    PGDATA=$1 POSTGRES_INITDB_ARGS=$options docker_init_database_dir
}

# These are the steps of the official script.
fill_data() {
    pg_setup_hba_conf "${ARGUMENTS[@]}"
    export PGPASSWORD=${PGPASSWORD:-$POSTGRES_PASSWORD}
    docker_temp_server_start "${ARGUMENTS[@]}"
    docker_setup_db
    restore_environment
    docker_process_init_files /docker-entrypoint-initdb.d/*
    docker_temp_server_stop
}

prepare_data() {
    if has_data; then
        name_unused_init_scripts "$DATA has a database already"
    else
        refuse_published POSTGRES_PASSWORD
        docker_verify_minimum_env
        make_data run_initdb fill_data
    fi
    [ -e "$MEMBER" ] || adopt_data
}

COMMAND=${1:-postgres}
ARGUMENTS=("${@:2}")
case $COMMAND in
proxy) exec "${SELF%/*}/proxy.sh" "${ARGUMENTS[@]}" ;;
-*) COMMAND=postgres ARGUMENTS=("$@") ;;
*/bin/postgres) COMMAND=postgres ;;
postgres | detach | position) ;;
*) exec_as_given "$@" ;;
esac
if [ "$COMMAND" = postgres ]; then
    ! starts_no_server "${ARGUMENTS[@]}" || exec "$OFFICIAL" postgres "${ARGUMENTS[@]}"
    read_arguments refuse_if_new "${ARGUMENTS[@]}"
fi
read_variables
if [ -n "${RAFTMGR_STEP-}" ]; then
    run_step
    exit
fi
trap 'exit 0' TERM INT # the first process of a container ignores signals without a trap
check_mounts
[ "$KIND" = witness ] || check_data
become_postgres "$@"
need_directories "$VOLUME" "$ETC" "$RUN"
[ "$KIND" = witness ] || need_directories "$SOCKETS"
# These would replace the password or the host of the nodes' own connections.
for name in PGPASSWORD PGPASSFILE PGHOSTADDR PGSERVICE; do
    [ ! -v $name ] || say "the variable $name is ignored by the node, and only counts for the commands that you execute here"
    unset $name
done
if [ "$COMMAND" = detach ]; then
    detach_data "${ARGUMENTS[@]}"
    exit
elif [ "$COMMAND" = position ]; then
    print_position
    exit
fi
name_ignored_variables POSTGRES_{USER,PASSWORD,DB,INITDB_ARGS,INITDB_WALDIR,HOST_AUTH_METHOD}
need_directories "$VOLUME/log" "$STATE"
lock_volume
[ ! -O "$ETC" ] || chmod 755 "$ETC" "$RUN"
[ ! -O "$VOLUME" ] || chmod 755 "$VOLUME"
if [ "$KIND" = witness ]; then
    keep_witness_from_passwords
    [ ${#PARAMETERS[@]} = 0 ] || say "the arguments are ignored: a witness has no PostgreSQL"
else
    need_directories "$DATA"
    [ -O "$DATA" ] || die "$DATA must belong to user $(id -u). $RIGHTS_ADVICE"
    docker_create_db_directories
    lock_data
    has_joined || remove_draft
    check_pairing
    [ ! -e "$SERVER_LOG" ] || mv "$SERVER_LOG" "$SERVER_LOG.1"
fi
supervise "$@"
