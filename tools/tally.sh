#!/bin/bash
# tally.sh LOGS NAME=COMMAND... - runs the steps of a test run and adds up what passed, failed and was skipped.
#
# A step that counts says so in its last line of the form "N passed, N failed" or "N passed, N failed, N skipped". Any other
# step is one test, which is skipped if it prints a line "NAME: skipped, WHY". A step that fails without having counted a
# failure is one failure. Each step gets one line, and one more for each reason to skip a test. What it printed is kept in
# LOGS/NAME.log, and the end of that is shown if the step has failed.
#
# A row of steps NAME&=COMMAND runs one by one beside the steps that follow, with the processor time that these leave. The
# word "wait", or the end, waits for them and counts them. That is for steps that compute, and have no time limit.
# The word "start" only ends a row, so that the next row runs beside it.
#
# PERMITTED_SKIPS may name files with one text on each line. A skip whose reason contains none of them is then a failure.
set -u

read -ra permits <<<"${PERMITTED_SKIPS-}"
unset PERMITTED_SKIPS

logs=$1
shift
mkdir -p "$logs"
passed=0
failed=0
skipped=0
culprits=
queued=()
beside=()

# reasons NAME - the lines in which a step says why it has skipped a test.
reasons() {
    grep -aE 'skipped[,:] [^0-9]|left out: ' "$logs/$1.log"
}

# forbidden_skips NAME SKIPPED - how many of a step's skips are not permitted. One without a reason is not.
forbidden_skips() {
    local given others
    given=$(reasons "$1" | wc -l)
    others=$(reasons "$1" | grep -cvFf <(grep -hv '^#\|^ *$' "${permits[@]}"))
    others=$((others + (given < $2 ? $2 - given : 0)))
    echo $((others < $2 ? others : $2))
}

# count NAME STATUS SECONDS
count() {
    local name=$1 status=$2 seconds=$3 counted good bad left forbidden=0
    counted=$(grep -oE '[0-9]+ passed, [0-9]+ failed(, [0-9]+ skipped)?' "$logs/$name.log" | tail -n 1)
    read -r good _ bad _ left _ <<<"${counted:-0 passed, 0 failed}"
    left=${left:-0}
    if [ "$status" -ne 0 ] && [ "$bad" -eq 0 ]; then
        bad=1
    elif [ "$status" -eq 0 ] && [ -z "$counted" ]; then
        if grep -qE '^[a-z-]+: skipped, ' "$logs/$name.log"; then left=1; else good=1; fi
    fi
    [ ${#permits[@]} -eq 0 ] || forbidden=$(forbidden_skips "$name" "$left")
    bad=$((bad + forbidden))
    left=$((left - forbidden))
    [ "$bad" -eq 0 ] || culprits="$culprits $name"
    passed=$((passed + good))
    failed=$((failed + bad))
    skipped=$((skipped + left))
    echo "== $name: $good passed, $bad failed, $left skipped, $seconds s"
    [ $((left + forbidden)) -eq 0 ] || reasons "$name" | sed 's/^/    /'
    [ "$forbidden" -eq 0 ] || echo "    A skip counts as a failure unless its reason is in ${permits[*]}."
}

# run_idle LOGS STEP... - in a session of its own, since Linux may share the processors out by session first.
run_idle() {
    local logs=$1 step name began
    shift
    { echo 19 >/proc/self/autogroup; chrt --idle --pid 0 $$; } 2>/dev/null
    for step in "$@"; do
        name=${step%%&=*}
        began=$SECONDS
        bash -c "${step#*=}" >"$logs/$name.log" 2>&1
        echo "$? $((SECONDS - began))" >"$logs/$name.end"
    done
}

start_queued() {
    [ ${#queued[@]} -gt 0 ] || return 0
    setsid bash -c "$(declare -f run_idle); run_idle \"\$@\"" tally "$logs" "${queued[@]}" &
    queued=()
}

# Once only they are left, the machine's other work must not starve them.
end_idling() {
    local row pid
    for row in $(jobs -p); do
        echo 0 >"/proc/$row/autogroup"
        for pid in $(pgrep --session "$row"); do
            chrt --other --pid 0 "$pid"
        done
    done
}

show_beside() {
    local name status seconds
    end_idling 2>/dev/null
    wait
    for name in "${beside[@]}"; do
        read -r status seconds <"$logs/$name.end" || status=1 seconds=0
        count "$name" "$status" "$seconds"
    done
    beside=()
}

# Ends each row, and then its process group, which does not exist until the row has called setsid. The rows are taken from
# the shell's list of jobs, because a signal can come between the fork and a command that would record the row.
end_rows() {
    local row
    for row in $(jobs -p); do
        kill -- "$row" "-$row" 2>/dev/null
    done
}

trap end_rows EXIT
trap 'exit 130' INT
echo "The output of each step is in $logs."
for step in "$@" wait; do
    name=${step%%=*}
    if [ "$name" != "${name%&}" ]; then
        rm -f "$logs/${name%&}".{log,end}
        queued+=("$step")
        beside+=("${name%&}")
        continue
    fi
    start_queued
    [ "$step" != start ] || continue
    if [ "$step" = wait ]; then
        show_beside
        continue
    fi
    [ ! -t 1 ] || printf '== %s\r' "$name"
    began=$SECONDS
    bash -c "${step#*=}" >"$logs/$name.log" 2>&1
    count "$name" $? $((SECONDS - began))
done
for name in $culprits; do
    echo "== $name has failed; the end of $logs/$name.log:"
    tail -n 100 "$logs/$name.log" | sed 's/^/    /'
done
echo "$passed passed, $failed failed, $skipped skipped"
[ "$failed" -eq 0 ]
