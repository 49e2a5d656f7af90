# initdb.sh - creates the data of a new cluster, for both images. It uses every input completely, or leaves nothing behind.
#
# The data directory may be a mount point, which cannot be renamed. So the data is made in place, and the directory DRAFT in it
# says that it is not complete yet.
# shellcheck shell=bash disable=SC2153 # node.sh sets the variables

unpack() {
    case $1 in
    *.gz) gzip -dc <"$1" ;;
    *.xz) xz -dc <"$1" ;;
    *.zst) zstd -dc <"$1" ;;
    *) cat <"$1" ;;
    esac
}

# Reads SQL, and prints "cut" if it is a dump of pg_dump that ends within a statement or its rows. psql would accept that. It
# prints "open" if only the dump's last comment is missing, which an editor may have removed.
judge_dump() {
    LC_ALL=C awk '
        { sub(/\r$/, "") }
        rows { rows = $0 != "\\."; next }
        /^-- PostgreSQL database (cluster )?dump$/ { open++ }
        /^-- PostgreSQL database (cluster )?dump complete$/ { open-- }
        /^COPY .* FROM stdin;$/ { rows = 1 }
        !/^[ \t]*(--.*)?$/ { within = !/;[ \t]*(--.*)?$/ && !/^\\/ && !/\*\/[ \t]*$/ }
        END { if (open > 0) print rows || within ? "cut" : "open" }'
}

# Reads each script to its end before anything is created, and names the files that are no scripts.
check_init_scripts() {
    local script verdict
    [ -e "$INIT_SCRIPTS" ] || return 0
    [[ -d $INIT_SCRIPTS && -r $INIT_SCRIPTS && -x $INIT_SCRIPTS ]] ||
        die "$INIT_SCRIPTS must be a directory that user $(id -u) can read"
    for script in "$INIT_SCRIPTS"/* "$INIT_SCRIPTS"/.[!.]*; do
        [ -e "$script" ] || [ -L "$script" ] || continue
        case ${script##*/} in
        [!.]*.sh | [!.]*.sql | [!.]*.sql.gz | [!.]*.sql.xz | [!.]*.sql.zst) ;;
        *)
            say "$script is ignored: only .sh, .sql, .sql.gz, .sql.xz and .sql.zst files are executed"
            continue
            ;;
        esac
        [[ -f $script && -r $script ]] || die "$script must be a file that user $(id -u) can read"
        verdict=$(set -o pipefail && unpack "$script" | judge_dump) || die "$script is damaged or truncated"
        [ "$verdict" != cut ] || die "$script is a dump that is truncated"
        [ "$verdict" != open ] || say "WARNING: $script may be truncated: it lacks the comment with which pg_dump ends a dump"
    done
}

name_unused_init_scripts() {
    local script
    for script in "$INIT_SCRIPTS"/*; do
        [ ! -e "$script" ] || say "$script is ignored, because $1"
    done
}

# A server that somebody else has started on the draft, such as the official image's, may have got data since. Each start rewrites
# postmaster.opts, and only ours turn listen_addresses off there.
remove_draft() {
    local wal
    [ -e "$DRAFT" ] || return 0
    [ ! -s "$DATA/postmaster.opts" ] || grep -qF '"listen_addresses="' "$DATA/postmaster.opts" ||
        die "the creation of $DATA was interrupted, but a server has run there since. To keep that data, remove the directory" \
            "$DRAFT. To begin again, empty $DATA"
    say "removing the incomplete data in $DATA"
    for wal in "$DATA/pg_wal" "$DRAFT/pg_wal"; do
        [ ! -L "$wal" ] || [ ! -d "$wal" ] || find "$wal/" -mindepth 1 -delete
    done
    find -H "$DATA" -mindepth 1 -maxdepth 1 ! -name lost+found ! -name "${DRAFT##*/}" -exec rm -rf -- {} +
    sync "$DATA"
    rm -rf "$DRAFT"
}

abandon_draft() {
    [ ! -e "$DATA/postmaster.pid" ] || stop_server immediate || true
    remove_draft
    exit 1
}

# make_data INITDB FILL: the first function runs initdb for the directory that it is given. The second one starts the server, runs
# the scripts, and stops it.
make_data() {
    local entry
    check_init_scripts
    need_directories "$DATA"
    entry=$(find -H "$DATA" -mindepth 1 -maxdepth 1 ! -name lost+found -print -quit)
    [ -z "$entry" ] || die "$DATA has no database, but is not empty: it has $entry"
    [ -O "$DATA" ] || die "$DATA must belong to user $(id -u). $RIGHTS_ADVICE"
    trap abandon_draft EXIT
    mkdir "$DRAFT"
    sync "$DATA"
    "$1" "$DRAFT"
    chmod --reference="$DRAFT" "$DATA"
    find "$DRAFT" -mindepth 1 -maxdepth 1 ! -name PG_VERSION -exec mv -t "$DATA" -- {} +
    mv "$DRAFT/PG_VERSION" "$DATA"
    remove_server_locks
    ( # a sourced script can change any variable
        "$2"
        : >"$DRAFT/filled"
    )
    [ -e "$DRAFT/filled" ] || die "an init script has ended the entry point"
    sync -f "$DATA"
    rm -r "$DRAFT"
    sync "$DATA"
    trap - EXIT
}
