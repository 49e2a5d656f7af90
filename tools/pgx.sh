#!/bin/sh
# pgx.sh - puts Go and the sources of pgx 4.18 below build/deps/pgx, for the live scenario `drivers`.
#
# Both are packages of Debian 13, because the pgx of Debian 12 is too old. Nothing is installed.
set -eu
umask 022

NAME=pgx
HERE=$(cd "$(dirname "$0")/.." && pwd)
PREFIX=$HERE/build/deps/pgx
ROOT=$PREFIX-download
# shellcheck source=tools/debian.sh
. "$HERE/tools/debian.sh"

if [ ! -d "$PREFIX" ]; then
    rm -rf "$ROOT"
    configure_apt deb trixie
    packages=$(private_apt apt-cache depends --important --recurse golang-go golang-github-jackc-pgx-v4-dev |
        grep -E '^golang-(go$|[0-9.]+-(go|src)$|github-jackc-|golang-x-(crypto|text|sys)-)')
    mkdir "$ROOT/packages"
    [ "$(id -u)" -ne 0 ] || chown _apt "$ROOT/packages"
    # shellcheck disable=SC2086 # a list of words
    (cd "$ROOT/packages" && private_apt apt-get -q=2 download $packages) || die "could not fetch Go and pgx"
    for package in "$ROOT/packages"/*.deb; do
        dpkg-deb -x "$package" "$ROOT/tree"
    done
    mv "$ROOT/tree/usr" "$PREFIX"
    rm -rf "$ROOT"
fi
say "Go and pgx are in ${PREFIX#"$HERE/"}"
