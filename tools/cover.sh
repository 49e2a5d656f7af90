#!/bin/sh
# cover.sh BUILD FLOORS [raise] - which share of the lines of each file of src/ the runs of this build reached, least first.
#
# Fails if a file of src/core or of the layer for files has no floor in FLOORS, or lies below it. With "raise", each floor
# is first lifted to two points below what was reached: a few lines depend on who runs the tests.
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
top=$PWD
floors=$top/$2
cd "$work"
# A file whose objects were never run has notes (.gcno) and no counts: it shows as 0 %.
find "$top/$1/obj" -name '*.gcno' -exec gcov -n -r -s "$top" {} + 2>/dev/null |
    awk -F"[':% ]+" -v top="$top/" '
        /^File / { file = $2; sub("^" top, "", file) }
        /^Lines executed/ && file ~ /^src\/.*\.c$/ { printf "%6.2f %% of %4d  %s\n", $3, $NF, file; file = "" }' |
    sort -n >shares
cat shares
awk '{ lines += $4; reached += $1 * $4 / 100 }
    END { if (lines) printf "cover: %.1f %% of %d lines in %d files\n", 100 * reached / lines, lines, NR }' shares
grep -E ' src/(core/.*|base/(file|tree|path|program))\.c$' shares >ruled
if [ "${3-}" = raise ]; then
    { grep '^#' "$floors"; awk 'FILENAME == ARGV[1] { floor[$1] = $2; next }
        { new = $1 < 2 ? 0 : int($1) - 2; print $5, (new > floor[$5] + 0 ? new : floor[$5] + 0) }' "$floors" ruled | LC_ALL=C sort; } >raised
    cp raised "$floors"
fi
awk 'FILENAME == ARGV[1] { if ($1 !~ /^#/) floor[$1] = $2; next }
    !($5 in floor) { print $5 " has no floor: run make cover RAISE=1"; bad = 1; next }
    $1 < floor[$5] + 0 { print $5 ": " $1 " % of its lines are reached, and its floor is " floor[$5]; bad = 1 }
    END { if (!bad) print "cover: " FNR " files keep to their floors"; exit bad }' "$floors" ruled
