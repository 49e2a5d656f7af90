#!/bin/sh
# failover-slots.sh - builds the extension pg_failover_slots for the system's PostgreSQL 13 to 16, for the live tests.
#
# The source is the package of Debian 13. The library goes to build/deps/failover-slots/MAJOR, and nothing is installed.
# It fails if there is no such server with headers, unless the first argument is --optional.
set -eu
umask 022

NAME=failover-slots
HERE=$(cd "$(dirname "$0")/.." && pwd)
ROOT=$HERE/build/deps/failover-slots
# shellcheck source=tools/debian.sh
. "$HERE/tools/debian.sh"

optional=false
if [ "${1-}" = --optional ]; then
    optional=true
    shift
fi
servers=$("$HERE/tools/server-headers.sh" find "$@" | awk -F: '$1 < 17')
if [ -z "$servers" ]; then
    say "nothing was built, because no PostgreSQL 13 to 16 has its server headers here"
    $optional && exit 0
    say "install one of these versions, and run \"make deps\", which fetches the headers"
    exit 1
fi

echo "$servers" | while IFS=: read -r major config headers _; do
    library=$ROOT/$major/pg_failover_slots.so
    if [ -e "$library" ]; then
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
