#!/bin/sh
# dist.sh VERSION DIRECTORY - packs the committed tree as DIRECTORY/raftmgr-VERSION.tar.gz, and prints that path.
#
# The archive includes the source of libraft, so that it builds without git and without downloading that library.
set -eu

HERE=$(cd "$(dirname "$0")/.." && pwd)
libraft=$("$HERE/tools/libraft-source.sh" "$HERE/build/deps")
mkdir -p "$2"
git -C "$HERE" archive --format=tar.gz --output="$(realpath "$2")/raftmgr-$1.tar.gz" \
    --prefix="raftmgr-$1/third-party/" --add-file="$libraft" --prefix="raftmgr-$1/" HEAD
echo "$2/raftmgr-$1.tar.gz"
