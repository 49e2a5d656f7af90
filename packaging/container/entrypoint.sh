#!/bin/sh
# entrypoint.sh - runs one node of a cluster in a container. docs/reference/container.md has its variables.
#
# The variables are those of Bitnami's image for repmgr. The first start makes the data: the node that REPMGR_PRIMARY_HOST names
# founds the cluster when all nodes are new, and the others join it. Later starts only run raftmgrd, which knows the rest.
set -eu

VOLUME=${POSTGRESQL_VOLUME_DIR:-/bitnami/postgresql}
DATA=${POSTGRESQL_DATA_DIR:-$VOLUME/data}
STATE=$VOLUME/raftmgr
REGISTERED=$VOLUME/registered # exists when the first start is complete
FOUNDS=$VOLUME/founds         # exists on the node that founds the cluster; an operator may make it
FENCED=$VOLUME/fenced         # exists in a volume whose server gets the fence module
MEMBER=$STATE/member          # exists when this node belongs to a cluster
MANAGED=$DATA/raftmgr.postgresql.conf # exists when raftmgrd has taken the server over, and in restored data
KEPT_PASSFILE=$VOLUME/raftmgr-nodes.pgpass # the password file, to which PASSFILE is a link
PASSWORD_CHANGES=$STATE/password # exists once "rmctl role password" has been used in this cluster
INIT_SCRIPTS=/docker-entrypoint-initdb.d
ETC=/etc/raftmgr
PASSFILE=$ETC/pgpass
SECRET=$ETC/secret
HBA_RULES=$ETC/entrypoint-hba-rules.conf
HBA_DEFAULT='host all,replication all all scram-sha-256'
SOCKETS=/var/run/postgresql
RUN=/run/raftmgr
REFUSAL=$RUN/refused # exists when a refused login has been reported
ASK_ERROR=$RUN/ask.error
PEER_PORT=7654
PAUSE_S=1
CORRECTION_PAUSE_S=5
TURN_CHECKS=6 # how many such pauses a node waits for each node that should stop before it
ID_START=1000 # as in Bitnami's image: pg-0 is node 1000

say() {
    echo "entrypoint: $*" >&2
}

die() {
    say "$*"
    exit 1
}

# -- variables --------------------------------------------------------------------------------------------------------

# read_variable NAME DEFAULT: the content of the file NAME_FILE, or $NAME.
read_variable() {
    eval "file=\${$1_FILE:-} value=\${$1:-}"
    # shellcheck disable=SC2154 # set by eval
    if [ -n "$file" ]; then
        value=$(cat "$file") || die "cannot read $1_FILE"
    fi
    printf '%s' "${value:-$2}"
}

# A witness that has joined is known by its key. Only for its admission, a password can take the place of the secret.
keep_witness_from_passwords() {
    if [ -z "$CLUSTER_SECRET$ROLE_PASSWORD" ] && ! { [ -e "$REGISTERED" ] && [ -e "$STATE/keyring" ]; }; then
        die "set RAFTMGR_SECRET or RAFTMGR_SECRET_FILE, to the same value on all nodes"
    fi
    for variable in $(env | sed -n -E 's/^((REPMGR|POSTGRESQL)_[A-Z_]*PASSWORD(_FILE)?)=.*/\1/p'); do
        say "a witness needs no password of the database: remove $variable here," \
            "once 'rmctl status --verbose' shows 'Keys: active'"
        unset "$variable"
    done
}

read_variables() {
    NAME=$(read_variable REPMGR_NODE_NAME "$(uname -n)")
    HOST=$(read_variable REPMGR_NODE_NETWORK_NAME "$NAME")
    KIND=$(read_variable REPMGR_NODE_TYPE data)
    PORT=$(read_variable REPMGR_PORT_NUMBER "$(read_variable POSTGRESQL_PORT_NUMBER 5432)")
    PRIMARY=$(read_variable REPMGR_PRIMARY_HOST '')
    PARTNERS=$(read_variable REPMGR_PARTNER_NODES '' | tr ',;' '  ')
    ROLE=$(read_variable REPMGR_USERNAME repmgr)
    ROLE_DATABASE=$(read_variable REPMGR_DATABASE repmgr)
    ROLE_PASSWORD=$(read_variable REPMGR_PASSWORD '')
    CLUSTER_SECRET=$(read_variable RAFTMGR_SECRET '')
    if [ "$KIND" != witness ]; then
        [ -n "$ROLE_PASSWORD" ] || die "set REPMGR_PASSWORD or REPMGR_PASSWORD_FILE, to the same value on all nodes with data"
    else
        keep_witness_from_passwords
    fi
    [ -n "$PRIMARY" ] || die "set REPMGR_PRIMARY_HOST to the node that founds the cluster"
    CREATES=$(read_variable RAFTMGR_CREATE_CLUSTER yes)
    [ "$CREATES" = yes ] || [ "$CREATES" = no ] || die "RAFTMGR_CREATE_CLUSTER must be yes or no, not '$CREATES'"
    NEXT_CONF=$(read_variable RAFTMGR_NEXT_CONF_DIR '')
    ID=$(read_variable REPMGR_NODE_ID '')
    if [ -z "$ID" ]; then
        number=${NAME##*[!0-9]}
        [ -n "$number" ] || die "set REPMGR_NODE_ID, or end REPMGR_NODE_NAME in a number, as in pg-0"
        number=$(echo "$number" | sed 's/^0*//') # a number with a zero in front counts as octal
        ID=$((${number:-0} + $(read_variable REPMGR_NODE_ID_START_SEED $ID_START)))
    fi
}

# The partners without this node: "host:port", or only "host".
others() {
    for partner in $PARTNERS; do
        partner=${partner#*://}
        [ "${partner%%:*}" = "$HOST" ] || echo "$partner"
    done
}

# -- the volume -------------------------------------------------------------------------------------------------------

# Waits until no other container uses the volume. After a forced deletion, Kubernetes starts the new pod while the old one still
# runs, and PostgreSQL's own lock file cannot detect a server in another container.
lock_volume() {
    exec 9>>"$VOLUME/container.lock"
    flock -n 9 && return
    say "waiting for another container to release $VOLUME"
    flock 9 & # in the background, so that a signal ends the wait
    wait $! || die "cannot lock $VOLUME/container.lock"
}

# Runs a function in the background, without the lock of the volume. With "FUNCTION 9>&-", dash would keep a copy of the descriptor.
in_background() {
    (exec 9>&- && "$@") &
}

# restrict_group PATH MODE: applies MODE to PATH and its contents if the group may write to PATH. PATH itself comes last, so an
# interrupted run is repeated at the next start.
restrict_group() {
    [ -e "$1" ] && [ -n "$(find -H "$1" -maxdepth 0 -perm -g+w)" ] || return 0
    find -H "$1" -xdev -depth ! -type l -user "$(id -u)" -perm /g+rwx -exec chmod "$2" {} + ||
        say "cannot correct all permissions in $1"
}

# Kubernetes' fsGroup lets the group read and write every file of a volume. PostgreSQL refuses such a data directory, and both
# it and raftmgrd refuse such a private key. A major upgrade or a restore adds further data directories beside the first.
undo_fs_group() {
    case " $(read_variable POSTGRESQL_INITDB_ARGS '') " in
    *" -g "* | *" --allow-group-access "*) data_mode=g-w ;;
    *) data_mode=g-rwx ;;
    esac
    restrict_group "$(read_variable POSTGRESQL_TLS_KEY_FILE '')" g-rwx
    read_variable RAFTMGR_SETTINGS '' |
        sed -n -E "s/^\s*(\w+_key_file|http_password_file|secret_file|passfile)[ =]+'?([^' ]+).*/\2\n/p" |
        while read -r private; do restrict_group "$private" g-rwx; done
    restrict_group "$STATE" g-rwx
    restrict_group "$DATA" $data_mode
    for directory in "$(dirname "$DATA")"/*; do
        [ ! -e "$directory/PG_VERSION" ] || restrict_group "$directory" $data_mode
    done
}

# -- configuration ----------------------------------------------------------------------------------------------------

# setting NAME VALUE: a line of a configuration file, unless the value is empty.
setting() {
    [ -z "$2" ] || printf "%s = '%s'\n" "$1" "$(printf '%s' "$2" | sed "s/[\\\\']/&&/g")"
}

# settings PREFIX NAME...: a line for each setting whose variable is set: max_connections for POSTGRESQL_MAX_CONNECTIONS.
settings() {
    prefix=$1
    shift
    for name in "$@"; do
        setting "$name" "$(read_variable "$prefix$(echo "$name" | tr '[:lower:]' '[:upper:]')" '')"
    done
}

# Without a secret of its own, the cluster uses one that is made from the password of its role. A witness that has neither gets
# one that admits nobody.
write_secrets() {
    source=${ROLE_PASSWORD:-$(od -An -N32 -tx1 /dev/urandom)}
    secret=${CLUSTER_SECRET:-$(printf 'raftmgr %s' "$source" | sha256sum | cut -d ' ' -f 1)}
    (umask 077 && printf '%s\n' "$secret" >"$SECRET")
}

passfile_line() {
    printf '*:*:*:%s:%s\n' "$ROLE" "$(printf '%s' "$ROLE_PASSWORD" | sed 's/[\\:]/\\&/g')"
}

# Prints which password the primary accepts: "file", or "variable" if it refuses the file's. Fails if no primary accepts either.
# A standby's answer does not count, because it may not have replayed the last change of the password.
accepted_password() {
    for server in $(others) "$HOST"; do
        if in_recovery=$(ask "$server" 'SELECT pg_is_in_recovery()'); then
            [ "$in_recovery" != f ] || { echo file && return; }
        elif grep -q 'password retrieved from file' "$ASK_ERROR"; then # libpq's words, because the server's may be translated
            in_recovery=$(export PGPASSWORD="$ROLE_PASSWORD" && ask "$server" 'SELECT pg_is_in_recovery()') || continue
            [ "$in_recovery" != f ] || { echo variable && return; }
        fi
    done
    return 1
}

store_password() {
    (umask 077 && passfile_line >"$KEPT_PASSFILE" && chmod 600 "$KEPT_PASSFILE" && sync "$KEPT_PASSFILE")
}

# use_password file|variable
use_password() {
    if [ "$1" = variable ]; then
        say "REPMGR_PASSWORD replaces the password in this volume"
        store_password
    else
        say "keeping the password in this volume. REPMGR_PASSWORD differs from it, so a container with a new volume could not join"
    fi
}

# Repeats the comparison until a primary decides it, because no server is up yet when all containers start together.
await_password() {
    ASK_ERROR=$RUN/password.error
    say "REPMGR_PASSWORD differs from the password in this volume, which is used until a primary accepts one of them"
    until accepted=$(accepted_password); do
        sleep $CORRECTION_PAUSE_S
    done
    use_password "$accepted"
}

passfile_has_variable() {
    passfile_line | grep -qxFf - "$KEPT_PASSFILE"
}

# Changes to the variable's password once the primary demands it, because an operator may restart the containers first and run
# ALTER ROLE afterwards. After "rmctl role password", a variable that differs is expected to be outdated.
await_altered_role() {
    ASK_ERROR=$RUN/password.error
    until [ -e "$PASSWORD_CHANGES" ] || passfile_has_variable; do
        [ "$(accepted_password)" != variable ] || use_password variable
        sleep $CORRECTION_PAUSE_S
    done
}

# The link gives the file a path in /etc/raftmgr, where raftmgrd regards all of its lines as the cluster's own. Either the file or
# the variable may be outdated, so the primary decides between them. Without one, the variable is right unless the cluster uses
# "rmctl role password".
write_passfile() {
    rm -f "$REFUSAL"
    if ! ln -sf "$KEPT_PASSFILE" "$PASSFILE" 2>/dev/null; then # a mounted file cannot be replaced
        say "$PASSFILE cannot become a link into the volume, so REPMGR_PASSWORD overwrites it at each start"
        (umask 077 && passfile_line >"$PASSFILE")
    elif [ ! -s "$KEPT_PASSFILE" ]; then
        store_password
    else
        chmod 600 "$KEPT_PASSFILE"
        ! passfile_has_variable || return 0
        if accepted=$(accepted_password); then
            use_password "$accepted"
            in_background await_altered_role
        elif [ -e "$PASSWORD_CHANGES" ]; then
            in_background await_password
        else
            use_password variable
        fi
    fi
}

# Writes RAFTMGR_HBA_RULES to a file, and includes that in pg_hba.conf above the rule that admits everybody. The file is outside
# of the volume, so its rules end with the container. The nodes' own rule comes first, so that no other can lock them out.
write_hba_rules() {
    rules=$(read_variable RAFTMGR_HBA_RULES '')
    : >"$HBA_RULES"
    [ -n "$rules" ] || return 0
    printf 'host all,replication %s all scram-sha-256\n%s\n' "$(identifier "$ROLE")" "$rules" >"$HBA_RULES"
    include="include_if_exists $HBA_RULES"
    hba=$DATA/pg_hba.conf
    [ -e "$hba" ] && ! grep -qxF "$include" "$hba" || return 0
    awk -v line="$include" -v last="$HBA_DEFAULT" '$0 == last && !done++ { print line } 1; END { if (!done) print line }' \
        "$hba" >"$hba.new"
    chmod --reference="$hba" "$hba.new"
    sync "$hba.new"
    mv "$hba.new" "$hba"
}

# An upgrade of the image changes nothing for the server of an older volume.
wants_module() {
    [ -e "$FENCED" ] && ! read_variable RAFTMGR_SETTINGS '' | grep -q '^[[:space:]]*fence_module[[:space:]=]'
}

write_raftmgr_conf() {
    {
        setting node_id "$ID"
        setting node_name "$NAME"
        setting node_kind "$KIND"
        setting peer_advertise "$HOST"
        setting state_directory "$STATE"
        setting secret_file "$SECRET"
        if [ "$KIND" = data ]; then
            setting conninfo "host=$HOST port=$PORT user=$ROLE dbname=$ROLE_DATABASE connect_timeout=2"
            setting passfile "$PASSFILE"
            setting data_directory "$DATA"
            setting rejoin clone
            ! wants_module || setting fence_module on
        fi
        setting priority "$(read_variable REPMGR_NODE_PRIORITY '')"
        setting location "$(read_variable REPMGR_NODE_LOCATION '')"
        settings REPMGR_ failover log_level monitoring_history monitor_interval_secs reconnect_attempts reconnect_interval
        [ "$1" = founds ] || setting join "$(others | sed 's/:.*//' | tr '\n' ' ')"
        read_variable RAFTMGR_SETTINGS ''
        echo
    } >"$ETC/raftmgr.conf"
    raftmgrd -f "$ETC/raftmgr.conf" --check-config || die "the variables make no valid raftmgr.conf"
}

# The settings of this container. postgresql.conf, which a standby copies from the primary, includes them.
write_node_conf() {
    mkdir -p "$VOLUME/conf/conf.d"
    {
        setting listen_addresses '*'
        setting port "$PORT"
        setting unix_socket_directories "$SOCKETS"
        setting log_directory "$VOLUME/log"
        settings POSTGRESQL_ max_connections shared_preload_libraries timezone log_timezone log_line_prefix \
            log_connections log_disconnections statement_timeout
        if [ "$(read_variable POSTGRESQL_ENABLE_TLS no)" = yes ]; then
            setting ssl on
            setting ssl_cert_file "$(read_variable POSTGRESQL_TLS_CERT_FILE '')"
            setting ssl_key_file "$(read_variable POSTGRESQL_TLS_KEY_FILE '')"
            setting ssl_ca_file "$(read_variable POSTGRESQL_TLS_CA_FILE '')"
        fi
    } >"$VOLUME/node.conf"
}

# -- the first start --------------------------------------------------------------------------------------------------

# port_of HOST[:PORT]: the port of that node's PostgreSQL.
port_of() {
    case $1 in
    *:*) echo "${1#*:}" ;;
    *) echo "$PORT" ;;
    esac
}

# ask HOST[:PORT] QUERY: the answer of another node's PostgreSQL; fails if there is none.
ask() {
    LC_ALL=C PGPASSFILE=$PASSFILE PGCONNECT_TIMEOUT=2 \
        psql -XAtq -h "${1%%:*}" -p "$(port_of "$1")" -U "$ROLE" -d "$ROLE_DATABASE" -c "$2" 2>"$ASK_ERROR"
}

# A node with neither data nor a cluster says so on raftmgrd's port, while it waits.
begin_greeting() {
    greeter=
    [ ! -e "$REGISTERED" ] && [ ! -e "$MEMBER" ] && [ ! -e "$DATA/PG_VERSION" ] || return 0
    perl -MIO::Socket::IP -e '
        $SIG{PIPE} = "IGNORE";
        my %options = (LocalPort => $ARGV[0], Listen => 64, ReuseAddr => 1, GetAddrInfoFlags => 0);
        my $port = IO::Socket::IP->new(%options, LocalHost => "::", V6Only => 0)
            || IO::Socket::IP->new(%options, LocalHost => "0.0.0.0") or die "entrypoint: cannot listen on port $ARGV[0]: $@\n";
        while (1) {
            my $caller = $port->accept or next;
            print $caller "new $ARGV[1]\n";
        }' $PEER_PORT "$ID" &
    greeter=$!
}

end_greeting() {
    [ -z "$greeter" ] || { kill "$greeter" && wait "$greeter"; } 2>/dev/null || true
}

# state_of HOST[:PORT]: "new ID", "member", or nothing. raftmgrd, which runs only where there is a cluster, hangs up on a silent
# caller after 2 s. A proxy with nothing behind it does so at once, and a frozen node never.
state_of() {
    # shellcheck disable=SC2016 # bash expands it
    timeout 10 bash -c 'exec <"/dev/tcp/$0/$1" || exit
        read -r -t 1 line || { [ $? -gt 128 ] && { read -r line || line=member; }; }
        echo "$line"' "${1%%:*}" $PEER_PORT 2>/dev/null || true
}

reaches_member() {
    for other in $(others); do
        [ "$(state_of "$other")" != member ] || return 0
    done
    return 1
}

# The first partner that may belong to a cluster, and why. Nothing if all are new. An address may have passed to another
# container, so no answer counts twice.
find_doubt() {
    if [ "$CREATES" = no ]; then
        echo "RAFTMGR_CREATE_CLUSTER is no. If all volumes are lost, restore a backup"
        return
    fi
    answers=
    for partner in $(for entry in $PARTNERS; do echo "${entry#*://}"; done | cut -d : -f 1 | sort -u); do
        state="new $ID"
        [ "$partner" = "$HOST" ] || state=$(state_of "$partner")
        case $state in
        member) echo "$partner belongs to a cluster" && return ;;
        "new "*) ;;
        *) echo "$partner has not said that it is new. If there has never been a cluster, 'touch $FOUNDS' founds one" && return ;;
        esac
        case $answers in
        *"[$state]"*) echo "$partner has answered with the id of another node" && return ;;
        esac
        answers="${answers}[$state]"
    done
}

# An empty volume may be a new or a lost one, and only the other nodes know which. So this waits until each has said that it is
# new, or until there is a primary to join. Silence proves nothing, however long it lasts.
founds_cluster() {
    [ "$HOST" = "$PRIMARY" ] && [ ! -e "$MEMBER" ] || return 1
    told=
    until find_primary >/dev/null; do
        doubt=$(find_doubt) || die "cannot ask the other nodes"
        [ -n "$doubt" ] && [ ! -e "$FOUNDS" ] || return 0
        [ "$doubt" = "$told" ] || say "waiting, and founding no cluster: $doubt"
        told=$doubt
        sleep $PAUSE_S
    done
    rm -f "$FOUNDS"
    return 1
}

literal() {
    printf "'%s'" "$(printf '%s' "$1" | sed "s/'/''/g")"
}

identifier() {
    printf '"%s"' "$(printf '%s' "$1" | sed 's/"/""/g')"
}

sql() {
    psql -XAtq -v ON_ERROR_STOP=1 -h "$SOCKETS" -p "$PORT" -U postgres "$@"
}

make_roles() {
    user=$(read_variable POSTGRESQL_USERNAME postgres)
    password=$(read_variable POSTGRESQL_PASSWORD '')
    admin_password=$(read_variable POSTGRESQL_POSTGRES_PASSWORD '')
    database=$(read_variable POSTGRESQL_DATABASE postgres)
    echo "CREATE ROLE $(identifier "$ROLE") REPLICATION LOGIN PASSWORD $(literal "$ROLE_PASSWORD");"
    echo "CREATE DATABASE $(identifier "$ROLE_DATABASE") OWNER $(identifier "$ROLE");"
    if [ "$user" = postgres ]; then
        admin_password=${admin_password:-$password}
    else
        echo "CREATE ROLE $(identifier "$user") LOGIN CREATEDB PASSWORD $(literal "$password");"
    fi
    [ -z "$admin_password" ] || echo "ALTER ROLE postgres PASSWORD $(literal "$admin_password");"
    [ "$database" = postgres ] || echo "CREATE DATABASE $(identifier "$database") OWNER $(identifier "$user");"
}

run_init_scripts() {
    database=$(read_variable POSTGRESQL_DATABASE postgres)
    for script in "$INIT_SCRIPTS"/*; do
        case $script in
        *.sh) if [ -x "$script" ]; then "$script"; else bash "$script"; fi ;;
        *.sql) sql -d "$database" -f "$script" ;;
        *.sql.gz) zcat "$script" | sql -d "$database" ;;
        *) continue ;;
        esac
        say "$script was executed"
    done
}

# The data gets its name when it is complete, so an interrupted start begins again.
make_data() {
    new=$DATA.new
    rm -rf "$new"
    # shellcheck disable=SC2046 # a list of options
    initdb -D "$new" -U postgres -k -E UTF8 --auth-local=peer --auth-host=scram-sha-256 \
        $(read_variable POSTGRESQL_INITDB_ARGS '') >/dev/null
    cat >>"$new/postgresql.conf" <<CONF

# Written by the container.
logging_collector = on
log_filename = 'postgresql-%a.log'
log_truncate_on_rotation = on
log_rotation_size = 0
include_dir = '$VOLUME/conf/conf.d'
include = '$VOLUME/node.conf'
CONF
    echo "$HBA_DEFAULT" >>"$new/pg_hba.conf"
    # The server inherits this output, and writes an error in its configuration there.
    pg_ctl -D "$new" -s -w -o "-c listen_addresses=''" start
    make_roles | sql -d postgres
    run_init_scripts
    pg_ctl -D "$new" -m fast -w stop >/dev/null
    mv "$new" "$DATA"
}

# The cluster takes over a running server.
prepare_founder() {
    [ -e "$DATA/PG_VERSION" ] || make_data
    write_hba_rules
    pg_ctl -D "$DATA" -s -w start
}

# report_refusal HOST[:PORT]: says once why the last question has failed, if that server is up and a second try fails too.
report_refusal() {
    [ ! -e "$REFUSAL" ] && [ -s "$ASK_ERROR" ] && pg_isready -q -t 1 -h "${1%%:*}" -p "$(port_of "$1")" -U "$ROLE" &&
        ! ask "$1" 'SELECT 1' >/dev/null || return 0
    : >"$REFUSAL"
    say "$1 refuses this node: $(cat "$ASK_ERROR")"
    say "if the nodes' password was changed, set REPMGR_PASSWORD to the new one, and restart this container"
    say "with the Helm chart, follow \"Change the password in Kubernetes\" in the manual instead"
}

find_primary() {
    for other in $(others); do
        if [ "$(ask "$other" 'SELECT pg_is_in_recovery()')" = f ]; then
            echo "$other"
            return 0
        fi
        [ -e "$REGISTERED" ] || report_refusal "$other"
    done
    return 1
}

# await WHAT COMMAND
await() {
    say "waiting for $1"
    until "$2" >/dev/null; do
        sleep $PAUSE_S
    done
}

prepare_standby() {
    [ ! -e "$DATA/PG_VERSION" ] || [ -e "$STATE/unfinished" ] || return 0
    until source=$(find_primary) &&
        rmctl standby clone --fast-checkpoint -h "${source%%:*}" -p "$(port_of "$source")" -U "$ROLE" -d "$ROLE_DATABASE"; do
        sleep $PAUSE_S
    done
}

# A node that has lost its volume is known already. Then only --force admits it.
register_once() {
    if [ "$1" = primary ]; then
        rmctl primary register --superuser postgres
    else
        rmctl "$1" register || rmctl "$1" register --force
    fi
}

register() {
    until [ -S "$RUN/control.sock" ]; do
        sleep 0.1
    done
    until register_once "$1"; do
        sleep $PAUSE_S
    done
    : >"$REGISTERED"
    say "the node is registered"
}

# -- running ----------------------------------------------------------------------------------------------------------

# raftmgrd makes another node the primary first, then it stops PostgreSQL.
stop() {
    stopping=yes
    kill -PWR "$daemon" 2>/dev/null || exit 0
}

# Succeeds if a file in NEXT_CONF has a namesake in conf.d, and differs from it.
has_next_conf() {
    for next in "$NEXT_CONF"/*.conf; do
        current=$VOLUME/conf/conf.d/${next##*/}
        [ ! -e "$next" ] || [ ! -e "$current" ] || cmp -s "$next" "$current" || return 0
    done
    return 1
}

# Prints how many more checks in a row this node must pass before it stops. Fails if its configuration has no error, or if the
# cluster cannot spare it. A server that is of no use stops at once. The others take turns while one more failure is survivable:
# the standbys by their ids, and then the primary. A turn is limited, because the node ahead may never get a correction.
checks_before_stop() {
    [ -e "$REGISTERED" ] || { echo 0 && return; }
    rmctl status --json 2>/dev/null | perl -MJSON::PP -0777 -e '
        my ($id, $turn) = @ARGV;
        my $status = eval { decode_json(<STDIN>) } or exit 1;
        my %has;
        $has{$_->{node_id}}{$_->{name}} = 1 for @{$status->{named_problems}};
        my ($own) = grep { $_->{node_id} == $id } @{$status->{members}};
        my $serves = $own->{pg} eq "primary" || $own->{pg} eq "standby" && $own->{streaming};
        if ($has{$id}{start_failed} || $has{$id}{config_error} && !$serves) {
            print 0;
            exit;
        }
        my @queue = sort { ($a->{role} eq "primary") <=> ($b->{role} eq "primary") || $a->{node_id} <=> $b->{node_id} }
            grep { $has{$_->{node_id}}{config_error} || $has{$_->{node_id}}{config_error_bypassed} } @{$status->{members}};
        my ($ahead) = grep { $queue[$_]{node_id} == $id } 0 .. $#queue;
        exit 1 unless defined $ahead && $status->{survivable}{one_more_failure};
        print 1 + $ahead * $turn' "$ID" $TURN_CHECKS
}

# Ends the container when its configuration has an error and another one is waiting, so that the engine restarts it with that.
# Kubernetes would not do so: a rollback skips a pod that it regards as unchanged, and waits for it to become ready.
await_correction() {
    passed=0
    while :; do
        if has_next_conf && needed=$(checks_before_stop); then
            [ $passed -lt "$needed" ] || break
            passed=$((passed + 1))
        else
            passed=0
        fi
        sleep $CORRECTION_PAUSE_S
    done
    say "stopping, so that the next container gets the configuration in $NEXT_CONF"
    kill -TERM $$
}

# Sets `status` to the daemon's exit status. A trap interrupts `wait`, and the shell's own message could block it.
await_daemon() {
    while :; do
        status=0
        wait "$daemon" 2>/dev/null || status=$?
        kill -0 "$daemon" 2>/dev/null || break
    done
}

# A log whose reader has stalled must not delay the next start by more than a second.
tell_end() {
    how="with exit status $status"
    [ "$status" -le 128 ] || how="by signal $((status - 128)) ($(kill -l "$status"))"
    [ $stopping = yes ] || how="$how, and is started again"
    say "raftmgrd has ended $how" 2>&1 | timeout $PAUSE_S cat >&2 || true
}

# PostgreSQL and the guard outlive a failed raftmgrd. It is started again before the lease ends.
run() {
    stopping=no
    daemon=
    trap stop TERM INT
    trap 'kill -HUP "$daemon" 2>/dev/null || true' HUP
    while [ $stopping = no ]; do
        raftmgrd -f "$ETC/raftmgr.conf" &
        daemon=$!
        await_daemon
        tell_end
        [ $stopping = yes ] || sleep $PAUSE_S
    done
}

# Root must not work in directories that another user can change, because it would follow that user's links.
#
# PostgreSQL refuses root anyway. A witness may stay root: it takes the directories that the image has given to postgres, unless
# another user has left files there.
check_root() {
    [ "$(id -u)" = 0 ] || return 0
    [ "$(read_variable REPMGR_NODE_TYPE data)" = witness ] || die "a node with data must not run as root: start it as user 1001"
    for directory in "$VOLUME" "$ETC" "$RUN"; do
        [ -d "$directory" ] || continue
        [ -z "$(find -H "$directory" -xdev -mindepth 1 ! -user 0 -print -quit)" ] ||
            die "$directory has files of another user, so this node must not run as root: start it as that user"
        { chown 0:0 "$directory" && chmod go-w "$directory"; } || die "cannot give $directory to root: start the node as user 1001"
    done
}

trap 'exit 0' TERM INT # the first process of a container ignores signals without a trap
check_root
read_variables
mkdir -p "$VOLUME/log" "$STATE" "$SOCKETS" "$RUN"
lock_volume
undo_fs_group
chmod 700 "$STATE"
PATH=$(find /usr/lib/postgresql -maxdepth 2 -name bin | sort -V | tail -n 1):$PATH
write_secrets
[ "$KIND" != data ] || write_passfile
[ "$KIND" != data ] || write_node_conf
[ -e "$REGISTERED" ] || [ -e "$MEMBER" ] || : >"$FENCED"
role=standby
if [ -e "$FOUNDS" ] && [ -e "$MEMBER" ] && [ -e "$MANAGED" ]; then
    : >"$REGISTERED" # the container was killed before it could note this
fi
begin_greeting
if [ -e "$REGISTERED" ]; then
    role=
elif [ "$KIND" = witness ]; then
    role=witness
elif [ -e "$FOUNDS" ] || founds_cluster; then
    role=primary
fi
if [ "$role" = primary ]; then
    : >"$FOUNDS"
    end_greeting
    write_raftmgr_conf founds
    prepare_founder
else
    write_raftmgr_conf joins
    [ "$role" != witness ] || await "the cluster" reaches_member # or the founder would take this daemon for one
    [ "$role" != standby ] || await "the primary" find_primary
    end_greeting
    [ "$role" != standby ] || prepare_standby
    write_hba_rules
fi
[ -z "$role" ] || register "$role" &
[ -z "$NEXT_CONF" ] || in_background await_correction
run
