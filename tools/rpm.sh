#!/bin/sh
# rpm.sh VERSION [RELEASE...] - builds an rpm and its source rpm from this tree, below build/rpm, and checks them with rpmlint.
#
# On Rocky Linux 9 it installs what the spec file asks for; the repositories of PGDG and CRB must be enabled. PG_MAJOR names
# another PostgreSQL than 17. On Debian the package needs Debian's libraries, and serves only tests/packages/rpm.
# The source of libraft is fetched, unless build/rpm/SOURCES has it. With REUSE=1 it packs what `make` has compiled in build.
set -eu
# What raftmgr's own make was told is not meant for the package's.
unset MAKEFLAGS MFLAGS MAKELEVEL BUILD CFLAGS LDFLAGS

VERSION=$1
shift
RELEASES=${*:-1}
NAME=rpm
HERE=$(cd "$(dirname "$0")/.." && pwd)
ROOT=$HERE/build/rpm
SPEC=$ROOT/raftmgr.spec
# shellcheck source=tools/debian.sh
. "$HERE/tools/debian.sh"

is_debian() {
    [ -e /etc/debian_version ]
}

# with_macros PROGRAM ARGUMENT...
with_macros() {
    "$@" --define "_topdir $ROOT" --define "pgmajorversion ${PG_MAJOR:-17}"
}

install_tools() {
    if is_debian; then
        "$HERE/tools/deps.sh" package
        absent=$(missing rpm rpmlint autoconf automake libtool)
        # shellcheck disable=SC2086 # a list of words
        [ -z "$absent" ] || install $absent
    else
        dnf_install rpm-build rpmlint
    fi
}

dnf_install() {
    rpm -q --quiet --whatprovides "$@" || as_root dnf install -y "$@" ||
        die "could not install $*: docs/reference/rpm.md names the repositories"
}

pack_tree() {
    rm -rf "$ROOT/BUILD" "$ROOT/BUILDROOT" "$ROOT/RPMS" "$ROOT/SRPMS"
    mkdir -p "$ROOT/SOURCES"
    tar -C "$HERE" -czf "$ROOT/SOURCES/raftmgr-$VERSION.tar.gz" --exclude=./build --exclude=./.git --exclude=./jepsen/store \
        --exclude=./.cache --exclude=./compile_commands.json --owner=0 --group=0 --transform "s,^\.,raftmgr-$VERSION,S" .
}

# write_spec RELEASE
write_spec() {
    sed "s/^\(Version: *\).*/\1$VERSION/; s/^\(Release: *\)1/\1$1/; s/^\(\* .* - \).*/\1$VERSION-$1/" \
        "$HERE/packaging/rpm/raftmgr.spec" >"$SPEC"
}

# Rocky Linux 9 has rpmlint 1, with other options and other checks.
lint() {
    if rpmlint --help | grep -q -e --strict; then
        rpmlint --strict --ignore-unused-rpmlintrc --rpmlintrc "$HERE/packaging/rpm/rpmlintrc" "$@"
    else
        rpmlint --file "$HERE/packaging/rpm/rpmlintrc" "$@"
    fi
}

install_tools
pack_tree
write_spec 1
"$HERE/tools/libraft-source.sh" "$ROOT/SOURCES" >/dev/null
if is_debian; then
    # rpm does not know what dpkg has installed. Since 4.20 it would also split a debug package off, and so strip less.
    set -- --nodeps --define "dist .debian" --undefine _enable_debug_packages
    headers=$(find "$HERE/build/deps/" -maxdepth 1 -name 'headers-*' -printf '%p ' 2>/dev/null) || :
    [ -z "$headers" ] || set -- "$@" --define "server_headers $headers"
else
    set --
    # shellcheck disable=SC2046 # a list of words
    dnf_install $(with_macros rpmspec -q --buildrequires "$SPEC")
fi
[ -z "${REUSE-}" ] || set -- "$@" --define "reused $HERE/build"
for release in $RELEASES; do
    write_spec "$release"
    with_macros rpmbuild -ba --noclean "$@" "$SPEC" >"$ROOT/log" 2>&1 || {
        tail -n 30 "$ROOT/log" >&2
        die "could not build the package, see $ROOT/log"
    }
    set -- "$@" --noprep # a further release packs the same programs
done
for package in "$ROOT"/RPMS/*/"raftmgr-$VERSION"-*.rpm; do
    cp "$package" "$HERE/build"
    echo "$HERE/build/${package##*/}"
done
lint "$SPEC" "$package"
