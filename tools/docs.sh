#!/bin/sh
# docs.sh RMCTL - writes what is generated from tables into the documents: the sample file, and the parts of
# raftmgr.conf(5), events.md, why.md and repmgr.md between "begin NAME" and "end NAME". A unit test compares them with the tables.
set -eu

RMCTL=$1
HERE=$(cd "$(dirname "$0")/.." && pwd)

# part PAGE NAME - replaces one part of a document.
part() {
    {
        sed "/begin $2\( -->\)\{0,1\}\$/q" "$1"
        "$RMCTL" debug "$2"
        sed -n "/end $2\( -->\)\{0,1\}\$/,\$p" "$1"
    } >"$1.new"
    mv "$1.new" "$1"
}

"$RMCTL" debug settings-sample >"$HERE/docs/reference/raftmgr.conf.sample"
part "$HERE/docs/man/raftmgr.conf.5" settings-manual
part "$HERE/docs/man/raftmgr.conf.5" postgresql-manual
part "$HERE/docs/reference/events.md" events
part "$HERE/docs/reference/why.md" reasons
part "$HERE/docs/reference/waits.md" waits
part "$HERE/docs/reference/problems.md" problems
part "$HERE/docs/reference/repmgr.md" repmgr
