#!/bin/sh
# vip-manager.sh - unpacks vip-manager 5 from Debian 14 into build/deps/vip-manager, for a live test. Nothing is installed: Debian's
# package would start a service. Older versions keep the address while raftmgrd does not answer.
set -eu

NAME=vip-manager
HERE=$(cd "$(dirname "$0")/.." && pwd)
ROOT=$HERE/build/deps/vip-manager
SUITE=forky
PACKAGE=vip-manager2

# shellcheck source=tools/debian.sh
. "$HERE/tools/debian.sh"

! "$ROOT/usr/bin/vip-manager" --version 2>/dev/null | grep -q '^version: [5-9]' || exit 0
configure_apt deb "$SUITE"
say "fetching $PACKAGE of $SUITE from $MIRROR"
mkdir -p "$ROOT/packages"
[ "$(id -u)" -ne 0 ] || chown _apt "$ROOT/packages"
(cd "$ROOT/packages" && private_apt apt-get -q=2 download "$PACKAGE") || die "could not fetch $PACKAGE"
dpkg-deb -x "$ROOT/packages/$PACKAGE"_*.deb "$ROOT"
rm -rf "$ROOT/apt" "$ROOT/packages"
