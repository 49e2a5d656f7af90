#!/bin/sh
# survey_unlogged.sh DIRECTORY - prints the OIDs of the databases that have unlogged relations, separated by commas.
#
# Only such a relation has a file that ends in _init. The name of its directory is the database's OID.
cd "$1" && find -L base pg_tblspc -name '*_init' | sed -n 's,.*/\([0-9][0-9]*\)/[^/]*$,\1,p' | sort -u |
    head -n 100 | paste -s -d , -
