#!/bin/sh
# archive_fill.sh - gives a streamed archive the history files that it lacks. archive_script.c describes the arguments.
#
# A file for Barman goes into `streaming`, from where Barman takes it into `wals`. $2 is the primary's timeline. It and
# its ancestors get their real history. A placeholder is never the newest one, which a restore would follow.
cd -- "$1" || exit 1
case $PWD in */streaming | */wals) [ -d ../streaming ] && [ -d ../wals ] && cd .. ;; esac
to=. from=.
[ -d streaming ] && [ -d wals ] && to=streaming from='streaming wals'
# shellcheck disable=SC2086 # $from is a list of directories
numbers=$(find $from -maxdepth 2 -name '[0-9A-F]*' | sed -n -e 's|.*/\([0-9A-F]\{8\}\)\.history$|\1|p' \
    -e 's|.*/\([0-9A-F]\{8\}\)[0-9A-F]\{16\}[.a-z0-9]*$|\1|p' | LC_ALL=C sort -u)
[ -n "$numbers" ] || { echo "there is no WAL archive in $PWD" >&2; exit 1; }
at=$((0x$(echo "$numbers" | head -n 1))) last=$((0x$(echo "$numbers" | tail -n 1)))
while [ $((at += 1)) -le $last ]; do
    name=$(printf %08X.history $at)
    # shellcheck disable=SC2086
    find $from -maxdepth 1 -name "$name*" ! -name '*.tmp' | grep -q . && continue
    echo "$PWD lacks $name" >&2
    rows=$(printf %s "$4" | awk -v at=$at -v own="$2" '$1 == at { real = 1 }
        $1 ~ /^[0-9]+$/ && $1 < at { rows = rows $0 "\n" } END { if (real || own == at) printf "%s", rows }')
    [ -n "$rows" ] || [ $at -lt $last ] || {
        echo "the history of timeline $at is not known here: run this on the cluster's primary" >&2; exit 1; }
    [ "$3" = yes ] || continue
    printf '%s\n' "${rows:-$(printf '1\t0/28\treserved')}" >"$to/$name.tmp" && sync "$to/$name.tmp" &&
        mv "$to/$name.tmp" "$to/$name" && sync $to || exit 1
done
[ $last -gt "$5" ] || { echo "$PWD ends at timeline $last: let its receiver catch up" >&2; exit 1; }
[ $to = . ] || [ "$3" != yes ] || echo 'the next run of "barman cron" takes new files in' >&2
