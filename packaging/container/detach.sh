# detach.sh - the way back to the official image: the commands "detach" and "position".
# shellcheck shell=bash disable=SC2153,SC2154 # on-postgres.sh and node.sh set the variables

WAY_BACK="Follow \"The way back\" in the manual"

other_nodes() {
    local partner others=
    for partner in "${PARTNERS[@]%%:*}"; do
        [ "$partner" = "$HOST" ] || others+="${others:+ }$partner"
    done
    echo "$others"
}

# Prints the other node that answers as the primary, if there is one.
find_other_primary() {
    local partner
    for partner in $(other_nodes); do
        # shellcheck disable=SC2016 # a program of bash
        if timeout 3 bash -c 'exec 3<>"/dev/tcp/$0/8008" && printf "GET /primary HTTP/1.0\r\n\r\n" >&3 && read -r _ status _ <&3 &&
            [ "$status" = 200 ]' "$partner" 2>/dev/null; then
            echo "$partner"
            return
        fi
    done
}

# A node that was killed or cut off cannot know who has taken over.
may_be_newer() {
    local others
    others=$(other_nodes)
    others=${others// / or }
    echo "The data volume of ${others:-a former partner} may be newer, as the command 'position' shows"
}

control_value() {
    LC_ALL=C pg_controldata "$DATA" | sed -n "s/^$1: *//p"
}

# Prints where the WAL of this volume ends. A promotion shows in a history file before it does in the control file.
print_position() {
    local timeline position history begin end later=()
    has_data || die "$DATA has no database"
    timeline=$(control_value "Latest checkpoint's TimeLineID")
    position=$(control_value "Latest checkpoint location")
    for history in "$DATA"/pg_wal/*.history; do
        [[ ${history##*/} =~ ^([0-9A-F]{8})\.history$ ]] || continue
        ((16#${BASH_REMATCH[1]} > timeline)) || continue
        begin=$(awk '/^[0-9]/ { last = $2 } END { print last }' "$history")
        later+=("$((16#${BASH_REMATCH[1]})) $begin")
    done
    for begin in "$timeline $position" "${later[@]}"; do
        end=$(LC_ALL=C pg_waldump -p "$DATA/pg_wal" -t "${begin% *}" -s "${begin#* }" 2>/dev/null | tail -n 1) || true
        [[ ! $end =~ \ lsn:\ ([0-9A-F]+/[0-9A-F]+) ]] || timeline=${begin% *} position=${BASH_REMATCH[1]}
    done
    printf '%s: timeline %d, position %08X/%08X\n' "$HOST" "$timeline" "0x${position%/*}" "0x${position#*/}"
}

check_newest() {
    local primary
    primary=$(find_other_primary)
    [ -z "$primary" ] || die "$primary is the primary, so its data volume is newer than this one. Nothing was changed. $WAY_BACK"
    [ $# != 0 ] || [ -e "$VOLUME/leaves" ] ||
        die "this node did not stop as the primary after 'rmctl detach'. $(may_be_newer). Nothing was changed. $WAY_BACK"
    [ -e "$VOLUME/leaves" ] || say "WARNING: the data is taken as it is. $(may_be_newer), so keep it"
}

# detach_data [--force]: the way back. The state is set aside last, so that an interrupted run can be repeated.
detach_data() {
    local aside file
    [ "$*" = "" ] || [ "$*" = --force ] || die "the only option of detach is --force"
    has_data || die "$DATA has no database"
    exec 9>>"$VOLUME/container.lock" 8<"$DATA"
    { flock -n 9 && flock -n 8; } || die "this node is still running: stop it first"
    lock_data
    ! is_managed || check_newest "$@"
    remove_server_locks
    rm -f "$ETC/raftmgr.conf"
    [ ! -e "$DATA/raftmgr.postgresql.conf" ] || rmctl detach "$DATA"
    # Nobody uses the slots any more, so they would fill the disk with WAL.
    start_private_server
    admin_sql -v role="$ROLE" >/dev/null <<SQL
SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots
    WHERE slot_type = 'physical' AND slot_name ~ '^(repmgr_slot_[0-9_]+|raftmgr_.*)\$';
SELECT format('ALTER ROLE %I NOLOGIN', rolname) FROM pg_roles
    WHERE shobj_description(oid, 'pg_authid') = $(literal "$ROLE_COMMENT") \gexec
SQL
    stop_private_server
    for file in pg_hba.conf postgresql.conf postgresql.auto.conf; do
        [ ! -e "$DATA/$file" ] || replace_file "$DATA/$file" without_our_lines "$DATA/$file"
    done
    aside=$VOLUME/detached-$(date +%s)
    mkdir -p "$aside"
    for file in "$STATE" "$VOLUME"/{founds,registered,leaves,node.conf} "$KEPT_PASSFILE"; do
        [ ! -e "$file" ] || mv "$file" "$aside"
    done
    sync -f "$VOLUME"
    say "the official image can use $DATA again. The role $ROLE cannot log in any more, and you may drop it with its database"
}
