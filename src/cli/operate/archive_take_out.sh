#!/bin/sh
# archive_take_out.sh - moves the file $2 out of the archive. It runs behind archive_aside.sh.
#
# The files of all clusters have the same names, so the directory must have only one archive. pgBackRest and Barman
# divide theirs into folders. A base backup has such files too, in its pg_wal.
#
# A placeholder takes the place of a history file, unless that was the newest: a restore would stop at the gap.
all=$(find . -name '*raftmgr-aside' -prune -o -name pg_wal -prune -o -type f -print |
    LC_ALL=C grep -E '/[0-9A-F]{8}([.]history|[0-9A-F]{16})[^/]*$')
archives=$(printf '%s\n' "$all" | LC_ALL=C sed -E -e 's,/[^/]*$,,' -e 's,/[0-9A-F]{16}$,,' \
    -e 's,/(wals|streaming|incoming|errors)$,,' | sort -u)
[ "$(printf '%s\n' "$archives" | wc -l)" -le 1 ] || {
    printf '%s has several archives. Name the one of this cluster:\n%s\n' "$PWD" "$archives" >&2; exit 1; }
files=$(printf '%s\n' "$all" | grep "/$2[^/]*\$" | grep -v '[.]backup[^/]*$')
[ -n "$files" ] || { echo "there is no file $2 in $PWD" >&2; exit 1; }
IFS='
'
for file in $files; do
    # shellcheck disable=SC2010 # names of history files are plain
    newest=$(LC_ALL=C ls "${file%/*}" | grep '^[0-9A-F]*[.]history$' | tail -n 1)
    aside "$file"
    if [ "$3" = yes ] && [ "${file##*/}" = "$2.history" ] && [ "$newest" != "$2.history" ]; then
        printf '1\t0/28\treserved\n' >"$file" && sync "$file" || exit 1
    fi
done
