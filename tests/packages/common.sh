# shellcheck shell=bash
# What the tests on hosts share. With KEEP=1, a test leaves its hosts up.
#
# HOSTS names the program that lends the hosts, and defaults to tests/packages/hosts. Another one, for example for virtual
# machines, must give Debian 12 or 13 with systemd, a journal on disk, and an apt that can install PostgreSQL, repmgr and sudo:
#
#   $HOSTS up NAME IP          makes a new host and starts it; the others reach it by this name and address
#   $HOSTS run NAME COMMAND... runs a command on it as root, with this standard input, and returns its exit status
#   $HOSTS reboot NAME         returns when the host is up again
#   $HOSTS cut NAME            cuts its power
#   $HOSTS boot NAME           starts it again
#   $HOSTS down NAME           removes the host
#
# The tests by-hand and next-debian also need /srv/shared, a directory that all hosts share.
# The test applications needs `freeze NAME` and `thaw NAME`, which stop and continue all processes of a host.

HERE=$(cd "$(dirname "$0")/../.." && pwd)
export HOSTS=${HOSTS:-$HERE/tests/packages/hosts}
PATIENCE_S=180
ON_DIRECTORY=/root
hosts=()
passed=0
scratch=$(mktemp -d)
said=$scratch/said # a test may keep the output of its last step here, which is shown after a failure

passes() {
    passed=$((passed + 1))
    echo "ok: $*"
}

on() {
    $HOSTS run "$1" sh -ec "cd $ON_DIRECTORY; $2"
}

remove_hosts() {
    local host
    for host in "${hosts[@]}"; do
        $HOSTS down "$host" >/dev/null 2>&1 || true
    done
    hosts=()
}

# add_host NAME [NUMBER]: makes a new host in place of any with this name, which an interrupted test may have left.
# Its address ends with the number. The default is 11 for db1 or node1, and 21 for dr1.
add_host() {
    local number=1${1: -1}
    [[ $1 != dr? ]] || number=2${1: -1}
    $HOSTS down "$1" >/dev/null 2>&1 || true
    [[ " ${hosts[*]} " == *" $1 "* ]] || hosts+=("$1")
    $HOSTS up "$1" "10.0.0.${2:-$number}"
}

# Replaces all hosts of the test by new ones with these names.
new_hosts() {
    local host
    remove_hosts
    for host in "$@"; do
        add_host "$host"
    done
}

# last_look STATUS: shows the state of the hosts if the test has failed. A test may define its own.
last_look() {
    local host
    [ "$1" != 0 ] || return 0
    [ ! -e "$said" ] || cat "$said"
    for host in "${hosts[@]}"; do
        $HOSTS run "$host" sh -c "hostname; journalctl -u 'raftmgr*' -n 25 --no-pager; rmctl status" </dev/null || true
    done
}

finish() {
    local status=$?
    [ $status = 0 ] || echo "failed: $BASH_COMMAND" >&2
    last_look $status >&2
    [ -n "${KEEP-}" ] || remove_hosts
    rm -rf "$scratch"
    echo "$passed passed, $((status != 0)) failed"
}
trap finish EXIT

# Repeats a command until it succeeds.
await() {
    local end=$((SECONDS + PATIENCE_S))
    until "$@" >"$scratch/output" 2>&1; do
        if [ $SECONDS -gt $end ]; then
            echo "waited in vain for: $*" | cat - "$scratch/output" >&2
            return 1
        fi
        sleep 1
    done
}

# fails TEXT COMMAND...: the command fails, and prints this text.
fails() {
    if "${@:2}" >"$scratch/output" 2>&1 || ! grep -- "$1" "$scratch/output"; then
        echo "expected a failure with \"$1\" of: ${*:2}" | cat - "$scratch/output" >&2
        return 1
    fi
}

sql() {
    on "$1" "cd /; runuser -u postgres -- psql -XAtq -v ON_ERROR_STOP=1" <<<"$2"
}

# Runs the rmctl commands of README.md on db1, db2 and db3, which have the packages.
make_cluster() {
    local host command invitation=
    while read -r -u 3 host command; do
        case $command in
        *invite*) invitation=$(on "${host%#}" "$command" </dev/null) ;;
        *status) ;;
        "rmctl init") on "${host%#}" "$command ${init_options-}" </dev/null >"$scratch/output" 2>&1 || { cat "$scratch/output" >&2; return 1; } ;;
        *) on "${host%#}" "$command" <<<"$invitation" >"$scratch/output" 2>&1 || { cat "$scratch/output" >&2; return 1; } ;;
        esac
    done 3< <(grep -E '^    db[123]# rmctl ' "$HERE/README.md")
    await on db3 "rmctl status && rmctl status | grep 'failure: survivable'"
}

# A client on db3 inserts rows. Each insert fires a trigger in PL/pgSQL.
start_writer() {
    on db1 "rmctl hba add 'host postgres writer samenet trust'" >/dev/null
    sql db1 "CREATE ROLE writer LOGIN; CREATE TABLE live_rows (id bigint PRIMARY KEY, sent_us bigint, host text);
        ALTER TABLE live_rows OWNER TO writer;
        CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
        CREATE TRIGGER pass BEFORE INSERT ON live_rows FOR EACH ROW EXECUTE FUNCTION pass()"
    on db3 "cat >writer; chmod +x writer" <"$HERE/${BUILD:-build}/bin/writer"
    on db3 "systemd-run -q -u writer /root/writer --out /root/acks --pause-ms 50 --limit-ms 2000 \
        --host 'db1=host=db1 user=writer dbname=postgres' --host 'db2=host=db2 user=writer dbname=postgres'"
    await on db3 "grep -q ' ok ' acks"
}

# The writer still commits, and this primary has each row that was acknowledged.
no_row_is_lost() {
    await on db3 "[ \$(grep -c ' ok ' acks) -gt $(on db3 "grep -c ' ok ' acks") ]"
    on db3 "cat acks" | awk '$4 == "ok" { print $1 }' | sort >"$scratch/acknowledged"
    sql "$1" "SELECT id FROM live_rows" | sort >"$scratch/stored"
    [ -z "$(comm -23 "$scratch/acknowledged" "$scratch/stored")" ]
    echo "$1 has all $(wc -l <"$scratch/acknowledged") acknowledged rows"
}

# events HOST NAME: how often the cluster has recorded this event.
events() {
    sql "$1" "\\c repmgr
        SELECT count(*) FROM repmgr.events WHERE event = '$2'"
}
