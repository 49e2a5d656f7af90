#!/bin/sh
# source-date.sh - prints the date of this source in seconds since 1970, which is the same wherever and whenever it is built.
#
# It is SOURCE_DATE_EPOCH, or else the date of the commit. In the archive of `make dist`, each file has that date.
set -eu
cd "$(dirname "$0")/.."

if [ -n "${SOURCE_DATE_EPOCH-}" ]; then
    echo "$SOURCE_DATE_EPOCH"
elif [ ! -e .git ] || ! git log -1 --no-show-signature --format=%ct 2>/dev/null; then
    date -r CHANGELOG.md +%s
fi
