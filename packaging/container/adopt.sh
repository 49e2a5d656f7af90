# adopt.sh - prepares the data of the official image for a cluster. detach.sh gives it back.
#
# The adoption adds a role with its database, a line to postgresql.conf, and a rule to pg_hba.conf. Each step can be repeated, and
# the official image still starts after any of them.
# shellcheck shell=bash disable=SC2034,SC2153,SC2154 # on-postgres.sh and node.sh set and use some of the variables

INCLUDE_LINE="include_if_exists = '/var/lib/raftmgr/node.conf' # added by raftmgr's container"
RULE_MARK="# added by raftmgr's container"
BARRIER_LINE="include_dir '/usr/lib/raftmgr' $RULE_MARK: another node may have newer data. See \"The way back\" in its manual"
ROLE_COMMENT="the nodes of raftmgr log in as this role"
SENDERS_MIN=3 # for a standby, and for the two connections of a clone
SLOTS_MIN=3   # for a standby, and for raftmgr's own two

is_managed() {
    [ -e "$DATA/raftmgr.postgresql.conf" ] && ! grep -q '^# raftmgr does not manage' "$DATA/raftmgr.postgresql.conf"
}

# Prints the value that the official image would use.
configured() {
    postgres -D "$DATA" -C "$1" "${ARGUMENTS[@]}"
}

# The user has turned TLS on. Before raftmgrd runs, PostgreSQL cannot read the configuration of a member.
has_own_tls() {
    local ssl
    ssl=$(parameter ssl)
    [ -n "$ssl" ] || ssl=$(cat "$(parameter config_file | grep . || echo "$DATA/postgresql.conf")" "$DATA/postgresql.auto.conf" \
        2>/dev/null | sed -n -E "s/^\s*ssl[[:space:]=]+'?(\w+).*/\1/Ip" | tail -n 1) || true
    [[ ${ssl,,} =~ ^(on|true|yes|1)$ ]]
}

# nodes_rule FILE: the rule that goes in front of this file's.
nodes_rule() {
    local kind=host
    if has_own_tls || has_raftmgr_tls; then
        kind=$(rule_kind "$1")
    fi
    echo "$kind $(identifier "$ROLE_DATABASE"),replication $(identifier "$ROLE") all scram-sha-256 $RULE_MARK"
}

# admin_sql [PSQL_ARGUMENT...]: the user's settings must neither block these statements nor log the password.
admin_sql() {
    PGDATABASE=${ADMIN_DATABASE:-template1} PGOPTIONS="-c search_path= -c client_min_messages=error \
        -c synchronous_commit=local -c default_transaction_read_only=off -c password_encryption=scram-sha-256 \
        -c standard_conforming_strings=on -c log_statement=none -c log_min_duration_statement=-1 -c log_min_error_statement=panic \
        -c statement_timeout=0" psql -XAtq -v ON_ERROR_STOP=1 -h "$RUN" -p "$PORT" -U "$SUPERUSER" "$@"
}

# No client can reach this server. It is stopped again if the entry point ends.
start_private_server() {
    trap 'stop_server || true' EXIT
    start_closed_server "$@" -p "$PORT" -c listen_addresses= -c "unix_socket_directories=$RUN"
    [ "$(admin_sql -c 'SHOW is_superuser')" = on ] ||
        die "$SUPERUSER is no superuser of the database in $DATA: set POSTGRES_USER to one. Nothing was changed"
}

stop_private_server() {
    stop_server
    trap - EXIT
}

refuse_adoption() {
    die "cannot adopt $DATA, and nothing was changed: $*"
}

# These checks only read files.
check_files() {
    local file slots
    ! is_managed || refuse_adoption "it belongs to a cluster whose state is not in $VOLUME. $(may_be_newer)." \
        "$WAY_BACK"
    for file in standby.signal recovery.signal; do
        [ ! -e "$DATA/$file" ] || refuse_adoption "it has $file, so it is not the data of a primary"
    done
    for file in postgresql.conf pg_hba.conf; do
        mount_of "$DATA/$file"
        [[ -w $DATA/$file && ! -L $DATA/$file && $MOUNT_POINT != "$DATA/$file" ]] ||
            refuse_adoption "its $file must be an ordinary, writable file. Mount your own elsewhere, and name it with" \
                "-c config_file or -c hba_file"
    done
    configured port >/dev/null || refuse_adoption "PostgreSQL does not accept its configuration"
    [ "$(configured port)" = "$PORT" ] || refuse_adoption "its port is $(configured port): set REPMGR_PORT_NUMBER to that everywhere"
    [ "$(configured data_directory)" -ef "$DATA" ] || refuse_adoption "data_directory differs from PGDATA"
    [[ $(configured listen_addresses) =~ \*|0\.0\.0\.0 ]] || refuse_adoption "the other nodes need listen_addresses = '*'"
    [ "$(configured wal_level)" != minimal ] || refuse_adoption "a standby needs wal_level = replica"
    [ "$(configured max_wal_senders)" -ge $SENDERS_MIN ] || refuse_adoption "max_wal_senders must be at least $SENDERS_MIN"
    slots=$(($(find "$DATA/pg_replslot" -mindepth 1 -maxdepth 1 ! -name '.*' | wc -l) + SLOTS_MIN))
    [ "$(configured max_replication_slots)" -ge $slots ] || refuse_adoption "max_replication_slots must be at least $slots"
    [ "$(configured hba_file)" -ef "$DATA/pg_hba.conf" ] || [ -n "$(parameter hba_file)$(parameter config_file)" ] ||
        refuse_adoption "its postgresql.conf sets hba_file. Set that with -c hba_file instead"
    check_address_rules
}

# The comment tells the role of an interrupted or earlier adoption from one of the user.
check_names() {
    local taken
    taken=$(admin_sql <<SQL
SELECT 'it has a role ' || rolname || ' already: set REPMGR_USERNAME to another name' FROM pg_roles
    WHERE rolname = $(literal "$ROLE") AND shobj_description(oid, 'pg_authid') IS DISTINCT FROM $(literal "$ROLE_COMMENT")
UNION ALL SELECT 'it has a database ' || datname || ' already: set REPMGR_DATABASE to another name' FROM pg_database
    WHERE datname = $(literal "$ROLE_DATABASE") AND pg_get_userbyid(datdba) <> $(literal "$ROLE") LIMIT 1
SQL
    )
    [ -z "$taken" ] || refuse_adoption "$taken, on all nodes"
}

add_role() {
    admin_sql -v role="$ROLE" -v database="$ROLE_DATABASE" <<SQL
BEGIN;
SELECT format('CREATE ROLE %I', :'role') WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = :'role') \gexec
COMMENT ON ROLE :"role" IS $(literal "$ROLE_COMMENT");
ALTER ROLE :"role" REPLICATION LOGIN PASSWORD $(literal "$ROLE_PASSWORD");
COMMIT;
SELECT format('CREATE DATABASE %I OWNER %I TEMPLATE template0', :'database', :'role')
    WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = :'database') \gexec
SQL
}

without_our_lines() {
    grep -vF "$RULE_MARK" "$1" || [ $? = 1 ]
}

with_include() {
    without_our_lines "$1"
    echo "$INCLUDE_LINE"
}

# The rule comes first, so that none of the user's can lock the nodes out.
with_rule() {
    nodes_rule "$1"
    without_our_lines "$1"
}

adopt_data() {
    check_files
    RAFTMGR_STEP=quiet write_node_conf
    postgres -D "$DATA" -C port -c "config_file=$VOLUME/node.conf" >/dev/null ||
        refuse_adoption "PostgreSQL does not accept the arguments in a configuration file"
    start_private_server "${ARGUMENTS[@]}"
    check_names
    check_sort_order
    say "adopting the database in $DATA: it gets the role $ROLE, the database $ROLE_DATABASE, and a line in postgresql.conf and in" \
        "pg_hba.conf"
    add_role
    stop_private_server
    replace_file "$DATA/pg_hba.conf" with_rule "$DATA/pg_hba.conf"
    replace_file "$DATA/postgresql.conf" with_include "$DATA/postgresql.conf"
}

# The two volumes of a node must belong together. Otherwise the cluster could replace data that it has never had.
check_pairing() {
    has_data && [ ! -e "$STATE/unfinished" ] && [ ! -e "$STATE/change" ] || return 0
    if is_managed; then
        return 0
    elif [ -e "$REGISTERED" ] || { [ -e "$MEMBER" ] && [ ! -e "$VOLUME/founds" ]; }; then
        die "$VOLUME has the state of a cluster, but $DATA has a database that does not belong to it." \
            "$(may_be_newer). Nothing was changed. To join the cluster, give this node an empty data volume"
    elif is_first && [ ! -e "$MEMBER" ]; then
        check_files
    fi
}

# With -c config_file, the official image ignores the postgresql.conf in the data directory. Here that file is read first, so
# each of its parameters gets the value again that it has without it.
include_config_file() {
    local name value
    if has_data; then
        while read -r name; do
            value=$(configured "$name" 2>/dev/null) || continue
            # Its default is empty, which a file must not say.
            [ "$name" != lc_messages ] || value=${value:-${LC_ALL:-${LC_MESSAGES:-${LANG:-C}}}}
            line "$name" "$value"
        done < <(sed -n -E '/^\s*include/d; s/^\s*([A-Za-z_]+)\s*=.*/\1/p' "$DATA/postgresql.conf")
    fi
    line include "$1"
}

# The command line overrides ALTER SYSTEM, but a file does not. So these values are turned into comments.
overrule_alter_system() {
    local entry name auto=$DATA/postgresql.auto.conf
    grep -qsxF "$INCLUDE_LINE" "$DATA/postgresql.conf" || return 0
    while read -r entry; do
        name=${entry%% *}
        grep -qis "^$name = " "$auto" || continue
        say "the value of ALTER SYSTEM for $name is now a comment in postgresql.auto.conf, because an argument overrides it"
        replace_file "$auto" sed "s/^$name = /# overridden by an argument of the container: &/I" "$auto"
    done < <(RAFTMGR_STEP=quiet parameter_lines)
}

# A pg_hba.conf outside of the data directory is usually read-only, so the server gets another file with the nodes' rule. Before
# PostgreSQL 16, that cannot include the user's, and has a copy.
own_hba() {
    nodes_rule "$1"
    if [ "$PG_MAJOR" -ge 16 ]; then
        echo "include $(identifier "$1")"
    else
        note "the server reads a copy of $1, so a change of that file needs a restart of this container"
        read_rules print-rules "$1" || cat "$1" # the server names the error
    fi
}

# The user may have begun to demand TLS, or turned it off.
renew_rule() {
    local hba=$DATA/pg_hba.conf present wanted
    present=$(grep -sF "$RULE_MARK" "$hba") || return 0
    wanted=$(nodes_rule "$hba")
    [ "${present%% *}" = "${wanted%% *}" ] || replace_file "$hba" sed "/$RULE_MARK/s/^[a-z]*/${wanted%% *}/" "$hba"
}

# The settings of this container: its arguments.
write_node_conf() {
    local config hba
    config=$(parameter config_file)
    hba=$(parameter hba_file)
    [ -z "$config" ] || [ -n "$hba" ] || ! has_data || hba=$(configured hba_file 2>/dev/null) || true
    {
        [ -z "$config" ] || include_config_file "$config"
        parameter_lines config_file hba_file data_directory
        line port "$PORT"
        if [ -n "$hba" ] && [ "$(realpath -ms -- "$hba")" != "$DATA/pg_hba.conf" ]; then
            own_hba "$(realpath -ms -- "$hba")" >"$VOLUME/pg_hba.conf"
            line hba_file "$VOLUME/pg_hba.conf"
        fi
    } >"$VOLUME/node.conf"
    overrule_alter_system
    renew_rule
}
