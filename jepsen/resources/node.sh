#!/bin/bash
# node.sh VERB [ARGUMENT...] - what the suite does on a host, as root. The functions below are the verbs.
#
# A process is found by the cgroup of raftmgr's unit, which also holds the guard and PostgreSQL.
set -euo pipefail
shopt -s nullglob

HERE=$(dirname "$(realpath "$0")")
CONF=/etc/raftmgr/raftmgr.conf
UNIT=/sys/fs/cgroup/system.slice/raftmgrd.service
LOGS=/var/log/postgresql
DISKS=(postgresql:2G raftmgr:2G) # below /var/lib
export DEBIAN_FRONTEND=noninteractive

die() {
    echo "$*" >&2
    exit 1
}

# --- setting up ------------------------------------------------------------------------------------------------------

is_loop_disk() {
    [[ $(findmnt --noheadings --output SOURCE --mountpoint "/var/lib/$1") == /dev/loop* ]]
}

# Removes raftmgr and all data of PostgreSQL.
wipe() {
    thaw
    for disk in "${DISKS[@]%:*}"; do
        free-disk "$disk"
    done
    for table in $(nft list tables 2>/dev/null | awk '$3 ~ /^jepsen_/ { print $3 }'); do
        nft delete table inet "$table"
    done
    [ -e /usr/bin/rmctl ] || [ -d /etc/raftmgr ] || [ -n "$(echo /etc/postgresql/*)" ] || return 0
    halt
    systemctl stop haproxy pgbouncer 'postgresql@*' || true
    dpkg --purge raftmgr
    rm -rf /etc/raftmgr /run/raftmgr /etc/postgresql/* /var/lib/{postgresql,raftmgr}/* "${LOGS:?}"/*
}

# Data and Raft log get disks of their own, so that these can hang and fill up.
prepare() {
    local packages=(nftables e2fsprogs postgresql haproxy pgbouncer)
    if ! dpkg --status "${packages[@]}" >/dev/null 2>&1; then
        apt-get update -q
        apt-get install -qy "${packages[@]}"
        wipe
    fi
    for disk in "${DISKS[@]}"; do
        if ! is_loop_disk "${disk%:*}"; then
            mkfs.ext4 -q -F -m 0 "$HERE/${disk%:*}.disk" "${disk#*:}"
            mount --mkdir -o loop,noatime "$HERE/${disk%:*}.disk" "/var/lib/${disk%:*}"
        fi
        rm -rf "/var/lib/${disk%:*}/lost+found"
        chown postgres: "/var/lib/${disk%:*}"
    done
    date +%s >"$HERE/began"
}

need_version() {
    [ -x "/usr/lib/postgresql/$1/bin/postgres" ] || die "PostgreSQL $1 is not installed"
}

# newest-version [NEXT]: prints the newest version that is installed, or the newest before NEXT.
newest-version() {
    local major
    [ $# -eq 0 ] || need_version "$1"
    major=$(printf '%s\n' /usr/lib/postgresql/*/bin/postgres | awk -F/ -v limit="${1-100}" '$5 < limit { print $5 }' | sort -n | tail -n 1)
    echo "${major:?no PostgreSQL is installed to begin with}"
}

# create-server MAJOR: the empty server that Debian's package makes.
create-server() {
    need_version "$1"
    pg_createcluster --start "$1" main
}

# From the next start on.
allow-decoding() {
    pg_conftool set wal_level logical
}

# For a server that raftmgr does not run.
listen() {
    pg_conftool set listen_addresses '*'
    systemctl restart 'postgresql@*'
}

# archive-to DIRECTORY [COMMAND]: from the next start on, so the empty server of a standby archives nothing.
# The command overwrites no file, and a power cut leaves no half one.
archive-to() {
    local part="$1/wal/part.\$(uname -n)"
    install -d -o postgres "$1"/{wal,backups}
    pg_conftool set archive_mode on
    pg_conftool set archive_command "${2-test ! -f $1/wal/%f && cp %p $part && mv $part $1/wal/%f}"
    pg_conftool set restore_command "cp $1/wal/%f %p"
}

# back-up DIRECTORY
back-up() {
    cd /
    timeout 120 runuser -u postgres -- pg_basebackup --checkpoint fast --format tar --pgdata "$1/backups/$(date +%s)"
}

# configure NAME VALUE...
configure() {
    while [ $# -gt 0 ]; do
        sed -i "/^$1 *=/d" $CONF
        echo "$1 = '$2'" >>$CONF
        shift 2
    done
}

server_log() {
    cat /dev/null "$LOGS"/postgresql-*.log
}

# journalctl fails if it gets only a pattern that matches nothing, as on the server outside.
collect-logs() {
    journalctl --no-pager --output short-precise --since "@$(<"$HERE/began")" --unit raftmgrd --unit 'raftmgr*' >"$HERE/raftmgrd.log"
    journalctl --no-pager --output short-precise --since "@$(<"$HERE/began")" --unit pgbouncer >"$HERE/pgbouncer.log"
    server_log >"$HERE/postgresql.log"
}

# --- faults ----------------------------------------------------------------------------------------------------------

# signal SIGNAL PROGRAM: prints how many processes got it.
signal() {
    local count=0 program pids=()
    [ ! -d $UNIT ] || mapfile -t pids <$UNIT/cgroup.procs
    for pid in "${pids[@]}"; do
        read -r program 2>/dev/null <"/proc/$pid/comm" || continue
        if [ "$program" = "$2" ] && kill -s "$1" "$pid" 2>/dev/null; then
            count=$((count + 1))
        fi
    done
    echo "$count processes"
}

# tell_units FILE VALUE
tell_units() {
    for unit in "${UNIT%/*}"/raftmgr{d,-address}.service; do
        [ ! -d "$unit" ] || echo "$2" >"$unit/$1"
    done
}

freeze() {
    tell_units cgroup.freeze 1
}

thaw() {
    tell_units cgroup.freeze 0
}

# A host that thaws may run its processes in any order. This is the worst one: PostgreSQL has half a second alone.
thaw-server-first() {
    local pids=() held=()
    [ ! -d $UNIT ] || mapfile -t pids <$UNIT/cgroup.procs
    for pid in "${pids[@]}"; do
        # One that another fault has stopped stays so.
        if grep -qsE '^[0-9]+ \((raftmgrd|raftmgr-guard|raftmgr-worker)\) [^T]' "/proc/$pid/stat" && kill -s STOP "$pid"; then
            held+=("$pid")
        fi
    done
    thaw
    sleep 0.5
    [ ${#held[@]} -eq 0 ] || kill -s CONT "${held[@]}" || true
}

# For a host whose power the suite cannot cut.
halt() {
    tell_units cgroup.kill 1
    systemctl stop raftmgrd raftmgr-address || true
}

lose-data() {
    is_loop_disk postgresql || die "/var/lib/postgresql is no disk of the suite"
    rm -r /var/lib/postgresql/*/main
}

hang-disk() {
    is_loop_disk "$1" || die "/var/lib/$1 is no disk of the suite"
    fsfreeze --freeze "/var/lib/$1"
}

ask() {
    timeout 5 runuser -u postgres -- psql -XAtqc "$1" 2>&1
}

count_wal_panics() {
    server_log | grep -ac 'PANIC: .*pg_wal.*No space left' || true
}

# exhaust-wal FILES PANICS: switches segments until the server lacks the room for another, because the clients write too little
# to get there in time. FILES is the number of files in pg_wal, of which some are spare segments. PANICS is count_wal_panics from
# before the fault: any process may be the first that needs the new segment. It prints the outcome for the history.
exhaust-wal() {
    local said switches
    for ((switches = 0; switches <= $1; switches++)); do
        said=$(ask "SELECT pg_logical_emit_message(false, 'jepsen', ''), pg_switch_wal()") && continue
        if [[ $said == *pg_wal*"No space left"* ]] || (($(count_wal_panics) > $2)); then
            echo "exhausted"
        else
            echo "not exhausted: ${said:-no answer}"
        fi
        return
    done
    echo "not exhausted: $switches switches have succeeded"
}

fill-disk() {
    local panics segments=
    is_loop_disk "$1" || die "/var/lib/$1 is no disk of the suite"
    panics=$(count_wal_panics)
    # This connects while there is room, because the first session after a start must write a file.
    [ "$1" != postgresql ] || segments=$(ask 'SELECT count(*) FROM pg_ls_waldir() HAVING NOT pg_is_in_recovery()') || true
    fallocate --length "$(df --block-size=1 --output=avail "/var/lib/$1" | tail -n 1)" "/var/lib/$1/ballast" 2>/dev/null || true
    cat /dev/zero >>"/var/lib/$1/ballast" 2>/dev/null || true
    if [[ $segments =~ ^[0-9]+$ ]]; then
        exhaust-wal "$segments" "$panics"
    elif [ "$1" = postgresql ]; then
        echo "not exhausted: ${segments:-this is no primary, or it does not answer}"
    fi
}

free-disk() {
    is_loop_disk "$1" || return 0
    fsfreeze --unfreeze "/var/lib/$1" 2>/dev/null || true
    rm -f "/var/lib/$1/ballast"
}

# drop NAME MATCH...: drops arriving packets, until "pass NAME".
drop() {
    {
        echo "table inet jepsen_$1 { chain input { type filter hook input priority 0"
        printf '%s drop\n' "${@:2}"
        echo "}; }"
    } | nft --file -
}

pass() {
    nft delete table inet "jepsen_$1" 2>/dev/null || true
}

[ "$(type -t "${1-}")" = function ] || die "'${1-}' is no verb of $0"
"$@"
