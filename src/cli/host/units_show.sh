#!/bin/sh
# units_show.sh - prints the properties of all services that might run PostgreSQL.
#
# A pattern finds only loaded units, and a disabled one that does not run is not loaded. So their files are listed too.
# shellcheck disable=SC2046 # each line of the list is the name of a unit
systemctl show -p Id,User,MainPID,ExecStart,Environment,RuntimeDirectory,UnitFileState,ActiveState -- \
    '*.service' $(systemctl list-unit-files --no-legend '*postgres*.service' 'pg*.service' | sed '/@[.]/d; s/ .*//')
