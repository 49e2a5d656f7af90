#!/bin/sh
# arm64.sh - provides what `make test-arm64` needs on another architecture: Debian's cross compiler, qemu-user, and below
# build/deps/arm64 the libraries with their headers, and libraft.
#
# The libraries are only unpacked, so dpkg gets no further architecture. qemu-user registers no format with the kernel.
set -eu
umask 022

NAME=arm64
HERE=$(cd "$(dirname "$0")/.." && pwd)
ROOT=$HERE/build/deps/arm64
SYSROOT=$ROOT/root
TRIPLET=aarch64-linux-gnu
LIBRARIES="libc6-dev libuv1-dev libjansson-dev libssl-dev liblz4-dev libpq-dev libmicrohttpd-dev libkrb5-dev libcunit1-dev"
# shellcheck source=tools/debian.sh
. "$HERE/tools/debian.sh"

unpack_libraries() {
    rm -rf "$ROOT"
    ARCHITECTURE=arm64
    configure_apt deb "$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)"
    headers=$(private_apt apt-cache pkgnames postgresql-server-dev-1)
    say "fetching the libraries for arm64 from $MIRROR"
    # shellcheck disable=SC2086 # a list of words
    private_apt apt-get -q=2 -y --download-only --no-install-recommends install $LIBRARIES || die "could not fetch the libraries"
    # The server's headers come without the compilers that their package depends on.
    [ "$(id -u)" -ne 0 ] || chown _apt "$ROOT/apt/cache/archives"
    (cd "$ROOT/apt/cache/archives" && private_apt apt-get -q=2 download "$headers") || die "could not fetch $headers"
    for package in "$ROOT"/apt/cache/archives/*.deb; do
        dpkg-deb -x "$package" "$SYSROOT.new"
    done
    # An absolute link would lead to this machine's own libraries.
    find "$SYSROOT.new" -type l -lname '/*' | while read -r link; do
        ln -sfnr "$SYSROOT.new$(readlink "$link")" "$link"
    done
    rm -rf "$ROOT/apt"
    mv "$SYSROOT.new" "$SYSROOT"
}

absent=$(missing gcc-$TRIPLET libc6-dev-arm64-cross qemu-user)
# shellcheck disable=SC2086
[ -z "$absent" ] || install $absent
[ -d "$SYSROOT" ] || unpack_libraries
CC="$TRIPLET-gcc --sysroot=$SYSROOT" PKG_CONFIG_SYSROOT_DIR=$SYSROOT PKG_CONFIG_LIBDIR=$SYSROOT/usr/lib/$TRIPLET/pkgconfig \
    "$HERE/tools/libraft.sh" "$ROOT" $TRIPLET
