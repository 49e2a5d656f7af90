#!/bin/sh
# survey_unlogged.sh DIRECTORY EARLIER - prints the OIDs of the databases whose unlogged relations have something to
# lose, separated by commas. If a directory cannot be read, it adds the OIDs of the EARLIER result, and fails.
#
# Only such a relation has a file that ends in _init. The name of its directory is the database's OID. That file is
# empty for a table, which counts if its own file is not. Of the others, a sequence has the magic number 0x1717. It
# always counts, because its value may be only in memory.
# shellcheck disable=SC2016 # for the inner shells
search() {
    find -L base pg_tblspc -name lost+found -prune -o -name '*_init' \( \
        -size 0 -exec sh -c 'for init; do [ ! -s "${init%_init}" ] || echo "$init"; done' sh {} + -o \
        -exec sh -c 'LC_ALL=C grep -ls "$(printf "\027\027")" "$@" || :' sh {} + \) || echo failed
}

cd "$1" || exit 1
found=$(search | sed -n -e 's,.*/\([0-9][0-9]*\)/[^/]*$,\1,p' -e '/^failed$/p' | sort -u)
case $found in *failed*) earlier=$2 status=1 ;; *) earlier='' status=0 ;; esac
printf '%s\n' "$found" "$earlier" | tr , '\n' | grep '^[0-9]' | sort -u | head -n 100 | paste -s -d , -
exit $status
