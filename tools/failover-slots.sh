#!/bin/sh
# failover-slots.sh - builds the extension pg_failover_slots for the system's PostgreSQL 13 to 16, for the live tests.
#
# The source is the package of Debian 13. The library goes to build/deps/failover-slots/MAJOR, and nothing is installed.
set -eu
umask 022

NAME=failover-slots
HERE=$(cd "$(dirname "$0")/.." && pwd)
ROOT=$HERE/build/deps/failover-slots
# shellcheck source=tools/debian.sh
. "$HERE/tools/debian.sh"

"$HERE/tools/server-headers.sh" find "$@" | while IFS=: read -r major config headers _; do
    library=$ROOT/$major/pg_failover_slots.so
    if [ "$major" -ge 17 ] || [ -e "$library" ]; then
        continue
    fi
    if [ ! -d "$ROOT/src/tree" ]; then
        fetch_source trixie pg-failover-slots
        unpack_source
        rm -rf "$ROOT/apt"
    fi
    mkdir -p "$ROOT/$major"
    ${CC:-cc} -O1 -fno-strict-aliasing -fwrapv -D_GNU_SOURCE -fPIC -shared -I"$headers" -I"$("$config" --includedir)" \
        -o "$library" "$ROOT/src/tree/pg_failover_slots.c" -lpq
    say "built ${library#"$HERE/"}"
done
