#!/bin/sh
# archive_check.sh DIRECTORY COPY COMMAND LAST - runs a restore command as PostgreSQL would.
#
# It removes the copy, and the file LAST, which has the older result of the server's own call.
cd "$1" || exit 1
export PGDATA="$1"
# Waits for a call by the server (worker/archive_get.c). The command does not inherit the lock, because it may leave a process behind.
command exec 9<pg_wal && flock 9
/bin/sh -c "$3" >&2 9<&-
status=$?
rm -f "$2" "$4"
exit $status
