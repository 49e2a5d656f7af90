#!/bin/sh
# libraft-source.sh DIRECTORY - puts the source of libraft there as raft-VERSION.tar.gz, and prints that file's path.
#
# It takes the first of these that is available:
#   1. LIBRAFT_SOURCE, a local copy of the release as an archive or a directory
#   2. the copy in third-party/, which the source archive of a raftmgr release contains
#   3. the copy that an earlier run has left in DIRECTORY
#   4. the release as Debian 13's source package contains it, if apt has a Debian archive
#   5. the authors' own release, or what LIBRAFT_URL names in its place
# Each must match one checksum, so that all members run the same library (docs/decisions/0001-libraft.md).
set -eu
umask 022

VERSION=0.22.1
# This covers the names and contents of the files, because each distributor may compress them differently.
SHA256=2063078943579b8c758f311e5db723806624f69cc9ac39681bfc77892c575d2b
FILE=raft-$VERSION.tar.gz
URL=${LIBRAFT_URL:-https://github.com/cowsql/raft/archive/v$VERSION/$FILE}
SUITE=trixie
NAME=libraft
HERE=$(cd "$(dirname "$0")/.." && pwd)
TARGET=${1:?usage: libraft-source.sh DIRECTORY}/$FILE
# shellcheck source=tools/debian.sh
. "$HERE/tools/debian.sh"

# take COPY [ORIGIN]: checks an archive or a directory, and packs exactly the files that were checked.
take() {
    tree=$ROOT/raft-$VERSION
    mkdir "$tree"
    if [ -d "$1" ]; then
        cp -R "$1/." "$tree"
    else
        tar -xf "$1" -C "$tree" --force-local --strip-components=1 --no-same-owner
    fi || die "could not read ${2-$1}. It must be an archive or a directory with the source of libraft $VERSION"
    rm -rf "$tree/.git" "$tree/.pc" "$tree/debian"
    found=$(cd "$tree" && find . ! -type d -print0 | LC_ALL=C sort -z | xargs -0 sha256sum 2>&1 | sha256sum)
    [ "${found%% *}" = $SHA256 ] ||
        die "${2-$1} is not the unchanged source of libraft $VERSION: its files have the checksum ${found%% *}," \
            "not $SHA256. Name another copy with LIBRAFT_SOURCE=PATH"
    tar -C "$ROOT" --sort=name --owner=0 --group=0 --mode=u+w,go=rX --mtime=2024-01-01T00:00Z \
        -czf - "raft-$VERSION" >"$TARGET.new"
    mv "$TARGET.new" "$TARGET"
}

# Fails if apt has no Debian archive, or if that lacks Debian 13's sources, as a company's partial mirror may.
fetch_from_debian() {
    if (fetch_source $SUITE raft) >"$ROOT/log" 2>&1 && [ -e "$ROOT/src/raft_$VERSION.orig.tar.gz" ]; then
        say "fetched the source from Debian 13"
    else
        tail -n 3 "$ROOT/log"
        return 1
    fi
}

fetch_from_authors() {
    say "fetching $URL"
    if command -v curl >/dev/null; then
        curl --fail --silent --show-error --location --connect-timeout 20 --max-time 300 --output "$ROOT/$FILE" "$URL"
    else
        wget --no-verbose --timeout=20 --tries=1 --output-document="$ROOT/$FILE" "$URL"
    fi
}

mkdir -p "$1"
ROOT=$(mktemp -d "$(realpath "$1")/libraft-source.XXXXXX")
trap 'rm -rf "$ROOT"' EXIT
trap 'exit 1' INT TERM HUP
chmod 755 "$ROOT"

if [ -n "${LIBRAFT_SOURCE-}" ]; then
    take "$LIBRAFT_SOURCE"
elif [ -e "$HERE/third-party/$FILE" ]; then
    take "$HERE/third-party/$FILE"
elif [ -e "$TARGET" ]; then
    take "$TARGET"
elif fetch_from_debian >&2; then
    take "$ROOT/src/raft_$VERSION.orig.tar.gz" "Debian's source package"
elif fetch_from_authors >&2; then
    take "$ROOT/$FILE" "$URL"
else
    die "could not fetch the source with curl or wget. Download $URL on another machine," \
        "and run make again with LIBRAFT_SOURCE=/path/to/$FILE"
fi
echo "$TARGET"
