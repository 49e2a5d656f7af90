#!/bin/sh
# server-headers.sh - the headers of PostgreSQL's server, which the fence is built with.
#
#   find [PG_CONFIG...]  prints MAJOR:PG_CONFIG:HEADERS:PGXS for each of these servers, or of the system's, that has them
#   fetch                unpacks them below build/deps for each of Debian's servers here that lacks them
#
# Debian's postgresql-server-dev-NN is not installed: it needs LLVM, and would upgrade and restart the server.
set -eu

NAME=server-headers
HERE=$(cd "$(dirname "$0")/.." && pwd)
OLDEST=13
# shellcheck source=tools/debian.sh
. "$HERE/tools/debian.sh"

system_configs() {
    set -- /usr/lib/postgresql/*/bin/pg_config /usr/pgsql-*/bin/pg_config
    [ -x "$1" ] || [ -x "$2" ] || set -- "$(command -v pg_config || :)"
    echo "$@"
}

major_of() {
    "$1" --version 2>/dev/null | sed -n 's/^PostgreSQL \([0-9]*\).*/\1/p'
}

describe() {
    major=$(major_of "$1")
    [ "${major:-0}" -ge $OLDEST ] || return 0
    config=$(realpath "$(command -v "$1")")
    debian=usr/include/postgresql/$major/server
    pgxs=${config%/bin/*}/lib/pgxs/src/makefiles/pgxs.mk
    [ -e "$pgxs" ] || pgxs=$("$config" --pgxs)
    # Not each pg_config notices that it was unpacked somewhere else.
    for headers in "${config%/usr/lib/postgresql/*}/$debian" "$("$config" --includedir-server)" \
        "$HERE/build/deps/headers-$major/$debian"; do
        if [ -e "$headers/postgres.h" ] && [ -e "$pgxs" ]; then
            echo "$major:$config:$headers:$pgxs"
            return
        fi
    done
}

fetch() {
    ROOT=$HERE/build/deps/headers-$1
    package=postgresql-server-dev-$1
    version=$(dpkg-query -W -f '${Version}' "postgresql-client-$1" 2>/dev/null) || return 0
    rm -rf "$ROOT"
    mkdir -p "$ROOT/packages"
    [ "$(id -u)" -ne 0 ] || chown _apt "$ROOT/packages"
    say "fetching the headers of PostgreSQL $1"
    # The mirror may not have the installed version any more, or the lists may be old.
    if said=$(exec 2>&1 && cd "$ROOT/packages" && { apt-get -q=2 download "$package=$version" || apt-get -q=2 download "$package" ||
        { as_root apt-get -q=2 update; apt-get -q=2 download "$package"; }; }); then
        dpkg-deb -x "$ROOT/packages"/*.deb "$ROOT"
    else
        echo "$said" >&2
        say "could not fetch $package: there will be no fence for PostgreSQL $1"
    fi
    rm -rf "$ROOT/packages"
}

case ${1-} in
find)
    shift
    # shellcheck disable=SC2046 # a list of words
    [ $# -gt 0 ] || set -- $(system_configs)
    for config in "$@"; do
        describe "$config"
    done
    ;;
fetch)
    for config in /usr/lib/postgresql/*/bin/pg_config; do
        major=$(major_of "$config")
        [ "${major:-0}" -lt $OLDEST ] || [ -n "$(describe "$config")" ] || fetch "$major"
    done
    ;;
*) die "say find or fetch" ;;
esac
