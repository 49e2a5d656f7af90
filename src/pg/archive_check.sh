#!/bin/sh
# archive_check.sh DIRECTORY COPY COMMAND - runs a restore command as PostgreSQL would, and removes the copy.
cd "$1" || exit 1
export PGDATA="$1"
# Waits for a call by the server (worker/archive_get.c). The command does not inherit the lock, because it may leave a process behind.
command exec 9<pg_wal && flock 9
/bin/sh -c "$3" >&2 9<&-
status=$?
rm -f "$2"
exit $status
