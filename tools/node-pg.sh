#!/bin/sh
# node-pg.sh - puts the modules of Debian's node-postgres below build/deps/node-pg, for tests.
#
# Nothing is installed, because the package conflicts with a Node.js from another source. That Node.js could not load the
# binding of pg-native either, so it is left out.
set -eu
umask 022

NAME=node-pg
HERE=$(cd "$(dirname "$0")/.." && pwd)
PREFIX=$HERE/build/deps/node-pg
ROOT=$PREFIX-download
# shellcheck source=tools/debian.sh
. "$HERE/tools/debian.sh"

[ ! -d "$PREFIX" ] || exit 0
rm -rf "$ROOT"
configure_apt deb bookworm
packages=$(private_apt apt-cache depends --important --recurse node-split2 node-xtend | grep '^node-')
mkdir "$ROOT/packages"
[ "$(id -u)" -ne 0 ] || chown _apt "$ROOT/packages"
# shellcheck disable=SC2086 # a list of words
(cd "$ROOT/packages" && private_apt apt-get -q=2 download node-pg $packages) || die "could not fetch node-pg"
for package in "$ROOT/packages"/*.deb; do
    dpkg-deb -x "$package" "$ROOT/tree"
done
mv "$ROOT/tree/usr/share/nodejs" "$PREFIX"
rm -rf "$ROOT"
