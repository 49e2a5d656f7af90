#!/bin/sh
# tarball.sh VERSION - builds programs for distributions without a package: build/raftmgr-VERSION-linux-MACHINE.tar.gz.
#
# They are built in a Debian 11 below build/deps, so they need glibc 2.31 or newer. Of the other libraries they need libpq alone,
# which belongs to PostgreSQL. The rest is linked statically: distributions have different versions of it. OpenSSL is Debian 12's,
# because Debian 11's gets no corrections any more. They have no HTTP: libmicrohttpd would bring GnuTLS along.
# Remove build/deps/debian-11 to get the newest one.
set -eu
# What raftmgr's own make was told is not meant for these.
unset MAKEFLAGS MFLAGS MAKELEVEL BUILD CFLAGS LDFLAGS

VERSION=$1
SUITE=bullseye
OPENSSL_SUITE=bookworm
PACKAGES="ca-certificates gcc make pkg-config libuv1-dev libjansson-dev liblz4-dev libpq-dev dpkg-dev perl autoconf automake libtool"
NAME=tarball
HERE=$(cd "$(dirname "$0")/.." && pwd)
ROOT=$HERE/build/deps/openssl
SYSTEM=$HERE/build/deps/debian-11
PREFIX=/opt/openssl
# shellcheck source=tools/debian.sh
. "$HERE/tools/debian.sh"

# --- in Debian 11 ----------------------------------------------------------------------------------------------------

build_openssl() {
    [ ! -e "$PREFIX/lib/libssl.a" ] || return 0
    fetch_source "$OPENSSL_SUITE" openssl
    unpack_source
    say "building OpenSSL $version"
    (
        cd "$ROOT/src/tree"
        ./config no-shared no-tests no-module no-legacy no-engine no-dso \
            --prefix="$PREFIX" --libdir=lib --openssldir=/etc/ssl
        make -j2 build_libs
        make install_dev
    ) >"$ROOT/log" 2>&1 || die "could not build OpenSSL, see $ROOT/log"
    rm -rf "$ROOT/src"
}

# --exclude-libs: libpq brings the system's own OpenSSL into the process, and must not find the names of ours.
build_programs() {
    libraries=$(dirname "$(gcc -print-file-name=libuv_a.a)")
    stage=$HERE/stage
    make -j2 install DESTDIR="$stage" HTTP=no LDFLAGS=-Wl,--exclude-libs,ALL \
        LIB_UV="$libraries/libuv_a.a -pthread -ldl -lrt" \
        LIB_JSON="$libraries/libjansson.a" \
        LIB_LZ4="$libraries/liblz4.a" \
        LIB_TLS="$PREFIX/lib/libssl.a $PREFIX/lib/libcrypto.a -pthread -ldl"
    strip "$stage"/usr/local/bin/raftmgr-* "$stage/usr/local/bin/rmctl"
    strip --strip-debug "$stage/usr/local/bin/raftmgrd" # it names the functions of a backtrace from its symbol table
    tar -C "$stage" --owner=0 --group=0 -czf "$HERE/raftmgr.tar.gz" usr
}

# --- on this host ----------------------------------------------------------------------------------------------------

make_system() {
    [ ! -e "$SYSTEM.complete" ] || return 0
    [ -n "$(command -v debootstrap)" ] || install debootstrap
    say "installing Debian 11 into $SYSTEM"
    rm -rf "$SYSTEM"
    mkdir -p "$(dirname "$SYSTEM")"
    debootstrap --variant=minbase --include="$(echo "$PACKAGES" | tr ' ' ,)" "$SUITE" "$SYSTEM" "$(mirror)" >"$SYSTEM.log" ||
        die "could not install Debian 11, see $SYSTEM.log"
    : >"$SYSTEM.complete"
}

if [ "$VERSION" = inside ]; then
    cd "$HERE"
    mkdir -p "$ROOT"
    "$HERE/tools/libraft.sh"
    build_openssl
    export PKG_CONFIG_PATH="$PREFIX/lib/pkgconfig"
    build_programs
    exit
fi
[ "$(id -u)" -eq 0 ] || die "this needs root, to change into the other system"
make_system
tree=$SYSTEM/root/raftmgr
mkdir -p "$SYSTEM/root/deps"
rm -rf "$tree"
mkdir -p "$tree/build"
(cd "$HERE" && tar -c --exclude=./build --exclude=./.git --exclude=./jepsen/store .) | tar -x -C "$tree"
ln -s /root/deps "$tree/build/deps"
cp /etc/resolv.conf "$SYSTEM/etc/resolv.conf"
chroot "$SYSTEM" /root/raftmgr/tools/tarball.sh inside
tar -xzf "$tree/raftmgr.tar.gz" -C "$SYSTEM"
for program in raftmgrd rmctl raftmgr-worker; do
    chroot "$SYSTEM" "/usr/local/bin/$program" --version || die "$program does not run on Debian 11"
done
target=$HERE/build/raftmgr-$VERSION-linux-$(uname -m).tar.gz
mv "$tree/raftmgr.tar.gz" "$target"
rm -rf "$tree"
echo "$target"
