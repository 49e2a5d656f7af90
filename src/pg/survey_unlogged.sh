#!/bin/sh
# survey_unlogged.sh DIRECTORY - prints the OIDs of the databases whose unlogged relations have something to lose,
# separated by commas.
#
# Only such a relation has a file that ends in _init. The name of its directory is the database's OID. That file is
# empty for a table, which counts if its own file is not. Of the others, a sequence has the magic number 0x1717. It
# always counts, because its value may be only in memory.
# shellcheck disable=SC2016 # for the inner shells
cd "$1" && find -L base pg_tblspc -name '*_init' \( \
    -size 0 -exec sh -c 'for init; do [ ! -s "${init%_init}" ] || echo "$init"; done' sh {} + -o \
    -exec sh -c 'LC_ALL=C grep -ls "$(printf "\027\027")" "$@" || :' sh {} + \) |
    sed -n 's,.*/\([0-9][0-9]*\)/[^/]*$,\1,p' | sort -u | head -n 100 | paste -s -d , -
