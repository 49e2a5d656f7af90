#!/bin/sh
# patroni.sh - fetches Patroni and check_patroni from Debian 14 into build/deps/patroni, for tests, and Consul from Debian 11,
# the last release that has it. Nothing is installed: the packages would start services. All run with the libraries of Debian 12.
#
# No release of Debian has Patroni 5 yet. The tests and the benchmarks take it from the directory that PATRONI_SOURCE names.
set -eu
umask 022

NAME=patroni
HERE=$(cd "$(dirname "$0")/.." && pwd)
ROOT=$HERE/build/deps/patroni

# shellcheck source=tools/debian.sh
. "$HERE/tools/debian.sh"

[ ! -x "$ROOT/usr/bin/consul" ] || exit 0
configure_apt deb forky bullseye
say "fetching patroni, check-patroni and consul from $MIRROR"
mkdir -p "$ROOT/packages"
[ "$(id -u)" -ne 0 ] || chown _apt "$ROOT/packages"
(cd "$ROOT/packages" && private_apt apt-get -q=2 download patroni check-patroni consul) || die "could not fetch them"
mv "$ROOT/packages"/patroni_*.deb "$ROOT/patroni.deb"
dpkg-deb -x "$ROOT/packages"/check-patroni_*.deb "$ROOT"
dpkg-deb -x "$ROOT/packages"/consul_*.deb "$ROOT"
rm -rf "$ROOT/apt" "$ROOT/packages"
