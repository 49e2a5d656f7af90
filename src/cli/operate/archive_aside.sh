#!/bin/sh
# archive_aside.sh - the common beginning of archive_take_out.sh and archive_resume.sh.
#
# aside() moves a file out of the archive. Each run gets a folder of its own, in which the file keeps its path.
cd -- "$1" || exit 1
writes=$3 top=$PWD to=
aside() {
    echo "$PWD/${1#./} goes to $top.raftmgr-aside" >&2
    [ "$writes" = yes ] || return 0
    if [ -z "$to" ]; then
        to=$top.raftmgr-aside
        mkdir -p "$to" 2>/dev/null || { to=$top/raftmgr-aside; mkdir -p "$to"; echo "it is in $to" >&2; }
        to=$(mktemp -d "$to/$(date +%s)-XXXXXX") || exit 1
    fi
    mkdir -p "$to/${1%/*}" && mv -- "$1" "$to/$1" && sync "$to/${1%/*}" "${1%/*}" || exit 1
}
