# node.sh - what the entry points of both images share: variables, arguments, the volume, and the configuration.
#
# raftmgr-container (src/container) does the rest: it decides whether this node founds a cluster or joins one, and supervises
# raftmgrd. For some steps it runs the entry point again, with their name in RAFTMGR_STEP.
#
# An entry point sets VOLUME, DATA, ADOPTS, SUPERUSER and SERVER_LOG, and defines write_node_conf, prepare_data, start_founder and
# image_settings. With an empty SERVER_LOG, the server's log is not copied.
# shellcheck shell=bash disable=SC2034,SC2153,SC2154 # the entry points set and use some of the variables

# The user's variables may have the names of these scripts' own, such as PORT. Other programs get them back: see exec_as_given.
declare -A given_environment=()
for given_name in $(compgen -e); do
    [[ $given_name =~ ^(PATH|PWD|SHLVL|_|PG.*|POSTGRES.*|REPMGR_.*|RAFTMGR_.*)$ ]] || given_environment[$given_name]=${!given_name}
done

INIT_SCRIPTS=/docker-entrypoint-initdb.d
ETC=/etc/raftmgr
RUN=/run/raftmgr
SOCKETS=/var/run/postgresql
PASSFILE=$ETC/pgpass
SECRET=$ETC/secret
WITNESS_SECRET=$RUN/witness-secret
HTTP_PASSWORD=$RUN/http-password
CLOSED_HBA=$RUN/closed.pg_hba.conf # while it exists, health.sh fails
DESCRIPTION=$RUN/container.conf    # for raftmgr-container
ID_START=1000                      # as in Bitnami's image: pg-0 is node 1000
START_WAIT_S=86400                 # the replay of WAL can take hours
NODE_VARIABLES=(REPMGR_{NODE_NAME,NODE_NETWORK_NAME,NODE_TYPE,NODE_ID,NODE_ID_START_SEED,PORT_NUMBER,PRIMARY_HOST,PARTNER_NODES}
    REPMGR_{USERNAME,DATABASE,PASSWORD} RAFTMGR_{SECRET,WITNESS_SECRET,HTTP_PASSWORD,CREATE_CLUSTER,NEXT_CONF_DIR})
SETTING_VARIABLES=(REPMGR_{NODE_PRIORITY,NODE_LOCATION,FAILOVER,LOG_LEVEL,MONITORING_HISTORY,MONITOR_INTERVAL_SECS}
    REPMGR_{RECONNECT_ATTEMPTS,RECONNECT_INTERVAL} RAFTMGR_SETTINGS)
# The examples of earlier releases have these values.
PUBLISHED=(a-long-random-password a-long-random-secret-of-32-characters-or-more custompassword adminpassword secret PASSWORD)
NODE_SECRETS=(REPMGR_PASSWORD RAFTMGR_{SECRET,WITNESS_SECRET,HTTP_PASSWORD})
SECRET_LENGTH_MIN=32
BARRIER= # see src/container/way_back.c
declare -A VALUE=()
PATH=$PATH:/usr/lib/raftmgr

say() {
    echo "entrypoint: $*" >&2
}

die() {
    say "$*"
    exit 1
}

# The steps read the same variables again, and do not repeat these messages.
note() {
    [ -n "${RAFTMGR_STEP-}" ] || say "$*"
}

restore_environment() {
    for given_name in "${!given_environment[@]}"; do
        [ "${!given_name-}" = "${given_environment[$given_name]}" ] ||
            { unset "$given_name" && export "$given_name=${given_environment[$given_name]}"; }
    done
}

exec_as_given() {
    restore_environment
    exec "$@"
}

name_files() {
    STATE=$VOLUME/raftmgr
    REGISTERED=$VOLUME/registered              # exists when the first start is complete
    MEMBER=$STATE/member                       # exists when this node belongs to a cluster
    KEPT_PASSFILE=$VOLUME/raftmgr-nodes.pgpass # the password file, to which PASSFILE is a link
    DRAFT=$DATA/raftmgr.initdb                 # exists until initdb and all init scripts have succeeded
}

has_joined() {
    [ -e "$REGISTERED" ] || [ -e "$MEMBER" ]
}

is_known_by_key() {
    [ -e "$REGISTERED" ] && [ -e "$STATE/keyring" ]
}

has_data() {
    [ -e "$DATA/PG_VERSION" ] && [ ! -e "$DRAFT" ]
}

# Ends a first start. A node that has run before keeps running.
refuse_if_new() {
    has_joined || die "$*"
    note "WARNING: $*"
}

# -- variables and arguments ------------------------------------------------------------------------------------------

# load_variables ON_FAILURE NAME...: sets VALUE[NAME] to the content of the file NAME_FILE, or to $NAME. This happens before
# anything uses them, because a command substitution among a command's arguments would hide a failure. Newlines at the end do not
# count, because a Secret of Kubernetes that was made from a file has one.
load_variables() {
    local on_failure=$1 name file value
    shift
    for name in "$@"; do
        file=${name}_FILE
        value=$(printf '%s' "${!name-}")
        if [ -n "${!file-}" ]; then
            [ -z "$value" ] || note "$name is ignored, because $file is set"
            if ! value=$(cat -- "${!file}"); then
                "$on_failure" "cannot read $file: user $(id -u) must be able to read the file ${!file}"
            elif [ -z "$value" ] && [[ $name == *PASSWORD || $name == *SECRET ]]; then
                note "WARNING: $file is ignored, because the file ${!file} is empty"
            fi
        fi
        VALUE[$name]=$value
    done
}

# Kubernetes adds variables for each Service, whose names may begin like ours.
name_ignored_variables() {
    local name
    for name in $(compgen -e); do
        [[ $name =~ ^(POSTGRES|POSTGRESQL|REPMGR|RAFTMGR|BITNAMI)_|^ALLOW_EMPTY_PASSWORD$ ]] || continue
        [[ ! $name =~ _PORT$|_PORT_[0-9]+_|_SERVICE_(HOST|PORT) || ${!name} =~ ^[0-9]+$ && $name != *_PORT_* ]] || continue
        [[ " ${!VALUE[*]} $* RAFTMGR_CONTAINER " == *" ${name%_FILE} "* || -v VALUE[$name] ]] ||
            grep -Rqsw -e "${name%_FILE}" -e "$name" "$INIT_SCRIPTS" || note "the variable $name is ignored: this container has no use for it"
    done
}

secret_variables() {
    compgen -e | grep -E '^(POSTGRES|POSTGRESQL|REPMGR|RAFTMGR)_(.*_)?(PASSWORD|SECRET)$' || true
}

is_published() {
    local value
    for value in "${PUBLISHED[@]}"; do
        [ "${VALUE[$1]-${!1-}}" != "$value" ] || return 0
    done
    return 1
}

# refuse_published NAME...: only the creation of a cluster is refused. A node that has lost its volume must be able to join one.
refuse_published() {
    local name
    for name in "$@"; do
        ! is_published "$name" ||
            die "$name has a value from a published example, which everybody knows. Make your own: openssl rand -hex 32"
    done
}

warn_of_published() {
    local name
    for name in "${NODE_SECRETS[@]}" POSTGRES_PASSWORD POSTGRESQL_{PASSWORD,POSTGRES_PASSWORD}; do
        ! is_published "$name" || say "WARNING: $name has a value from a published example, which everybody knows." \
            "See \"Replace a published secret\" in the manual"
    done
}

# A witness that has joined is known by its key. For its admission, the cluster's secret or the nodes' password can take the place
# of its own secret. But with those, an intruder there could join as a node with data.
keep_witness_from_passwords() {
    local name
    if [ -z "${VALUE[RAFTMGR_WITNESS_SECRET]}$CLUSTER_SECRET$ROLE_PASSWORD" ] && ! is_known_by_key; then
        die "set RAFTMGR_WITNESS_SECRET or RAFTMGR_WITNESS_SECRET_FILE, to the same value on all nodes"
    fi
    [ -z "$CLUSTER_SECRET" ] || say "WARNING: with RAFTMGR_SECRET, an intruder in this container could join as a node with data." \
        "Remove it here, and give all nodes RAFTMGR_WITNESS_SECRET"
    for name in $(compgen -e); do
        [[ $name =~ ^(REPMGR|POSTGRES|POSTGRESQL)_[A-Z_]*PASSWORD(_FILE)?$ && -n ${!name} ]] || continue
        say "a witness needs no password of the database: remove $name here, once 'rmctl status --verbose' shows 'Keys: active'"
        unset "$name"
    done
}

# Sets PARTNERS to "host:port" for each node, once.
read_partners() {
    local entry
    PARTNERS=()
    for entry in ${VALUE[REPMGR_PARTNER_NODES]//[,;]/ }; do
        entry=${entry#*://}
        [[ $entry == *:* ]] || entry+=:$PORT
        [[ " ${PARTNERS[*]}" == *" ${entry%%:*}:"* ]] || PARTNERS+=("$entry")
    done
}

check_witness_secret() {
    local secret=${VALUE[RAFTMGR_WITNESS_SECRET]}
    [ -n "$secret" ] || return 0
    [ ${#secret} -ge $SECRET_LENGTH_MIN ] || die "RAFTMGR_WITNESS_SECRET must have at least $SECRET_LENGTH_MIN characters"
    [[ $secret != "$CLUSTER_SECRET" && $secret != "$ROLE_PASSWORD" ]] ||
        die "RAFTMGR_WITNESS_SECRET must differ from RAFTMGR_SECRET and REPMGR_PASSWORD, which a witness must not know"
}

# read_node DEFAULT_PORT
read_node() {
    local number
    NAME=${VALUE[REPMGR_NODE_NAME]:-$(uname -n)}
    HOST=${VALUE[REPMGR_NODE_NETWORK_NAME]:-$NAME}
    KIND=${VALUE[REPMGR_NODE_TYPE]:-data}
    PORT=${VALUE[REPMGR_PORT_NUMBER]:-$1}
    PRIMARY=${VALUE[REPMGR_PRIMARY_HOST]}
    ROLE=${VALUE[REPMGR_USERNAME]:-repmgr}
    ROLE_DATABASE=${VALUE[REPMGR_DATABASE]:-repmgr}
    ROLE_PASSWORD=${VALUE[REPMGR_PASSWORD]}
    CLUSTER_SECRET=${VALUE[RAFTMGR_SECRET]}
    CREATES=${VALUE[RAFTMGR_CREATE_CLUSTER]:-yes}
    ID=${VALUE[REPMGR_NODE_ID]}
    read_partners
    if [ "$ADOPTS" = yes ]; then
        [[ " ${PARTNERS[*]}" == *" $HOST:"* ]] ||
            die "REPMGR_PARTNER_NODES must list all nodes, and lacks this one: $HOST. Set it, and give each node a hostname"
        PRIMARY=${PRIMARY:-${PARTNERS[0]%%:*}}
    fi
    [ "$KIND" = witness ] || [ -n "$ROLE_PASSWORD" ] ||
        die "set REPMGR_PASSWORD or REPMGR_PASSWORD_FILE, to the same value on all nodes with data"
    [ -n "$PRIMARY" ] || die "set REPMGR_PRIMARY_HOST to the node that founds the cluster"
    [ "$CREATES" = yes ] || [ "$CREATES" = no ] || die "RAFTMGR_CREATE_CLUSTER must be yes or no, not '$CREATES'"
    check_witness_secret
    if [ -z "$ID" ]; then
        number=${NAME##*[!0-9]}
        [ -n "$number" ] || die "set REPMGR_NODE_ID, or end REPMGR_NODE_NAME in a number, as in pg-0"
        ID=$((10#$number + ${VALUE[REPMGR_NODE_ID_START_SEED]:-$ID_START}))
    fi
}

is_first() {
    [ "$KIND" = data ] && [ "$HOST" = "$PRIMARY" ]
}

# Succeeds if these arguments of postgres ask for something else than a server, such as its version.
starts_no_server() {
    local argument
    for argument in "$@"; do
        case $argument in
        '-?' | --help | -V | --version | --describe-config | --single | --boot | --check | -C*) return 0 ;;
        esac
    done
    return 1
}

# read_arguments ON_UNKNOWN ARGUMENT...: sets PARAMETERS to "name=value" for each of these arguments of postgres.
read_arguments() {
    local on_unknown=$1 option value name
    local -A short=([-B]=shared_buffers [-D]=data_directory [-h]=listen_addresses [-k]=unix_socket_directories
        [-N]=max_connections [-p]=port [-S]=work_mem)
    local -A flags=([-e]=datestyle=euro [-F]=fsync=off [-i]='listen_addresses=*' [-l]=ssl=on)
    shift
    PARAMETERS=()
    while [ $# -gt 0 ]; do
        option=$1 value=
        shift
        case $option in
        --*=*) value=${option#--} ;;
        -[eFil]) value=${flags[$option]} ;;
        -[cBDhkNpS]*)
            value=${option:2}
            if [ -z "$value" ] && [ $# -gt 0 ]; then
                value=$1
                shift
            fi
            [ "${option:0:2}" = -c ] || value=${short[${option:0:2}]}=$value
            ;;
        esac
        name=${value%%=*}
        name=${name//-/_}
        if [[ $value == *=* && $name =~ ^[A-Za-z_][A-Za-z0-9_.]*$ ]]; then
            PARAMETERS+=("${name,,}=${value#*=}")
        else
            "$on_unknown" "the argument '$option${value:+ $value}' cannot be used: write each setting as -c NAME=VALUE"
        fi
    done
}

# Prints the last value that the arguments give this parameter.
parameter() {
    local entry value=
    for entry in "${PARAMETERS[@]}"; do
        [ "${entry%%=*}" != "$1" ] || value=${entry#*=}
    done
    printf '%s' "$value"
}

# parameter_lines NAME...: prints the arguments as lines of postgresql.conf, except for these parameters.
parameter_lines() {
    local entry
    for entry in "${PARAMETERS[@]}"; do
        case ${entry,,} in
        synchronous_standby_names=* | primary_conninfo=* | primary_slot_name=* | recovery_min_apply_delay=* | hot_standby=* | \
            wal_log_hints=* | restart_after_crash=* | recovery_target*)
            note "the argument $entry is ignored: raftmgr sets this parameter itself"
            continue
            ;;
        synchronous_commit=off | synchronous_commit=local)
            note "the argument $entry is ignored while commits wait for a standby: see the setting durability"
            ;;
        esac
        [[ " $* " == *" ${entry%%=*} "* ]] || line "${entry%%=*}" "${entry#*=}"
    done
}

# -- the volume -------------------------------------------------------------------------------------------------------

# mount_of PATH: sets MOUNT_POINT, and MOUNT_LOSS to the reason why that mount ends with the container, if it does.
mount_of() {
    local path type root
    path=$(realpath -m -- "$1")
    while [ ! -e "$path" ]; do
        path=$(dirname "$path")
    done
    MOUNT_LOSS=
    read -r type root MOUNT_POINT < <(findmnt -nr -o FSTYPE,FSROOT,TARGET -T "$path" | tail -n 1) || MOUNT_POINT=/
    printf -v MOUNT_POINT '%b' "$MOUNT_POINT"
    if [ "$MOUNT_POINT" = / ]; then
        MOUNT_LOSS="is in no volume"
    elif [ "$type" = tmpfs ] || [ "$type" = ramfs ]; then
        MOUNT_LOSS="is only in memory"
    elif [[ $root =~ /[0-9a-f]{64}/_data$ ]]; then
        MOUNT_LOSS="is in an anonymous volume"
    fi
}

# Prints the data directories of PostgreSQL in these directories and below them.
find_databases() {
    local control
    find "$@" -maxdepth 5 -name base -prune -o -path '*/global/pg_control' -print 2>/dev/null | while read -r control; do
        echo "${control%/global/pg_control}"
    done | sort -u || true
}

# find_data_beside DIRECTORY...: prints another database if this node has none. An empty cluster would hide that the user's data is
# in another place than expected.
find_data_beside() {
    if has_joined || has_data || [ -e "$STATE/unfinished" ]; then
        return 0
    fi
    find_databases "$@" | grep -vxF -e "$DATA" -e "$DATA.new" -e "$DRAFT" | head -n 1 || true
}

refuse_beside_data() {
    local found
    found=$(find_data_beside "$@")
    [ -z "$found" ] || die "$DATA has no database, but $found has one. No empty database is created beside it. $BESIDE_ADVICE"
}

need_directories() {
    local directory
    for directory in "$@"; do
        if ! mkdir -p "$directory" 2>/dev/null || [ ! -w "$directory" ]; then
            mount_of "$directory"
            [[ $MOUNT_POINT != / || ,$(findmnt -nr -o OPTIONS / | tail -n 1), != *,ro,* ]] ||
                die "$directory is read-only. With 'read_only: true', mount a tmpfs with mode=1777 at $ETC, $RUN and $SOCKETS"
            die "user $(id -u) cannot write to $directory. $RIGHTS_ADVICE"
        fi
    done
}

# await_lock DESCRIPTOR PATH: waits until no other container uses the volume. After a forced deletion, Kubernetes starts the new
# pod while the old one still runs, and PostgreSQL's own lock file cannot detect a server in another container.
await_lock() {
    flock -n "$1" && return
    say "waiting for another container to release $2"
    flock "$1" & # in the background, so that a signal ends the wait
    wait $! || die "cannot lock $2"
}

lock_volume() {
    { exec 9>>"$VOLUME/container.lock"; } || die "user $(id -u) cannot write to $VOLUME/container.lock. $RIGHTS_ADVICE"
    await_lock 9 "$VOLUME"
}

# restrict_group PATH MODE: applies MODE to PATH and its contents if the group may write to PATH. PATH itself comes last, so an
# interrupted run is repeated at the next start.
restrict_group() {
    [ -e "$1" ] && [ -n "$(find -H "$1" -maxdepth 0 -perm -g+w)" ] || return 0
    find -H "$1" -xdev -depth ! -type l -user "$(id -u)" -perm /g+rwx -exec chmod "$2" {} + ||
        say "cannot correct all permissions in $1"
}

# replace_file PATH COMMAND...: gives the file the command's output, atomically and durably.
replace_file() {
    "${@:2}" >"$1.new"
    chmod --reference="$1" "$1.new"
    sync "$1.new"
    mv "$1.new" "$1"
    sync "$(dirname "$1")"
}

# -- configuration ----------------------------------------------------------------------------------------------------

# line NAME VALUE: a line of a configuration file.
line() {
    local value=${2//\\/\\\\}
    value=${value//$'\n'/\\n}
    printf "%s = '%s'\n" "$1" "${value//\'/\'\'}"
}

# The same, unless the value is empty.
setting() {
    [ -z "$2" ] || line "$1" "$2"
}

# settings PREFIX NAME...: a line for each setting whose variable is set: max_connections for POSTGRESQL_MAX_CONNECTIONS.
settings() {
    local name
    for name in "${@:2}"; do
        setting "$name" "${VALUE[$1${name^^}]}"
    done
}

# Prints the value that RAFTMGR_SETTINGS gives this setting, in a line. Prints nothing if it gives none.
own_setting() {
    sed -n -E "s/^\s*$1[[:space:]=]+'?([^'#[:space:]]*).*/\1 /p" <<<"${VALUE[RAFTMGR_SETTINGS]}" | tail -n 1
}

# default NAME VALUE: a line, unless RAFTMGR_SETTINGS has one.
default() {
    [ -n "$(own_setting "$1")" ] || setting "$1" "$2"
}

# read_rules TASK FILE: see src/container/client_rules.c.
read_rules() {
    raftmgr-container "$1" <(line hba "$2") "$SELF"
}

# raftmgrd has turned TLS on, with a certificate of its own.
has_raftmgr_tls() {
    grep -qs '^ssl = ' "$STATE/raftmgr.tls.conf"
}

# rule_kind FILE: the nodes' own rule comes first, and so must not admit without TLS where the user's rules demand it.
rule_kind() {
    read_rules print-rule-kind "$1" 2>/dev/null || echo host
}

random_text() {
    od -An -N32 -tx1 /dev/urandom | tr -d ' \n'
}

# write_private PATH TEXT
write_private() {
    (umask 077 && printf '%s\n' "$2" >"$1")
}

# Without a secret of its own, the cluster uses one that is made from the password of its role. A witness that has neither, or is
# known by its key, gets one that admits nobody.
write_secrets() {
    local source secret
    source=${ROLE_PASSWORD:-$(random_text)}
    secret=${CLUSTER_SECRET:-$(printf 'raftmgr %s' "$source" | sha256sum | cut -d ' ' -f 1)}
    [ "$KIND" != witness ] || ! is_known_by_key || secret=$(random_text)
    write_private "$SECRET" "$secret"
    [ -z "${VALUE[RAFTMGR_WITNESS_SECRET]}" ] || write_private "$WITNESS_SECRET" "${VALUE[RAFTMGR_WITNESS_SECRET]}"
    write_private "$HTTP_PASSWORD" "${VALUE[RAFTMGR_HTTP_PASSWORD]:-$(random_text)}"
}

# The link gives the file a path in /etc/raftmgr, where raftmgrd regards all of its lines as the cluster's own. If the file and
# the variable differ, raftmgr-container chooses between them.
write_passfile() {
    local password=${ROLE_PASSWORD//\\/\\\\}
    (umask 077 && printf '*:*:*:%s:%s\n' "$ROLE" "${password//:/\\:}" >"$RUN/variable.pgpass")
    if ! ln -sf "$KEPT_PASSFILE" "$PASSFILE" 2>/dev/null; then # a mounted file cannot be replaced
        say "$PASSFILE cannot become a link into the volume, so REPMGR_PASSWORD overwrites it at each start"
        cat "$RUN/variable.pgpass" >"$PASSFILE"
        return
    fi
    [ -s "$KEPT_PASSFILE" ] || { cp "$RUN/variable.pgpass" "$KEPT_PASSFILE" && sync "$KEPT_PASSFILE"; }
    chmod 600 "$KEPT_PASSFILE"
}

# raftmgr_conf joins|founds|founded. An upgrade of the image changes nothing for the server of an older volume.
raftmgr_conf() {
    local partner join=
    setting node_id "$ID"
    setting node_name "$NAME"
    setting node_kind "$KIND"
    setting peer_advertise "$HOST"
    setting state_directory "$STATE"
    setting secret_file "$SECRET"
    default http_password_file "$HTTP_PASSWORD"
    default proxy_introduction on
    if [ "$KIND" = data ]; then
        setting conninfo "host=$HOST port=$PORT user=$ROLE dbname=$ROLE_DATABASE connect_timeout=2"
        setting passfile "$PASSFILE"
        setting data_directory "$DATA"
        default rejoin clone
    fi
    setting priority "${VALUE[REPMGR_NODE_PRIORITY]}"
    setting location "${VALUE[REPMGR_NODE_LOCATION]}"
    settings REPMGR_ failover log_level monitoring_history monitor_interval_secs reconnect_attempts reconnect_interval
    for partner in "${PARTNERS[@]}"; do
        [ "$1" != joins ] || [ "${partner%%:*}" = "$HOST" ] || join+="${partner%%:*} "
    done
    setting join "$join"
    image_settings
    printf '%s\n' "${VALUE[RAFTMGR_SETTINGS]}"
}

# While it founds the cluster, a node has no HTTP port, and tells no proxy of itself. So none sends clients to a server that is
# about to restart.
write_raftmgr_conf() {
    local text
    text=$(raftmgr_conf "$1")
    [ "$1" != founds ] || text=$(grep -vE '^[[:space:]]*(http_listen|proxy_introduction)[[:space:]=]' <<<"$text")
    printf '%s\n' "$text" >"$ETC/raftmgr.conf"
    raftmgrd -f "$ETC/raftmgr.conf" --check-config || die "the variables make no valid raftmgr.conf"
}

write_description() {
    local partner log name
    log=$(own_setting server_log_file)
    log=${log% }
    {
        line id "$ID"
        line self "$HOST:$PORT"
        for partner in "${PARTNERS[@]}"; do
            [ "${partner%%:*}" = "$HOST" ] || line other "$partner"
        done
        [ "$KIND" != witness ] || line witness yes
        ! is_first || line first yes
        line creates "$CREATES"
        line adopts "$ADOPTS"
        line role "$ROLE"
        line database "$ROLE_DATABASE"
        line superuser "$SUPERUSER"
        line volume "$VOLUME"
        line data "$DATA"
        line state "$STATE"
        line runtime "$RUN"
        line config "$ETC/raftmgr.conf"
        line passfile "$PASSFILE"
        [ "$KIND" = witness ] || [ ! -L "$PASSFILE" ] || line kept_passfile "$KEPT_PASSFILE"
        line variable_passfile "$RUN/variable.pgpass"
        line secret "$SECRET"
        [ -z "${VALUE[RAFTMGR_WITNESS_SECRET]}" ] || line witness_secret "$WITNESS_SECRET"
        for name in $(secret_variables); do
            line secret_variable "$name"
        done
        line barrier "$BARRIER"
        line next_conf "${VALUE[RAFTMGR_NEXT_CONF_DIR]}"
        [ -z "$SERVER_LOG" ] || line server_log "${log:-$SERVER_LOG}"
    } >"$DESCRIPTION"
}

# -- the founder's server ---------------------------------------------------------------------------------------------

literal() {
    printf "'%s'" "${1//\'/\'\'}"
}

identifier() {
    printf '"%s"' "${1//\"/\"\"}"
}

# A killed container leaves these files, and their process ids may belong to other processes of the next one. The caller holds the
# lock of the volume.
remove_server_locks() {
    rm -f "$DATA/postmaster.pid" "$SOCKETS/.s.PGSQL.$PORT.lock" "$RUN/.s.PGSQL.$PORT.lock"
}

# start_server ARGUMENT...: starts a server whose socket only this user can open. It inherits the container's output, and writes an
# error in its configuration there. pg_ctl passes the arguments through a shell.
start_server() {
    local argument options=
    for argument in -c "unix_socket_directories=$SOCKETS" "$@" -c unix_socket_permissions=0700 -c container.founding=on; do
        options+=" '${argument//\'/\'\\\'\'}'"
    done
    remove_server_locks
    pg_ctl -D "$DATA" -s -w -t $START_WAIT_S -o "$options" start
}

# The same, for a server that admits only this user at its socket, and the nodes' role.
start_closed_server() {
    printf 'local all all trust\nhost all,replication %s all scram-sha-256\n' "$(identifier "$ROLE")" >"$CLOSED_HBA"
    start_server "$@" -c "hba_file=$CLOSED_HBA"
}

stop_server() {
    pg_ctl -D "$DATA" -s -w -t $START_WAIT_S -m "${1:-fast}" stop
}

# The cluster takes over a running server.
run_step() {
    case $RAFTMGR_STEP in
    found)
        unset RAFTMGR_STEP
        [ -e "$MEMBER" ] || refuse_published "${NODE_SECRETS[@]}"
        write_raftmgr_conf founds
        prepare_data
        RAFTMGR_STEP=found write_node_conf
        # shellcheck disable=SC2046 # a list of names
        unset $(secret_variables)
        start_founder
        ;;
    founded)
        write_raftmgr_conf founded
        rm -f "$CLOSED_HBA"
        ;;
    cloned) write_node_conf ;;
    *) die "RAFTMGR_STEP is only for the image's own use" ;;
    esac
}

# supervise ARGUMENT...: writes the configuration, and becomes raftmgr-container.
supervise() {
    restrict_group "$STATE" g-rwx
    chmod 700 "$STATE"
    rm -f "$CLOSED_HBA" # a restarted container still has it
    warn_of_published
    write_secrets
    [ "$KIND" != data ] || write_passfile
    [ "$KIND" != data ] || write_node_conf
    write_raftmgr_conf joins
    write_description
    exec_as_given raftmgr-container supervise "$DESCRIPTION" "$SELF" "$@"
}
