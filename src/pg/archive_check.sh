#!/bin/sh
# archive_check.sh DIRECTORY COPY COMMAND - runs a restore command as PostgreSQL would, and removes the copy.
cd "$1" || exit 1
export PGDATA="$1"
/bin/sh -c "$3" >&2
status=$?
rm -f "$2"
exit $status
