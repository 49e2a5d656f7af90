#!/bin/sh
# archive_resume.sh - prepares an archive so that pg_receivewal continues at another segment. It runs behind
# archive_aside.sh.
#
# pg_receivewal begins at its highest segment, of whichever timeline. It fetches only the history of that timeline and
# of the later ones that it streams. Each other number, up to the last skipped one ($5), gets the rows before it.
# shellcheck disable=SC2012,SC2034 # names of WAL files are plain, and aside() reads $top
[ -d streaming ] && [ -d wals ] && cd streaming && top=$PWD
from=${2%:*} at=${2#*:}
for file in $(LC_ALL=C ls | LC_ALL=C awk -v from="x$from" '/^[0-9A-F]+([.]|$)/ && !/history/ &&
    ("x" $0 >= from || "x" substr($0, 9) >= "x" substr(from, 10))'); do
    aside "./$file"
done
[ "$3" = yes ] || exit 0
for number in $(printf %s "$4" | awk -v at=$((0x${at%????????????????})) -v skipped="$5" '
    NR > 1 && $2 != end { while (++n < $1 && n <= skipped) print n }
    NR > 1 && $1 < at { print $1 }
    { n = $1; end = $2 }
    END { while (NR && ++n <= skipped) print n }'); do
    name=$(printf %08X.history "$number")
    [ -e "$name" ] || [ -e "../wals/$name" ] && continue
    printf %s "$4" | awk -v last="$number" '$1 < last' >"$name.tmp" && sync "$name.tmp" &&
        mv "$name.tmp" "$name" || exit 1
done
: >"$at.partial" && sync .
