#!/bin/sh
# promote_archive.sh DIRECTORY COPY RESTORE_COMMAND PATH... - exits with 0 if the archive has the file.
cd "$1" || exit 1; copy=$2; restore=$3; shift 3
for path; do [ -s "$path" ] && exit 0; done
trap 'rm -f "$copy"' EXIT; rm -f "$copy"
sh -c "$restore" && [ -s "$copy" ]
