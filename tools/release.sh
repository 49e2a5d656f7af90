#!/bin/sh
# release.sh KEY VERSION DIRECTORY MAJOR... - builds the files of a release. docs/internals/releasing.md describes them.
#
# The package is for the Debian release and the architecture of this host, with a fence module for each MAJOR of PostgreSQL.
# Packages that DIRECTORY already has stay in the repository. So a run on each Debian release adds its own suite.
# At the end, the commit gets its tag, unless TAG=no is set or the version is a snapshot.
set -eu
umask 022

NAME=release
HERE=$(cd "$(dirname "$0")/.." && pwd)
KEY=$1
VERSION=$2
DIRECTORY=$(realpath -m "$3")
shift 3
KEYRING=raftmgr-archive-keyring.gpg
SUITE=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
# shellcheck source=tools/debian.sh
. "$HERE/tools/debian.sh"

sign() {
    gpg --yes --local-user "$KEY" --digest-algo SHA512 "$@"
}

# tag check|make
tag() {
    case ${TAG-}:$VERSION in
    no:* | *:*+*) ;;
    *) "$HERE/tools/tag.sh" "$1" "$VERSION" ;;
    esac
}

# This comes first, because the build takes minutes.
check_arguments() {
    [ -n "$KEY" ] || die "the repository must be signed, and no key was given. Run: make release SIGNING_KEY=FINGERPRINT" \
        "(\"gpg --list-secret-keys\" lists your keys)"
    echo "$VERSION" | grep -qxE '[0-9]+\.[0-9]+\.[0-9]+([+~][a-z0-9.]+)?' ||
        die "the version \"$VERSION\" is not like 0.5.0 or 0.5.0~rc1"
    [ -z "$(missing gpg gpg-agent apt-utils)" ] || install gpg gpg-agent apt-utils
    echo test | sign --detach-sign >/dev/null ||
        die "gpg cannot sign with the key \"$KEY\". Check that \"gpg --list-secret-keys\" lists it, and that it has not expired"
}

build_package() {
    "$HERE/tools/deps.sh" package
    for major in "$@"; do
        "$HERE/tools/postgres.sh" "$major"
    done
    "$HERE/tools/deb.sh" "$VERSION" >&2
    package=$HERE/build/raftmgr_${VERSION}_$(dpkg --print-architecture).deb
    for major in "$@"; do
        dpkg-deb --contents "$package" | grep "/raftmgr-fence-$major\.so$" >/dev/null ||
            die "the package lacks the fence module for PostgreSQL $major, because its headers were not found"
    done
    mkdir -p "$DIRECTORY/pool/$SUITE"
    mv "$package" "$DIRECTORY/pool/$SUITE"
}

pack_source() {
    if [ ! -e "$HERE/.git" ]; then
        say "this is no clone of the git repository, so the source is not packed"
        return
    fi
    [ -z "$(git -C "$HERE" status --porcelain)" ] || say "WARNING: the package has uncommitted changes, which the source lacks"
    "$HERE/tools/dist.sh" "$VERSION" "$DIRECTORY" >/dev/null
}

index_suite() {
    rm -rf "dists/$1"
    architectures=$(find "pool/$1" -name '*.deb' | sed 's/.*_\(.*\)\.deb$/\1/' | sort -u | xargs)
    for architecture in $architectures; do
        index=dists/$1/main/binary-$architecture/Packages
        mkdir -p "${index%/*}"
        apt-ftparchive --arch "$architecture" packages "pool/$1" >"$index"
        gzip -9nk "$index"
    done
    option=APT::FTPArchive::Release
    release=$(apt-ftparchive -o $option::Origin=raftmgr -o $option::Label=raftmgr -o "$option::Suite=$1" \
        -o "$option::Codename=$1" -o $option::Components=main -o "$option::Architectures=$architectures" release "dists/$1")
    echo "$release" >"dists/$1/Release"
    sign --clearsign --output "dists/$1/InRelease" "dists/$1/Release"
    sign --armor --detach-sign --output "dists/$1/Release.gpg" "dists/$1/Release"
}

check_arguments
tag check
build_package "$@"
pack_source
[ -z "${GNUPGHOME-}" ] || GNUPGHOME=$(realpath "$GNUPGHOME")
cd "$DIRECTORY"
for pool in pool/*; do
    index_suite "${pool#pool/}"
done
gpg --export "$KEY" >$KEYRING
find . -name '*.deb' -printf '%P\n' -o -name '*.tar.gz' -printf '%P\n' | sort | xargs sha256sum $KEYRING >SHA256SUMS
sign --armor --detach-sign --output SHA256SUMS.asc SHA256SUMS
for signed in dists/*/InRelease; do
    gpgv --quiet --keyring "./$KEYRING" "$signed" 2>/dev/null || die "$KEYRING does not verify $signed"
done
say "version $VERSION for $SUITE is in $DIRECTORY"
tag make
