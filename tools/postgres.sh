#!/bin/sh
# postgres.sh MAJOR [extended] - puts PostgreSQL of that major below build/deps/postgresql-MAJOR, for tests with versions
# that this system does not package. It takes a minute, and nothing is installed but patchelf.
#
# The programs are those of the Debian release that packages this major, and debian.sh says how they are fetched. They
# need the libraries of their release. So these are unpacked beside them, with the C library if it is newer than this
# system's, and patchelf writes into each program where they are. No Debian release has 14 and 16: these come from
# conda-forge, by micromamba.
#
# With "extended", it is a copy for `make test-module`, in build/deps/extended-MAJOR: with PostGIS, pg_cron, PL/Python,
# PL/Perl, and the test suites of the source package in suites/. The system's own major gets such a copy too, because
# installing these packages would upgrade and restart its server. The copies of 14 and 16 get only PostGIS.
set -eu
umask 022

MAJOR=${1:-}
NAME=postgres
HERE=$(cd "$(dirname "$0")/.." && pwd)
EXTENDED=${2:-}
PREFIX=$HERE/build/deps/${EXTENDED:-postgresql}-$MAJOR
# The programs have to stay where they were unpacked. So $PREFIX is a link, which is made last: half a copy is never taken
# for a whole one.
TREE=$HERE/build/deps/tree-$MAJOR${EXTENDED:+-$EXTENDED}
ROOT=$TREE/download
# shellcheck source=tools/debian.sh
. "$HERE/tools/debian.sh"

case $MAJOR in
13) releases=bullseye ;;
14 | 16) releases= ;;
15) releases=bookworm ;;
17) releases=trixie ;;
18) releases=forky ;;
19) releases="experimental sid" ;;
*) die "say a major version from 13 to 19" ;;
esac
case $EXTENDED in
"" | extended) ;;
*) die "after the version may come \"extended\"" ;;
esac

# These packages, and all libraries that they need. Those of the JIT compiler and of PostGIS's rasters and solids, which
# are larger than all of it, are left out.
with_libraries() {
    wanted=$*
    while :; do
        # shellcheck disable=SC2086 # a list of words
        more=$({
            printf '%s\n' $wanted
            private_apt apt-cache depends --important $wanted |
                sed -n 's/^ *|\{0,1\}\(Pre\)\{0,1\}Depends: \(lib[^ ]*\|zlib1g\|perl-modules-.*\)$/\2/p' |
                grep -v '^libllvm\|^libgdal\|^libsfcgal'
        } | sort -u | tr '\n' ' ')
        [ "$more" != "$wanted" ] || break
        wanted=$more
    done
    echo "$wanted"
}

# The tests preload a library of their own into the servers. It needs this system's C library or a newer one.
drop_old_c_library() {
    package=$(find "$ROOT/packages" -name 'libc6_*.deb')
    here=$(dpkg-query -W -f '${Version}\n' libc6 | head -n 1)
    if dpkg --compare-versions "$(dpkg-deb -f "$package" Version)" lt "$here"; then
        rm "$package"
    fi
}

# The control file of PostGIS gets its name when the package is installed.
add_suites() {
    ln -s postgis-3.control "$TREE/usr/share/postgresql/$MAJOR/extension/postgis.control"
    [ -n "$(command -v bzip2)" ] || install bzip2
    fetch_source "${releases%% *}" "postgresql-$MAJOR"
    mkdir "$programs/suites"
    tar -xf "$ROOT/src"/*.orig.tar.bz2 -C "$programs/suites" --strip-components=3 --wildcards \
        '*/src/test/regress' '*/src/test/isolation'
}

unpack_from_debian() {
    [ -n "$(command -v patchelf)" ] || install patchelf
    # shellcheck disable=SC2086
    configure_apt deb $releases
    # The pgBackRest of an older system does not know these versions.
    case $MAJOR in
    17 | 18) backup=pgbackrest ;;
    *) backup= ;;
    esac
    extensions="postgresql-$MAJOR-postgis-3 postgresql-$MAJOR-postgis-3-scripts postgresql-$MAJOR-cron"
    extensions="$extensions postgresql-plpython3-$MAJOR postgresql-plperl-$MAJOR"
    packages=$(with_libraries "postgresql-$MAJOR" "postgresql-client-$MAJOR" ${backup:+"$backup"} ${EXTENDED:+"$extensions"})
    packages="$packages postgresql-server-dev-$MAJOR" # the headers for the fence, without their compilers
    mkdir -p "$ROOT/packages"
    [ "$(id -u)" -ne 0 ] || chown _apt "$ROOT/packages"
    say "fetching PostgreSQL $MAJOR of Debian's $releases from $MIRROR"
    # shellcheck disable=SC2086
    (cd "$ROOT/packages" && private_apt apt-get -q=2 download $packages) || die "could not fetch PostgreSQL $MAJOR"
    drop_old_c_library
    for package in "$ROOT/packages"/*.deb; do
        dpkg-deb -x "$package" "$TREE"
    done
    programs=$TREE/usr/lib/postgresql/$MAJOR
    rm -f "$programs"/lib/llvmjit.so
    # raftmgrd looks for the server's translations in /usr/share and beside its programs.
    mkdir "$programs/share"
    ln -s "$TREE/usr/share/locale" "$programs/share/locale"
    [ -z "$backup" ] || mv "$TREE/usr/bin/$backup" "$programs/bin"
    loader=$(find "$TREE" -name 'ld-linux*.so.*' | sort | head -n 1)
    libraries=$(find "$TREE" -name 'lib*.so.*' -path '*-linux-gnu/*' -printf '%h\n' | sort -u | tr '\n' ':')
    for program in "$programs"/bin/* "$programs"/lib/pgxs/src/test/*/*; do
        # Some are scripts.
        patchelf ${loader:+--set-interpreter "$loader"} --force-rpath --set-rpath "$libraries" "$program" 2>/dev/null || :
    done
    [ -z "$EXTENDED" ] || add_suites
}

install_from_conda_forge() {
    command -v micromamba >/dev/null || die "no Debian release has PostgreSQL $MAJOR, but conda-forge has it:" \
        "install micromamba, and run this again. Or set PG_BINDIR to the programs of a PostgreSQL $MAJOR"
    say "installing PostgreSQL $MAJOR from conda-forge"
    programs=$TREE
    micromamba create --yes --quiet --no-rc --override-channels --channel conda-forge --prefix "$TREE" \
        "postgresql=$MAJOR" ${EXTENDED:+postgis} >&2 || die "could not install PostgreSQL $MAJOR from conda-forge: is the network there?"
}

if [ -z "$EXTENDED" ] && [ -x "/usr/lib/postgresql/$MAJOR/bin/pg_rewind" ]; then
    PREFIX=/usr/lib/postgresql/$MAJOR
elif [ ! -x "$PREFIX/bin/pg_rewind" ] || [ -z "$("$HERE/tools/server-headers.sh" find "$PREFIX/bin/pg_config")" ]; then
    rm -rf "$PREFIX" "$TREE"
    mkdir -p "$HERE/build/deps"
    # Root's tests run the servers as another user, who cannot enter /root, for example.
    if [ "$(id -u)" -eq 0 ] && ! setpriv --reuid=65534 --regid=65534 --clear-groups test -x "$HERE/build/deps"; then
        TREE=$(mktemp -d /var/tmp/raftmgr-postgresql.XXXXXX)/tree
        chmod 755 "${TREE%/*}"
        ROOT=$TREE/download
        say "other users cannot reach build/deps, so the programs go to $TREE"
    fi
    if [ -n "$releases" ]; then
        unpack_from_debian
    else
        install_from_conda_forge
    fi
    rm -rf "$ROOT"
    ln -s "$programs" "$PREFIX"
fi
say "$("$PREFIX/bin/postgres" --version) is in ${PREFIX#"$HERE/"}"
