# shellcheck shell=bash disable=SC2154 # common.sh sets said and scratch
# What the upgrades of a cluster of 0.9.0 share: its application, the changelog's steps, and the safe defaults at the end.
#
# The cluster is that of the manual, with db1, db2, the witness db3, and the application on app1. It needs checklist.sh.
# `make previous-release` builds 0.9.0.

PREVIOUS=$HERE/${BUILD:-build}/releases/previous
APPLICATION=/var/tmp/application

# Prints the path of the package of 0.9.0.
previous_package() {
    compgen -G "$PREVIOUS/build/raftmgr_0.9.0_*.deb" || REUSE=1 DEB_BUILD_OPTIONS=nocheck "$PREVIOUS/tools/deb.sh" 0.9.0 | tail -n 1
}

# start_application DSN PASSWORD: one client keeps its session and writes, and another one logs in again and again.
start_application() {
    on app1 "apt-get install -y postgresql-client libjansson4 libuv1
        mkdir $APPLICATION; umask 077; echo '*:*:*:app:$2' >/root/.pgpass" >"$said" 2>&1
    on app1 "psql -Xq '$1' -c 'CREATE TABLE live_rows (id bigint PRIMARY KEY, sent_us bigint, host text)'"
    on app1 "cat >$APPLICATION/writer; chmod +x $APPLICATION/writer" <"$HERE/${BUILD:-build}/bin/writer"
    on app1 "cat >$APPLICATION/log-in" <<SCRIPT
while sleep 0.3; do
    psql -XAtc "SELECT 'ok'" '$1' 2>&1 | tr '\n' ' '
    echo
done >>$APPLICATION/logins
SCRIPT
    on app1 "systemd-run -q -p User=root sh $APPLICATION/log-in
        systemd-run -q -p User=root $APPLICATION/writer --application --out $APPLICATION/acks --pause-ms 20 --limit-ms 8000 --host 'cluster=$1'"
    application_goes_on
}

application_goes_on() {
    await on app1 "[ \$(grep -c ' ok ' $APPLICATION/acks) -gt $(on app1 "cat $APPLICATION/acks | grep -c ' ok ' || :") ]"
    await on app1 "[ \$(grep -c '^ok' $APPLICATION/logins) -gt $(on app1 "cat $APPLICATION/logins | grep -c '^ok' || :") ]"
}

# application_survives STEP PRIMARY: reports what the clients have seen since the last step. The primary has each acknowledged row.
# A login may have found no primary, but no server has refused its password, its address or its TLS. Sets `failed_logins`.
application_survives() {
    local gap
    application_goes_on
    on app1 "cat $APPLICATION/acks" >"$scratch/acks"
    on app1 "cat $APPLICATION/logins; : >$APPLICATION/logins" >"$scratch/logins"
    awk '$4 == "ok" { print $1 }' "$scratch/acks" | sort >"$scratch/acknowledged"
    ask "$2" "\\c shop
        SELECT id FROM live_rows" | sort >"$scratch/stored"
    [ -z "$(comm -23 "$scratch/acknowledged" "$scratch/stored")" ]
    gap=$("$HERE/tests/live/acks.py" "$scratch/acks" "${step_begun_us:-$(awk 'NR == 1 { print $2 }' "$scratch/acks")}")
    step_begun_us=$(awk '$4 == "ok" { last = $3 } END { print last }' "$scratch/acks")
    failed_logins=$(grep -c error "$scratch/logins" || :)
    echo "$1: $gap; $failed_logins of $(wc -l <"$scratch/logins") logins failed; none of $(wc -l <"$scratch/acknowledged") rows is lost"
    if grep -Ei 'password|pg_hba|certificate|channel binding' "$scratch/logins"; then false; fi
}

# Prints the names of all problems and notes.
named_problems() {
    on db1 "rmctl status --json || :" |
        python3 -c 'import json, sys; print(*sorted({problem["name"] for problem in json.load(sys.stdin)["named_problems"]}))'
}

status_names() {
    [[ " $(named_problems) " == *" $1 "* ]]
}

has_new_module() {
    on db1 "rmctl status --survivable | grep 'Fence module: active on db1, db2'" && ! status_names module_outdated
}

# Prints the changelog's command that begins with these words.
changelog_command() {
    sed -n '/^## 0.10.0/,/^## 0.9.0/p' "$HERE/CHANGELOG.md" | grep -o "\`$1[^\`]*" | sed -n '1s/`//p' | grep .
}

# Keeps the password that raftmgr's role has under 0.9.0.
remember_password() {
    on db1 "cp /etc/raftmgr/pgpass /root/old.pgpass"
    old_password_works
}

old_password_works() {
    on db1 "PGPASSFILE=/root/old.pgpass psql -Xwc '' -h db2 -U repmgr repmgr"
}

# has_safe_defaults PRIMARY STANDBY
has_safe_defaults() {
    await has_new_module
    ask "$2" "SHOW primary_conninfo" | grep -E "channel_binding='?require|sslmode='?verify-full"
    [ "$(ask "$1" "SELECT bool_and(ssl) FROM pg_stat_activity JOIN pg_stat_ssl USING (pid)
        WHERE usename = 'repmgr' AND client_addr IS NOT NULL")" = t ]
    on db1 "rmctl status --json" | python3 -c 'import json, sys
status = json.load(sys.stdin)
sys.exit(status["format"]["agreed"] != 8 or not status["members"][2]["untrusted"])'
    if old_password_works; then false; fi
    on db1 "rmctl status"
    await has_no_problem
}

# Each promotion leaves that note.
has_no_problem() {
    [[ $(named_problems) =~ ^(statistics_reset)?$ ]]
}

# survives_power_cut PRIMARY STANDBY: afterwards the old primary is a standby, and the backups of 0.9.0 restore the new timeline.
survives_power_cut() {
    $HOSTS cut "$1"
    await on "$2" "rmctl status | grep 'accepts writes on $2'"
    application_survives "a power cut" "$2"
    $HOSTS boot "$1"
    await on "$2" "rmctl status --survivable"
    on "$2" "rmctl restore --drill"
}
