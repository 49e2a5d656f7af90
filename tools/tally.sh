#!/bin/bash
# tally.sh LOGS NAME=COMMAND... - runs the steps of a test run and adds up what passed, failed and was skipped.
#
# A step that counts says so in its last line of the form "N passed, N failed" or "N passed, N failed, N skipped". Any other
# step is one test, which is skipped if it prints a line "NAME: skipped, WHY". A step that fails without having counted a
# failure is one failure. What a step printed is kept in LOGS/NAME.log.
#
# NAME&=COMMAND runs beside the next step, and is shown after it. That is for a long step that uses one core.
set -u

logs=$1
shift
mkdir -p "$logs"
passed=0
failed=0
skipped=0
beside=

# count NAME STATUS BEGAN
count() {
    local name=$1 status=$2 began=$3 counted good bad left
    counted=$(grep -oE '[0-9]+ passed, [0-9]+ failed(, [0-9]+ skipped)?' "$logs/$name.log" | tail -n 1)
    read -r good _ bad _ left _ <<<"${counted:-0 passed, 0 failed}"
    left=${left:-0}
    if [ "$status" -ne 0 ] && [ "$bad" -eq 0 ]; then
        bad=1
        echo "== $name failed with status $status" >&2
    elif [ "$status" -eq 0 ] && [ -z "$counted" ]; then
        if grep -qE '^[a-z-]+: skipped, ' "$logs/$name.log"; then left=1; else good=1; fi
    fi
    passed=$((passed + good))
    failed=$((failed + bad))
    skipped=$((skipped + left))
    echo "== $name: $good passed, $bad failed, $left skipped, $((SECONDS - began)) s"
}

for step in "$@"; do
    name=${step%%=*}
    if [ "$name" != "${name%&}" ]; then
        beside=${name%&}
        bash -c "${step#*=}" >"$logs/$beside.log" 2>&1 &
        continue
    fi
    echo "== $name"
    began=$SECONDS
    bash -c "${step#*=}" 2>&1 | tee "$logs/$name.log"
    count "$name" "${PIPESTATUS[0]}" "$began"
    if [ -n "$beside" ]; then
        echo "== $beside"
        wait $!
        status=$?
        cat "$logs/$beside.log"
        count "$beside" "$status" "$began"
        beside=
    fi
done
echo "$passed passed, $failed failed, $skipped skipped"
[ "$failed" -eq 0 ]
