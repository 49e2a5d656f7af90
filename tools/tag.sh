#!/bin/sh
# tag.sh check|make VERSION - the annotated tag of a release. Its message lists the tests that have not passed on this commit.
#
# "check" fails if the tag could not be made, so that `make release` stops before its build. A tag that names this commit
# already stays as it is, because the release is repeated on each Debian release.
set -eu

NAME=release
HERE=$(cd "$(dirname "$0")/.." && pwd)
TAG=v$(echo "$2" | tr '~' -) # git permits no tilde in a name
# shellcheck source=tools/debian.sh
. "$HERE/tools/debian.sh"
cd "$HERE"

[ -e .git ] || die "this is no clone of the git repository, so the release cannot get its tag. Add TAG=no to do without"
[ -z "$(git status --porcelain)" ] ||
    die "the tree has uncommitted changes, which the tag $TAG would lack. Commit them, or add TAG=no"
if tagged=$(git rev-parse --quiet --verify "refs/tags/$TAG^{commit}"); then
    [ "$tagged" = "$(git rev-parse HEAD)" ] ||
        die "the tag $TAG names another commit. Check that one out, or raise VERSION in the Makefile"
    [ "$1" = check ] || say "the tag $TAG is there already"
    exit
fi
git var GIT_COMMITTER_IDENT >/dev/null 2>&1 || die "git does not know who makes the tag: set user.name and user.email"
record=$(tests/release/record) || die "could not read the results of the tests. Run: make deps"
[ "$1" = make ] || exit 0
printf 'raftmgr %s\n\n%s\n' "$2" "$record" | git tag --annotate --file - "$TAG"
say "made the tag $TAG. $(echo "$record" | head -n 1)"
say "read it with \"git show --no-patch $TAG\", and publish it with \"git push origin $TAG\""
