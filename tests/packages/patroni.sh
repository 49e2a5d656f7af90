# shellcheck shell=bash
# Creates clusters of Patroni on the hosts of common.sh, and moves them. db3 has etcd, HAProxy and the writer.

# shellcheck source=tests/packages/common.sh
. "$(dirname "$0")/common.sh"

# A case may change these before it calls make_patroni.
reset_case() {
    version=4 data=(db1 db2) port=5432 layout=plain scheme=http
    dynamic='"synchronous_mode": true'
    config=/etc/patroni/config.yml unit=patroni
    parameters=''  # continues the dynamic parameters
    before_start=: # runs for each host before its Patroni starts
    own_settings=: # prints further lines of a host's configuration, beginning inside its section "postgresql"
}

sql() {
    on "$1" "cd /; PGPASSWORD=secret-super psql -XAtq -v ON_ERROR_STOP=1 -h $1 -p $port -U postgres" <<<"$2"
}

says() {
    [ "$(sql "$1" "$2")" = "$3" ]
}

# prints TEXT COMMAND...: the command succeeds, and prints this text.
prints() {
    "${@:2}" >"$scratch/output" 2>&1 && grep -- "$1" "$scratch/output" && return
    echo "expected \"$1\" from: ${*:2}" | cat - "$scratch/output" >&2
    return 1
}

# The last output of "prints" or "fails" has this text, or lacks it.
also() {
    grep -- "$1" "$scratch/output" || { echo "expected \"$1\" in:" | cat - "$scratch/output" >&2; return 1; }
}

but_not() {
    ! grep -- "$1" "$scratch/output"
}

# rest HOST PATH [METHOD BODY]
rest() {
    on "$1" "curl -sSfk -m 60 -u admin:secret-rest $scheme://$1:8008/$2 ${3:+-X $3 -d @-}" <<<"${4-}"
}

install_patroni() {
    local packages=./raftmgr.deb
    [[ " ${data[*]} " != *" $1 "* ]] || packages+=" postgresql patroni python3-etcd python3-consul python3-systemd strace"
    [ "$1" != db3 ] || packages+=" etcd-server haproxy"
    on "$1" "cat >raftmgr.deb; mkdir -p /etc/postgresql-common/createcluster.d
        echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.d/none.conf
        DEBIAN_FRONTEND=noninteractive apt-get install -y $packages" <"$PACKAGE"
    [[ $version = 4 && $packages = *patroni* ]] || return 0
    on "$1" "cat >patroni.deb" <"$HERE/build/deps/patroni/patroni.deb"
    if [ "$layout" != venv ]; then
        # Debian 12 lacks ydiff, in whose place patronictl takes cdiff.
        on "$1" "dpkg -i --ignore-depends=python3-ydiff patroni.deb"
        [ -z "${PATRONI_SOURCE-}" ] || tar -cC "$PATRONI_SOURCE" patroni | on "$1" "tar -xC /usr/lib/python3/dist-packages"
        return
    fi
    on "$1" "python3 -m venv --without-pip --system-site-packages /opt/patroni; dpkg-deb -x patroni.deb four
        mv four/usr/lib/python3/dist-packages/* /opt/patroni/lib/python3*/site-packages/
        sed '1c#!/opt/patroni/bin/python3' four/usr/bin/patroni >/opt/patroni/bin/patroni; chmod +x /opt/patroni/bin/patroni
        sed s,/usr/bin/,/opt/patroni/bin/, four/usr/lib/systemd/system/patroni.service >/etc/systemd/system/patroni.service
        echo PATRONI_SUPERUSER_PASSWORD=secret-super >/etc/patroni_env.conf; systemctl daemon-reload"
    [ -z "${PATRONI_SOURCE-}" ] || tar -cC "$PATRONI_SOURCE" patroni | on "$1" "tar -xC /opt/patroni/lib/python3*/site-packages"
}

# Prints the version of Patroni that the hosts run.
patroni_version() {
    if [ "$version" = 4 ] && [ -n "${PATRONI_SOURCE-}" ]; then
        sed -n "s/^__version__ = '\(.*\)'$/\1/p" "$PATRONI_SOURCE/patroni/version.py"
    else
        echo "$version"
    fi
}

# The watchdog is off, because it would reset the machine that runs the test.
print_config() {
    local tls='' bootstrap='initdb: [no-sync, encoding: UTF8]' password=', password: secret-super' sockets=.. login=md5
    [ "$scheme" = http ] || tls=', certfile: /etc/patroni/rest.crt, keyfile: /etc/patroni/rest.key'
    [ "$layout" != venv ] || password=
    [ "$layout" != debian ] || sockets=/run/postgresql login=peer \
        bootstrap=$'method: debian\n  debian: {command: /usr/share/patroni/pg_createcluster_patroni}'
    cat <<YAML
scope: $major-shop
name: $1
etcd3: {hosts: "db3:2379"}
watchdog: {mode: off}
restapi: {listen: "10.0.0.1${1#db}:8008", connect_address: "$1:8008", authentication: {username: admin, password: secret-rest}$tls}
bootstrap:
  $bootstrap
  dcs: {ttl: 20, loop_wait: 2, retry_timeout: 9, $dynamic, postgresql: {use_pg_rewind: true,
    parameters: {max_connections: 70, work_mem: 5MB, shared_buffers: 32MB$parameters},
    pg_hba: [local all all $login, host all writer samenet trust, host all postgres samenet md5, host replication replicator samenet md5]}}
postgresql:
  listen: "127.0.0.1,$1:$port"
  connect_address: "$1:$port"
  data_dir: /var/lib/postgresql/$major/shop
  bin_dir: /usr/lib/postgresql/$major/bin
  parameters: {unix_socket_directories: $sockets}
  basebackup: {checkpoint: fast}
  authentication: {superuser: {username: postgres$password}, replication: {username: replicator, password: secret-copy}}
YAML
    [ "$layout" != debian ] || cat <<YAML
  config_dir: /etc/postgresql/$major/shop
  use_unix_socket: true
  create_replica_methods: [debian]
  debian: {command: /usr/share/patroni/pg_clonecluster_patroni}
YAML
    $own_settings "$1"
}

# Patroni is not paused, this host leads, and all others stream with Patroni's role.
patroni_is_whole() {
    local host
    rest "$1" primary || return
    ! rest "$1" config | grep -E 'pause|raftmgr' || return
    sql "$1" CHECKPOINT # Debian's script for a clone waits for one
    for host in "${data[@]}"; do
        [ "$host" = "$1" ] || says "$host" "SELECT status, conninfo ~ 'replicator' FROM pg_stat_wal_receiver" 'streaming|t' || return
    done
    [ "$(rest "$1" cluster | grep -oE '"(running|streaming)"' | wc -l)" = ${#data[@]} ] || return
    [[ $dynamic != *synchronous_mode* ]] || rest "$1" cluster | grep -q _standby
}

make_patroni() {
    local host routes=
    new_hosts db1 db2 db3
    for host in db1 db2 db3; do
        install_patroni $host >"$said" 2>&1
    done
    major=$(on db1 "ls /usr/lib/postgresql")
    [ "$layout" != debian ] || config=/etc/patroni/$major-shop.yml unit=patroni@$major-shop
    on db3 "printf 'ETCD_%s_CLIENT_URLS=http://10.0.0.13:2379\n' LISTEN ADVERTISE >/etc/default/etcd; systemctl restart etcd"
    for host in "${data[@]}"; do
        $before_start "$host"
        print_config "$host" | on "$host" "cd /etc/patroni; cat >$config
            openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=$host -keyout rest.key -out rest.crt 2>/dev/null
            chown postgres rest.key $config; chmod 600 $config; systemctl enable -q $unit; systemctl restart $unit"
        await rest db1 primary
        routes+=" --host '$host=host=$host port=$port user=writer dbname=postgres keepalives_idle=2 keepalives_interval=2'"
    done
    await patroni_is_whole db1
    sql db1 "CREATE ROLE writer LOGIN; CREATE TABLE live_rows (id bigint PRIMARY KEY, sent_us bigint, host text);
        ALTER TABLE live_rows OWNER TO writer"
    on db3 "cat >writer; chmod +x writer" <"$HERE/${BUILD:-build}/bin/writer"
    on db3 "systemd-run -q -u writer /root/writer --out /root/acks --pause-ms 50 --limit-ms 10000 $routes"
    await on db3 "grep -q ' ok ' acks"
    rm -f "$scratch"/said*
    : >"$scratch/invitation"
}

# migrate HOST [OPTIONS [PREFIX]]: runs the command, with the invitation that the leader has last printed.
migrate() {
    local status=0
    echo "$1# rmctl migrate $config ${2-}" >&2
    on "$1" "${3-} rmctl migrate $config ${2-}" <"$scratch/invitation" >"$scratch/printed-$1" || status=$?
    ! grep -q '"secret"' "$scratch/printed-$1" || cp "$scratch/printed-$1" "$scratch/invitation"
    return $status
}

undo() {
    echo "$1# rmctl migrate --undo ${2-}" >&2
    on "$1" "${3-} rmctl migrate --undo ${2-}"
}

# Moves as a person does, with one command on each host. db1 is the leader.
move_side_by_side() {
    local host job jobs=()
    on db1 "rmctl migrate $config --timeout $PATIENCE_S" >"$scratch/invitation" 2>"$scratch/said-db1" &
    jobs+=($!)
    await grep -qE 'secret":|ERROR' "$scratch/invitation" "$scratch/said-db1"
    for host in "${data[@]:1}"; do
        migrate "$host" "--timeout $PATIENCE_S" 2>"$scratch/said-$host" &
        jobs+=($!)
    done
    for job in "${jobs[@]}"; do
        wait "$job" || { cat "$scratch"/said-db?; return 1; }
    done
    cat "$scratch"/said-db?
}

# Moves as a script does, in three rounds over these hosts.
move_in_turns() {
    local host
    for host in "$@" "$@" "$@"; do
        migrate "$host" --no-wait
    done
}

step_of() {
    on "$1" "cat /etc/raftmgr.patroni/default.json 2>/dev/null || true" | sed -n 's/.*"step": "\([a-z]*\)".*/\1/p'
}

# All hosts have moved, and none of Patroni's slots is left.
has_moved() {
    local host
    for host in "${data[@]}"; do
        [ "$(step_of "$host")" = "done" ]
        await on "$host" "rmctl status"
        await says "$host" "SELECT count(*) FROM pg_replication_slots WHERE slot_name ~ '^db'" 0
        on "$host" "! pgrep -x patroni && ! grep -rs secret- /etc/raftmgr* /etc/systemd/system /var/lib/raftmgr"
    done
}

has_returned() {
    local host
    await patroni_is_whole "$1"
    for host in "${data[@]}"; do
        [ -z "$(step_of "$host")" ]
        on "$host" "! pgrep -x raftmgrd && [ ! -e /etc/raftmgr/raftmgr.conf ] && systemctl -q is-enabled $unit"
        await says "$host" "SELECT count(*) FROM pg_replication_slots WHERE slot_name ~ 'mgr_'" 0
    done
    no_row_is_lost "$1"
}

# Prints the servers' start times and the number of failed transactions, which a move must not change.
disturbances() {
    local host
    for host in "${data[@]}"; do
        sql "$host" "SELECT pg_postmaster_start_time()"
    done
    on db3 "grep -vc ' ok ' acks || true"
}

# fail_over OLD NEW: cuts the primary's power, and boots it again after the failover.
fail_over() {
    $HOSTS cut "$1"
    await says "$2" "SELECT pg_is_in_recovery()" f
    $HOSTS boot "$1"
    no_row_is_lost "$2"
}
