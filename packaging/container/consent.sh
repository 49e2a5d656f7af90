# consent.sh - what the adoption would change for the application: who may log in, and what a query returns. Each check ends a first
# start unless a variable gives the user's consent.
# shellcheck shell=bash disable=SC2153,SC2154 # on-postgres.sh and node.sh set the variables

# PostgreSQL sees the proxy's address for every client. A rule for a network would admit all clients or none.
check_address_rules() {
    local hba rules
    hba=$(configured hba_file)
    rules=$(read_rules print-address-rules "$hba") || refuse_adoption "the rules of $hba cannot be read"
    [ -z "$rules" ] || [ "${VALUE[RAFTMGR_ACCEPTS_ADDRESS_RULES]}" = yes ] ||
        refuse_adoption "through the proxy, all clients have the proxy's address. So these rules of $hba would admit other" \
            "clients than today:"$'\n'"$rules"$'\n'"Replace them by rules for the address 'all'. If they are right for the" \
            "proxy's address, set RAFTMGR_ACCEPTS_ADDRESS_RULES to yes"
}

# Prints what sorts in another library here than where the indexes were built. Alpine's musl has no version, and sorts each locale
# like C. Before PostgreSQL 15, a database has no version of its own, but initdb has recorded that of the C library.
find_other_sort_orders() {
    local differs database
    if [ "$PG_MAJOR" -ge 15 ]; then
        differs="datcollversion IS DISTINCT FROM pg_database_collation_actual_version(oid)"
    else
        differs="datcollate !~* '^(C|POSIX|C\..*)\$' AND NOT EXISTS (SELECT FROM pg_collation c
            WHERE collprovider = 'c' AND collversion <> '' AND collversion = pg_collation_actual_version(c.oid))"
    fi
    # template0 never has a version.
    admin_sql -c "SELECT format('database %I', datname) FROM pg_database WHERE datname <> 'template0' AND $differs" || return
    admin_sql -0 -c "SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2" | while read -r -d '' database; do
        ADMIN_DATABASE=$database admin_sql -c "SELECT format('collation %I in database %I', collname, current_database())
            FROM pg_collation c WHERE CASE WHEN collversion <> '' AND EXISTS (SELECT FROM pg_depend
                WHERE refclassid = 'pg_collation'::regclass AND refobjid = c.oid AND deptype = 'n')
            THEN collversion IS DISTINCT FROM pg_collation_actual_version(c.oid) END" </dev/null || exit
    done
}

check_sort_order() {
    local others
    [ "${VALUE[RAFTMGR_ACCEPTS_SORT_ORDER]}" != yes ] || return 0
    others=$(find_other_sort_orders) || others="this image lacks one of its collations"
    [ -z "$others" ] ||
        refuse_adoption "its text may sort in another order in this image, so that indexes would miss rows (${others//$'\n'/, })." \
            "It comes from Alpine, or from another release of Debian. Build this image on the release that you have used, or" \
            "restore a dump on new volumes. Or set RAFTMGR_ACCEPTS_SORT_ORDER to yes, and run REINDEX DATABASE in each database" \
            "before the application starts"
}
