#!/bin/bash
# entrypoint.sh - runs one node of a cluster in the image with its own PostgreSQL. docs/reference/container.md has its variables.
#
# The variables are those of Bitnami's image for repmgr. The first start makes the data: the node that REPMGR_PRIMARY_HOST names
# founds the cluster when all nodes are new, and the others join it. Later starts only run raftmgrd, which knows the rest.
set -eu
[ -n "${BASH_VERSION-}" ] || exec bash "$0" "$@" # a wrapper may pass this script to sh

SELF=$(readlink -f "$0")
# shellcheck source=packaging/container/node.sh
. "${SELF%/*}/node.sh"
# shellcheck source=packaging/container/initdb.sh
. "${SELF%/*}/initdb.sh"

VOLUME=${POSTGRESQL_VOLUME_DIR:-/bitnami/postgresql}
DATA=${POSTGRESQL_DATA_DIR:-$VOLUME/data}
ADOPTS=no
SUPERUSER=postgres
SERVER_LOG=$DATA/raftmgr-server.log
APPLIES_ARGUMENTS=$VOLUME/applies-arguments # see mark_volume
COPIES_LOG=$VOLUME/copies-log
HBA_RULES=$ETC/entrypoint-hba-rules.conf
HBA_DEFAULT='host all,replication all all scram-sha-256'
HBA_SCRIPTS='local all all trust # only while the init scripts run'
RIGHTS_ADVICE="This image runs as user 1001: set no other user, and give a mounted directory to that one with 'chown -R 1001:1001'"
BESIDE_ADVICE="To keep the data of the official image, use the image that is built on top of it: see \"Containers\" in the manual"
USUAL_MOUNTS=(/bitnami /bitnami/postgresql /bitnami/postgresql/data /var/lib/postgresql /var/lib/postgresql/data
    /var/lib/postgresql/*/docker /var/lib/postgresql/*/main /var/lib/pgsql/data ${PGDATA:+"$PGDATA"})
PARAMETER_NAMES=(max_connections shared_preload_libraries timezone log_timezone log_line_prefix log_connections log_disconnections
    statement_timeout)
FOUNDER_VARIABLES=(POSTGRESQL_{USERNAME,DATABASE,PASSWORD,POSTGRES_PASSWORD}) # a node that joins may lack their files
OWN_PARAMETERS=(port listen_addresses unix_socket_directories data_directory config_file hba_file)
name_files

read_variables() {
    local parameters=("${PARAMETER_NAMES[@]^^}")
    load_variables die "${NODE_VARIABLES[@]}"
    load_variables refuse_if_new "${SETTING_VARIABLES[@]}" RAFTMGR_HBA_RULES "${parameters[@]/#/POSTGRESQL_}" \
        POSTGRESQL_{PORT_NUMBER,INITDB_ARGS,ENABLE_TLS,TLS_CERT_FILE,TLS_KEY_FILE,TLS_CA_FILE}
    read_node "${VALUE[POSTGRESQL_PORT_NUMBER]:-5432}"
    name_ignored_variables POSTGRESQL_{VOLUME_DIR,DATA_DIR} "${FOUNDER_VARIABLES[@]}"
    [ -z "${PGDATA-}" ] || [ "$PGDATA" = "$DATA" ] || note "the variable PGDATA is ignored: the data is in $DATA"
    case ${VALUE[POSTGRESQL_ENABLE_TLS]:-no}:${VALUE[POSTGRESQL_TLS_CERT_FILE]} in
    yes:* | no:) ;;
    *) note "the variables POSTGRESQL_TLS_CERT_FILE and POSTGRESQL_TLS_KEY_FILE are ignored: POSTGRESQL_ENABLE_TLS is not 'yes'" ;;
    esac
}

# Earlier images ignored all arguments. So Bitnami's command is still ignored, and so is a program that this image lacks, if the
# container is a node's own.
is_leftover() {
    [[ $1 == /opt/bitnami/* || $1 == /run.sh ]] && return
    ! command -v -- "$1" >/dev/null && has_joined && flock -n "$VOLUME/container.lock" true
}

# See src/container/creation.c.
request_creation() {
    local partner
    load_variables die "${NODE_VARIABLES[@]}"
    PORT=5432 CLUSTER_SECRET=${VALUE[RAFTMGR_SECRET]} PRIMARY=${VALUE[REPMGR_PRIMARY_HOST]}
    [[ -n $CLUSTER_SECRET && -n $PRIMARY ]] || die "the command create-cluster needs RAFTMGR_SECRET and REPMGR_PRIMARY_HOST"
    read_partners
    need_directories "$RUN"
    write_private "$RUN/secret" "$CLUSTER_SECRET"
    {
        line self "$PRIMARY:$PORT"
        line secret "$RUN/secret"
        for partner in "${PARTNERS[@]}"; do
            [ "${partner%%:*}" = "$PRIMARY" ] || line other "$partner"
        done
    } >"$RUN/creation.conf"
    raftmgr-container create-cluster "$RUN/creation.conf" "$SELF" & # in the background, so that a signal ends the wait
    wait $!
    exit
}

# Sets PARAMETERS, or runs the command if it is not a server's.
read_command() {
    local name
    PARAMETERS=()
    case ${1-} in
    '') ;;
    proxy) exec "${SELF%/*}/proxy.sh" "${@:2}" ;;
    create-cluster) request_creation ;;
    -* | postgres | */bin/postgres)
        [[ $1 == -* ]] || shift
        ! starts_no_server "$@" || exec postgres "$@"
        read_arguments note "$@"
        ;;
    *)
        [ -n "${RAFTMGR_STEP-}" ] || is_leftover "$1" || exec_as_given "$@"
        note "the command '$*' is ignored: this image does not have it"
        ;;
    esac
    for name in "${OWN_PARAMETERS[@]}"; do
        [ -z "$(parameter "$name")" ] || note "the argument $name=$(parameter "$name") is ignored: the image sets this parameter"
    done
}

# -- the volume -------------------------------------------------------------------------------------------------------

# The image declares a volume, so the engine supplies an anonymous one if the user's is mounted in another place. A file system in
# memory is the user's own choice.
check_mounts() {
    local path loss='' misplaced=''
    for path in "$DATA" "$VOLUME"; do
        mount_of "$path"
        [ -z "$MOUNT_LOSS" ] || loss="$path $MOUNT_LOSS"
    done
    for path in "${USUAL_MOUNTS[@]}"; do
        mount_of "$path"
        [ "$MOUNT_POINT" != "$path" ] || [ -n "$MOUNT_LOSS" ] || misplaced=$path
    done
    [ -n "$loss" ] || return 0
    loss+=", so it is lost when this container is removed"
    if [[ -z $misplaced || $loss == *" is only in memory,"* ]]; then
        say "WARNING: $loss. Mount a named volume at $VOLUME"
    elif has_joined || has_data; then
        say "WARNING: $loss. The volume at $misplaced does not hold it. Dump the databases, and mount that volume at $VOLUME"
    else
        die "$loss. The volume at $misplaced would not hold it: mount that volume at $VOLUME"
    fi
}

check_data() {
    if ! has_joined && has_data && [ ! -e "$DATA/postgresql.conf" ] && [ ! -e "$STATE/unfinished" ]; then
        die "$DATA has a database without a postgresql.conf, as Bitnami's image makes it. This image cannot adopt it, and has not" \
            "changed it. Dump it with its own image, and restore the dump on new volumes"
    fi
}

# Kubernetes' fsGroup lets the group read and write every file of a volume. PostgreSQL refuses such a data directory, and both
# it and raftmgrd refuse such a private key. A major upgrade or a restore adds further data directories beside the first.
undo_fs_group() {
    local data_mode private directory
    case " ${VALUE[POSTGRESQL_INITDB_ARGS]} " in
    *" -g "* | *" --allow-group-access "*) data_mode=g-w ;;
    *) data_mode=g-rwx ;;
    esac
    restrict_group "${VALUE[POSTGRESQL_TLS_KEY_FILE]}" g-rwx
    sed -n -E "s/^\s*(\w+_key_file|http_password_file|secret_file|passfile)[ =]+'?([^' ]+).*/\2/p" <<<"${VALUE[RAFTMGR_SETTINGS]}" |
        while read -r private; do restrict_group "$private" g-rwx; done
    restrict_group "$DATA" $data_mode
    for directory in "$(dirname "$DATA")"/*; do
        [ ! -e "$directory/PG_VERSION" ] || restrict_group "$directory" $data_mode
    done
}

# An upgrade of the image changes nothing for an older volume. Its arguments were ignored, and might keep the server from starting.
# The engine's log may have no limit. Arguments that are added later do apply.
mark_volume() {
    has_joined || : >"$COPIES_LOG"
    [ -e "$COPIES_LOG" ] || SERVER_LOG=
    [ ! -e "$APPLIES_ARGUMENTS" ] || return 0
    if has_joined && [ ${#PARAMETERS[@]} != 0 ]; then
        say "the arguments are ignored, as by the image that made this volume. To apply them, create the file $APPLIES_ARGUMENTS"
    else
        touch "$APPLIES_ARGUMENTS" || has_joined # a member also starts on a full disk
    fi
}

# Root must not work in directories that another user can change, because it would follow that user's links.
#
# PostgreSQL refuses root anyway. A witness may stay root: it takes the directories that the image has given to postgres, unless
# another user has left files there.
check_root() {
    local directory
    [ "$(id -u)" = 0 ] || return 0
    [ "$KIND" = witness ] || die "a node with data must not run as root: start it as user 1001"
    for directory in "$VOLUME" "$ETC" "$RUN"; do
        [ -d "$directory" ] || continue
        [ -z "$(find -H "$directory" -xdev -mindepth 1 ! -user 0 -print -quit)" ] ||
            die "$directory has files of another user, so this node must not run as root: start it as that user"
        { chown 0:0 "$directory" && chmod go-w "$directory"; } || die "cannot give $directory to root: start the node as user 1001"
    done
}

# -- configuration ----------------------------------------------------------------------------------------------------

image_settings() {
    :
}

# Writes RAFTMGR_HBA_RULES to a file, and includes that in pg_hba.conf above the rule that admits everybody. The file is outside
# of the volume, so its rules end with the container. The nodes' own rule comes first, so that no other can lock them out.
write_hba_rules() {
    local rules=${VALUE[RAFTMGR_HBA_RULES]} include="include_if_exists $HBA_RULES" hba=$DATA/pg_hba.conf kind=host
    : >"$HBA_RULES"
    [ -n "$rules" ] || return 0
    printf '%s\n' "$rules" >"$HBA_RULES"
    if [ "${VALUE[POSTGRESQL_ENABLE_TLS]}" = yes ] || has_raftmgr_tls; then
        kind=$(rule_kind "$HBA_RULES")
    fi
    printf '%s all,replication %s all scram-sha-256\n%s\n' "$kind" "$(identifier "$ROLE")" "$rules" >"$HBA_RULES"
    [ -e "$hba" ] && ! grep -qxF "$include" "$hba" || return 0
    # shellcheck disable=SC2016 # a program of awk
    replace_file "$hba" awk -v line="$include" -v last="$HBA_DEFAULT" \
        '$0 == last && !done++ { print line } 1; END { if (!done) print line }' "$hba"
}

# The settings of this container. postgresql.conf, which a standby copies from the primary, includes them.
write_node_conf() {
    mkdir -p "$VOLUME/conf/conf.d"
    {
        setting listen_addresses '*'
        setting port "$PORT"
        setting unix_socket_directories "$SOCKETS"
        setting log_directory "$VOLUME/log"
        settings POSTGRESQL_ "${PARAMETER_NAMES[@]}"
        if [ "${VALUE[POSTGRESQL_ENABLE_TLS]}" = yes ]; then
            setting ssl on
            setting ssl_cert_file "${VALUE[POSTGRESQL_TLS_CERT_FILE]}"
            setting ssl_key_file "${VALUE[POSTGRESQL_TLS_KEY_FILE]}"
            setting ssl_ca_file "${VALUE[POSTGRESQL_TLS_CA_FILE]}"
        fi
        [ ! -e "$APPLIES_ARGUMENTS" ] || parameter_lines "${OWN_PARAMETERS[@]}"
    } >"$VOLUME/node.conf"
    write_hba_rules
}

# -- the first start --------------------------------------------------------------------------------------------------

sql() {
    psql -XAtq -v ON_ERROR_STOP=1 -h "$SOCKETS" -p "$PORT" -U postgres "$@"
}

make_roles() {
    local user=${VALUE[POSTGRESQL_USERNAME]:-postgres} database=${VALUE[POSTGRESQL_DATABASE]:-postgres}
    local password=${VALUE[POSTGRESQL_PASSWORD]} admin_password=${VALUE[POSTGRESQL_POSTGRES_PASSWORD]}
    echo "CREATE ROLE $(identifier "$ROLE") REPLICATION LOGIN PASSWORD $(literal "$ROLE_PASSWORD");"
    echo "CREATE DATABASE $(identifier "$ROLE_DATABASE") OWNER $(identifier "$ROLE");"
    if [ "$user" = postgres ]; then
        [ "${admin_password:=$password}" = "${password:-$admin_password}" ] ||
            say "POSTGRESQL_PASSWORD is ignored: the role postgres gets POSTGRESQL_POSTGRES_PASSWORD"
        password=$admin_password
    else
        echo "CREATE ROLE $(identifier "$user") LOGIN CREATEDB PASSWORD $(literal "$password");"
    fi
    [ -n "$password" ] || say "WARNING: POSTGRESQL_PASSWORD is not set, so no application can log in as $user"
    [ -z "$admin_password" ] || echo "ALTER ROLE postgres PASSWORD $(literal "$admin_password");"
    [ "$database" = postgres ] || echo "CREATE DATABASE $(identifier "$database") OWNER $(identifier "$user");"
}

run_init_scripts() {
    local script database=${VALUE[POSTGRESQL_DATABASE]:-postgres} user=${VALUE[POSTGRESQL_USERNAME]:-postgres}
    for script in "$INIT_SCRIPTS"/*; do
        case $script in
        *.sh) if [ -x "$script" ]; then "$script"; else bash "$script"; fi ;;
        *.sql) sql -d "$database" -f "$script" ;;
        *.sql.gz | *.sql.xz | *.sql.zst) unpack "$script" | sql -d "$database" ;;
        *) continue ;;
        esac || die "$script has failed"
        say "$script was executed"
        [[ $script == *.sh || $user == postgres ]] || say "it ran as postgres, so $user can use only what it has granted"
    done
}

run_initdb() {
    # shellcheck disable=SC2086 # a list of options
    initdb -D "$1" -U postgres -k -E UTF8 --auth-local=peer --auth-host=scram-sha-256 ${VALUE[POSTGRESQL_INITDB_ARGS]} >/dev/null
}

# Init scripts may edit the server's files. They find them with SHOW, or below the name that the draft had in earlier images.
fill_data() {
    set -o pipefail
    trap 'rm -f "$DATA.new"' EXIT
    ln -s "$DATA" "$DATA.new" 2>/dev/null || true
    cat >>"$DATA/postgresql.conf" <<CONF

# Written by the container.
logging_collector = on
log_filename = 'postgresql-%a.log'
log_truncate_on_rotation = on
log_rotation_size = 0
include_dir = '$VOLUME/conf/conf.d'
include = '$VOLUME/node.conf'
CONF
    echo "$HBA_DEFAULT" >>"$DATA/pg_hba.conf"
    sed -i "1i $HBA_SCRIPTS" "$DATA/pg_hba.conf"
    start_server -c listen_addresses=
    make_roles | sql -d postgres
    [ "$(sql -d postgres -c 'SELECT datctype FROM pg_database WHERE oid = 1')" != C ] ||
        say "the databases have the locale C. For that of the official image, set POSTGRESQL_INITDB_ARGS to --locale=en_US.utf8"
    run_init_scripts
    stop_server
    ! grep -qs "^$HBA_SCRIPTS" "$DATA/pg_hba.conf" || sed -i "/^$HBA_SCRIPTS/d" "$DATA/pg_hba.conf"
}

# Another database nearby may be a backup, or the source of an init script.
prepare_data() {
    local found
    if has_data; then
        name_unused_init_scripts "$DATA has a database already"
    else
        load_variables die "${FOUNDER_VARIABLES[@]}"
        refuse_published POSTGRESQL_{PASSWORD,POSTGRES_PASSWORD}
        found=$(find_data_beside /bitnami /var/lib/postgresql "$VOLUME")
        [ -z "$found" ] || say "WARNING: an empty database is created in $DATA, although $found has one. $BESIDE_ADVICE"
        rm -rf "$DATA.new" # the draft of an earlier image
        make_data run_initdb fill_data
    fi
}

# The server admits clients at once, because a script may log in as soon as pg_isready succeeds. Only the health check waits.
start_founder() {
    : >"$CLOSED_HBA"
    remove_server_locks
    pg_ctl -D "$DATA" -s -w -t $START_WAIT_S start
}

trap 'exit 0' TERM INT # the first process of a container ignores signals without a trap
PATH=$(find /usr/lib/postgresql -maxdepth 2 -name bin | sort -V | tail -n 1):$PATH
read_command "$@"
read_variables
if [ -n "${RAFTMGR_STEP-}" ]; then
    trap - TERM INT
    run_step
    exit
fi
if [ "$KIND" = witness ]; then
    keep_witness_from_passwords
    [ ${#PARAMETERS[@]} = 0 ] || say "the arguments are ignored: a witness has no PostgreSQL"
fi
check_root
check_mounts
check_data
need_directories "$VOLUME" "$VOLUME/log" "$STATE" "$RUN"
[ -e "$ETC/raftmgr.conf" ] || need_directories "$ETC"
[ "$KIND" = witness ] || need_directories "$SOCKETS"
[ ! -e "$DATA" ] || has_joined || need_directories "$DATA"
lock_volume
undo_fs_group
[ "$KIND" = witness ] || mark_volume
has_joined || remove_draft
supervise "$@"
