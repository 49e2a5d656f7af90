#!/bin/sh
# deb.sh VERSION - builds a Debian package from this tree, in a copy of it below build/deb, and checks it with lintian.
#
# DEBFULLNAME and DEBEMAIL name the maintainer, as for Debian's own tools. Without them the package has an invalid address, which
# lintian accepts from nobody who publishes a package. With REUSE=1 it packs what `make` has compiled in build, without Debian's
# flags. DEB_BUILD_OPTIONS=nocheck leaves lintian out.
#
# Nothing in the package depends on the host, the directory or the day of the build: see tests/packages/reproducible.
set -eu
umask 022
# What raftmgr's own make was told is not meant for the package's.
unset MAKEFLAGS MFLAGS MAKELEVEL BUILD CFLAGS LDFLAGS

VERSION=$1
HERE=$(cd "$(dirname "$0")/.." && pwd)
ROOT=$HERE/build/deb
TREE=$ROOT/raftmgr-$VERSION
MAINTAINER="${DEBFULLNAME:-The raftmgr developers} <${DEBEMAIL:-raftmgr@localhost}>"
SOURCE_DATE_EPOCH=$("$HERE/tools/source-date.sh")
export SOURCE_DATE_EPOCH

copy_tree() {
    rm -rf "$ROOT"
    mkdir -p "$TREE/build"
    (cd "$HERE" && tar -c --exclude=./build --exclude=./.git --exclude=./jepsen/store .) | tar -x -C "$TREE"
    cp -r "$TREE/packaging/debian" "$TREE/debian"
    sed -i "s/@MAINTAINER@/$MAINTAINER/" "$TREE/debian/control"
    cat >"$TREE/debian/changelog" <<LOG
raftmgr ($VERSION) unstable; urgency=medium

  * CHANGELOG.md lists the changes.

 -- $MAINTAINER  $(date -R -u -d "@$SOURCE_DATE_EPOCH")
LOG
}

# Copies the output of the build into the log, and prints a line for each fifth of the compilation, which takes minutes.
log_with_progress() {
    compiled=0
    tee "$ROOT/log" | while IFS= read -r line; do
        case $line in
        '  CC '*)
            [ $((compiled % (total / 5 + 1))) -ne 0 ] || [ "$total" -lt 50 ] || echo "deb: compiling file $((compiled + 1)) of $total"
            compiled=$((compiled + 1))
            ;;
        *' debian/rules override_dh_auto_install') echo "deb: packing" ;;
        esac
    done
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
[ -n "${REUSE-}" ] || echo "deb: compiling anew with Debian's flags; REUSE=1 would pack what make has compiled"
total=$(make -C "$TREE" --dry-run --keep-going all VERSION="${VERSION%%[+~]*}" 2>/dev/null | grep -c "^echo '  CC " || :)
# A pipeline has only the status of its last command, so a file records the success.
(cd "$TREE" && dpkg-buildpackage --build=binary --no-sign --no-pre-clean --check-builddeps "$profile" && touch "$ROOT/built") 2>&1 |
    log_with_progress
[ -e "$ROOT/built" ] || {
    tail -n 30 "$ROOT/log" >&2
    echo "deb: could not build the package, see $ROOT/log" >&2
    exit 1
}
# The manual's commands say build/raftmgr_*.deb. Of several versions, apt would install the last, and 0.9.0 sorts after 0.10.0.
for package in "$HERE"/build/raftmgr_*.deb; do
    case $package in
    *"/raftmgr_${VERSION}_"* | *"/raftmgr_*.deb") ;;
    *) mkdir -p "$HERE/build/raftmgr-other-versions" && mv "$package" "$HERE/build/raftmgr-other-versions" ;;
    esac
done
mv "$ROOT"/raftmgr_*.deb "$HERE/build/"
# shellcheck disable=SC2086
for package in "$HERE/build/raftmgr_$VERSION"_*.deb; do
    case " $DEB_BUILD_OPTIONS " in
    *" nocheck "*) ;;
    *) lintian --allow-root --fail-on error,warning $unnamed "$package" ;;
    esac
    echo "$package"
done
rm -rf "$ROOT"
