#!/bin/sh
# deb.sh VERSION - builds a Debian package from this tree, in a copy of it below build/deb, and checks it with lintian.
#
# DEBFULLNAME and DEBEMAIL name the maintainer, as for Debian's own tools. Without them the package names this host, which lintian
# accepts from nobody who publishes a package. With REUSE=1 it packs what `make` has compiled in build, without Debian's flags.
set -eu
# What raftmgr's own make was told is not meant for the package's.
unset MAKEFLAGS MFLAGS MAKELEVEL BUILD CFLAGS LDFLAGS

VERSION=$1
HERE=$(cd "$(dirname "$0")/.." && pwd)
ROOT=$HERE/build/deb
TREE=$ROOT/raftmgr-$VERSION
MAINTAINER="${DEBFULLNAME:-The raftmgr developers} <${DEBEMAIL:-raftmgr@$(uname -n)}>"

copy_tree() {
    rm -rf "$ROOT"
    mkdir -p "$TREE/build"
    (cd "$HERE" && tar -c --exclude=./build --exclude=./.git --exclude=./jepsen/store .) | tar -x -C "$TREE"
    cp -r "$TREE/packaging/debian" "$TREE/debian"
    sed -i "s/@MAINTAINER@/$MAINTAINER/" "$TREE/debian/control"
    cat >"$TREE/debian/changelog" <<LOG
raftmgr ($VERSION) unstable; urgency=medium

  * CHANGELOG.md lists the changes.

 -- $MAINTAINER  $(date -R -r "$HERE/CHANGELOG.md")
LOG
}

# `make deps` brings libraft and the server's headers.
profile=--build-profiles=pkg.raftmgr.unpacked-headers
unnamed=
[ -n "${DEBEMAIL-}" ] || unnamed=--suppress-tags=bogus-mail-host,bogus-mail-host-in-debian-changelog

copy_tree
[ ! -d "$HERE/build/deps" ] || ln -s "$HERE/build/deps" "$TREE/build/deps"
[ -z "${REUSE-}" ] || cp -a "$HERE/build/gen" "$HERE/build/obj" "$HERE/build/bin" "$TREE/build"
# The package of debug symbols would not be kept.
export DEB_BUILD_OPTIONS="noautodbgsym ${DEB_BUILD_OPTIONS-}"
(cd "$TREE" && dpkg-buildpackage --build=binary --no-sign --no-pre-clean --check-builddeps "$profile") >"$ROOT/log" 2>&1 || {
    tail -n 30 "$ROOT/log" >&2
    echo "deb: could not build the package, see $ROOT/log" >&2
    exit 1
}
mv "$ROOT"/raftmgr_*.deb "$HERE/build/"
# shellcheck disable=SC2086
for package in "$HERE/build/raftmgr_$VERSION"_*.deb; do
    lintian --allow-root --fail-on error,warning $unnamed "$package"
    echo "$package"
done
rm -rf "$ROOT"
