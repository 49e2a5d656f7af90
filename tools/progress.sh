#!/bin/bash
# progress.sh MAKE ARGUMENT... - runs a build, and prints a line for each fifth of it instead of one for each file.
#
# Warnings and errors pass unchanged.
set -euo pipefail

total=$("$@" --dry-run --keep-going 2>/dev/null | grep -c "^echo '  CC " || :)
interval=$((total > 250 ? total / 5 + 1 : 50))
compiled=0
"$@" --no-print-directory | while IFS= read -r line; do
    case $line in
    '  CC '*)
        [ $((compiled % interval)) -ne 0 ] || echo "build: compiling file $((compiled + 1)) of $total"
        compiled=$((compiled + 1))
        ;;
    '  LD '* | '  PGXS '*) ;;
    *) echo "$line" ;;
    esac
done
