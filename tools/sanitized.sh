#!/bin/sh
# sanitized.sh BUILD PROGRAM [ARGUMENT...] - runs a program of a build with sanitizers. Fails if the program fails, or if any
# process that it has started from that build writes a report (tests/sanitizers/reports.c).
#
# The programs run from a copy that every user can reach, because some tests change their user.
# With BATCH=N, each process of the unit tests gets N of the suites. A fork takes longer the more memory earlier suites have used.
set -eu

build=$1
program=$2
shift 2
copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
trap 'exit 1' INT TERM HUP
chmod 755 "$copy"
mkdir -m 1777 "$copy/sanitizers"
cp -R "$build/bin" "$(dirname "$0")/../tests/lint/lsan.supp" "$copy"
chmod -R a+rX "$copy"

status=0
export LSAN_OPTIONS="suppressions=$copy/lsan.supp:print_suppressions=0"
if [ -n "${BATCH-}" ]; then
    echo "$@" | xargs -n "$BATCH" "$copy/bin/$program" >"$copy/output" || status=$?
    awk '/^unit: [0-9]+ passed/ { passed += $2; failed += $4; skipped += $6; next } { print }
        END { printf "unit: %d passed, %d failed, %d skipped\n", passed, failed, skipped }' "$copy/output"
else
    "$copy/bin/$program" "$@" || status=$?
fi
for report in "$copy"/sanitizers/*; do
    [ -e "$report" ] || continue
    echo "a sanitizer has written ${report##*/}:"
    cat "$report"
    status=1
done
exit "$status"
