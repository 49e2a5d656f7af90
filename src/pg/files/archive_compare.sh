#!/bin/sh
# archive_compare.sh DIRECTORY FILE COPY RESTORE_COMMAND PATH... - compares a WAL file with the archive's copy.
#
# It exits with 0 if they are equal, with 3 if they differ, and with 1 if the archive has no copy that it can read.
cd "$1" || exit 1; own=$2; copy=$3; restore=$4; status=1; shift 4
for path; do
    # shellcheck disable=SC3013 # dash, bash and BusyBox have -ef
    [ "$path" -ef "$own" ] && continue
    cmp -s "$path" "$own" || gzip -dc <"$path" | cmp -s - "$own" && exit 0
    [ -r "$path" ] && status=3
done
trap 'rm -f "$copy"' EXIT; rm -f "$copy"
sh -c "$restore" && [ -f "$copy" ] || exit $status
cmp -s "$copy" "$own" || exit 3
