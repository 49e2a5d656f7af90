#!/bin/sh
# libraft.sh [DIRECTORY TRIPLET] - builds libraft into build/deps/libraft, unless it is there.
#
# With arguments, it builds into DIRECTORY/libraft for that architecture, by the cross compiler that CC names.
#
# libraft-source.sh says where the source comes from. Why neither an older libraft nor a distribution's build is good
# enough: docs/decisions/0001-libraft.md.
set -eu
# What raftmgr's own make was told is not meant for libraft's.
unset MAKEFLAGS MFLAGS MAKELEVEL BUILD CFLAGS LDFLAGS

NAME=deps
HERE=$(cd "$(dirname "$0")/.." && pwd)
ROOT=${1:-$HERE/build/deps}
TRIPLET=${2-}
PREFIX=$ROOT/libraft
# shellcheck source=tools/debian.sh
. "$HERE/tools/debian.sh"

unpack() {
    archive=$("$HERE/tools/libraft-source.sh" "$HERE/build/deps")
    version=$(basename "$archive" .tar.gz)
    version=${version#raft-}
    rm -rf "$ROOT/src"
    mkdir -p "$ROOT/src/tree"
    tar -xzf "$archive" -C "$ROOT/src/tree" --strip-components=1 --no-same-owner
}

# Without lz4, which libraft no longer compresses with, and with its assertions, which its own build turns off: a member
# that would go on in a state thought impossible must stop.
# Built in a directory of its own and moved into place at the end, so that half a build is never taken for a whole one.
build() {
    log=$ROOT/libraft-build.log
    say "building libraft $version (output in ${log#"$HERE/"})"
    options=$("$HERE/tools/hardening.sh" "${TRIPLET:+$TRIPLET-}gcc")
    stage=$ROOT/stage
    rm -rf "$stage"
    if ! (
        cd "$ROOT/src/tree" &&
            autoreconf --install &&
            ./configure --prefix="$PREFIX" --libdir="$PREFIX/lib" --disable-shared --enable-static --with-pic \
                --enable-uv --without-lz4 ${TRIPLET:+--host="$TRIPLET"} \
                CFLAGS="-O2 -g -fPIC -UNDEBUG -ffile-prefix-map=$PWD=libraft $options" &&
            make -j"$(nproc)" libraft.la &&
            make install-libLTLIBRARIES install-data DESTDIR="$stage"
    ) >"$log" 2>&1; then
        tail -n 30 "$log" >&2
        die "could not build libraft, see $log"
    fi
    mkdir -p "$PREFIX"
    rm -rf "$PREFIX"
    mv "$stage$PREFIX" "$PREFIX"
    rm -rf "$stage" "$ROOT/src"
    echo "$options" >"$PREFIX/options"
    echo "$version" >"$PREFIX/version"
}

if [ ! -r "$PREFIX/version" ] || [ ! -e "$PREFIX/lib/libraft.a" ]; then
    unpack
    build
fi
