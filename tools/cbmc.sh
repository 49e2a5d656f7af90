#!/bin/sh
# cbmc.sh - fetches the verifier CBMC and the SAT solver CaDiCaL from Debian 13 into build/deps/cbmc, for `make prove`.
# Debian 12 has no CBMC. The programs run with the C library of Debian 13, which is fetched too, so each release uses the
# same versions. Only Python and the compiler, whose preprocessor and headers CBMC needs, are installed.
set -eu
umask 022

NAME=cbmc
HERE=$(cd "$(dirname "$0")/.." && pwd)
ROOT=$HERE/build/deps/cbmc

# shellcheck source=tools/debian.sh
. "$HERE/tools/debian.sh"

lacking=$(missing gcc libc6-dev python3)
# shellcheck disable=SC2086 # a list of words
[ -z "$lacking" ] || install $lacking

[ ! -e "$ROOT/complete" ] || exit 0
rm -rf "$ROOT"
configure_apt deb trixie
say "fetching cbmc and cadical from $MIRROR"
mkdir -p "$ROOT/packages" "$ROOT/bin"
[ "$(id -u)" -ne 0 ] || chown _apt "$ROOT/packages"
(cd "$ROOT/packages" && private_apt apt-get -q=2 download cbmc cadical minisat libc6 libgcc-s1 libstdc++6) ||
    die "could not fetch them"
for package in "$ROOT/packages"/*.deb; do
    dpkg-deb -x "$package" "$ROOT"
done
rm -rf "$ROOT/apt" "$ROOT/packages"

# LD_LIBRARY_PATH would also reach the preprocessor, which needs the system's own libraries.
for program in cbmc cadical; do
    cat >"$ROOT/bin/$program" <<'WRAPPER'
#!/bin/sh
usr=${0%/*}/../usr
for loader in "$usr"/lib/*/ld-linux*.so.*; do
    exec "$loader" --library-path "${loader%/*}:$usr/lib" "$usr/bin/${0##*/}" "$@"
done
WRAPPER
    chmod +x "$ROOT/bin/$program"
    "$ROOT/bin/$program" --version >/dev/null || die "$program of Debian 13 does not run on this system"
done
touch "$ROOT/complete"
