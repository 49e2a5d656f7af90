/*
 * blame.c - decides whether an error is the server's fault.
 *
 * An SQLSTATE proves nothing, because RAISE, other languages, dblink and postgres_fdw pass on any code, and bad
 * arguments provoke internal errors. But no client can choose the source file that raises an error. So an error counts
 * only if it comes from a part of PostgreSQL that works on the server's own files. The rules name these parts and no
 * causes: whatever makes one of them fail is reported.
 */
#include "fence/parts.h"

#include <access/xlog.h>
#include <libpq/libpq-be.h>
#include <miscadmin.h>
#include <replication/slot.h>

#include <unistd.h>

#define PATH_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_/"
#define INIT_FORK "_init"

/* Kinds of SQLSTATE. */
#define CORRUPT 1u
#define SYSTEM 2u /* what PostgreSQL makes of the errno of a call on a file */
#define INTERNAL 4u
#define OTHER 8u
#define ANY (CORRUPT | SYSTEM | INTERNAL | OTHER)

enum circumstance {
    ALWAYS,
    AT_LOGIN,  /* later, a client can provoke such an error */
    NOT_NAMED, /* the catalog or the configuration has named the file or the locale, and not the client */
};

static const struct rule {
    const char *files;     /* of PostgreSQL's source, without their ending, and with a blank before and after each */
    const char *functions; /* likewise; NULL: all */
    unsigned kinds;
    enum circumstance when;
} rules[] = {
    /* Pages and rows. Extensions such as pageinspect use the same codes for a bad argument. */
    { " bufmgr bufpage storage heapam heapam_handler heaptoast pruneheap detoast toast_compression"
      " nbtinsert nbtpage nbtsearch nbtutils hashutil gistutil brin_revmap multixact inv_api ",
      NULL, CORRUPT, ALWAYS },
    { " bufmgr ", " ReadBuffer_common ExtendBufferedRelShared ", INTERNAL, ALWAYS },
    { " nbtpage nbtsearch ", " _bt_getroot _bt_gettrueroot _bt_moveright _bt_get_endpoint ", INTERNAL, ALWAYS },
    { " relcache ", " RelationBuildTupleDesc ", INTERNAL, ALWAYS },
    /* The files of tables, transactions and the WAL. */
    { " md slru copydir ", NULL, CORRUPT | SYSTEM | INTERNAL, ALWAYS },
    { " relmapper ", " load_relmap_file read_relmap_file write_relmap_file ", ANY, ALWAYS },
    { " twophase ", " ReadTwoPhaseFile RecreateTwoPhaseFile ", ANY, ALWAYS },
    { " xlog ", " XLogFlush XLogWrite XLogFileInit XLogFileInitInternal ", ANY, ALWAYS },
    /* Temporary files and shared memory. The other functions of "fd" also open what a client has named. */
    { " buffile logtape tuplestore sharedtuplestore ", NULL, SYSTEM, ALWAYS },
    { " buffile ", " BufFileLoadBuffer BufFileDumpBuffer ", INTERNAL, ALWAYS }, /* EDQUOT and EFBIG have no code */
    { " fd ",
      " OpenTemporaryFileInTablespace PathNameCreateTemporaryDir PathNameCreateTemporaryFile"
      " PathNameOpenTemporaryFile ",
      SYSTEM | INTERNAL, ALWAYS },
    { " dsm_impl ", NULL, SYSTEM | INTERNAL, ALWAYS },
    /* What the host must provide: libraries, dictionaries and locales. */
    { " dfmgr ", " internal_load_library load_external_function incompatible_module_error ", ANY, NOT_NAMED },
    { " ts_utils spell dict_synonym dict_thesaurus ",
      " readstoplist NIImportDictionary NIImportAffixes NIImportOOAffixes dsynonym_init thesaurusRead ", ANY,
      NOT_NAMED },
    { " pg_locale pg_locale_libc pg_locale_icu ", " report_newlocale_failure pg_ucol_open ", ANY, NOT_NAMED },
    /* The database of a new session. Errors in a client's options come from other files. */
    { " miscinit ", " ValidatePgVersion ", ANY, AT_LOGIN },
    { " postinit relcache catcache syscache pg_locale pg_locale_libc pg_locale_icu ", NULL, INTERNAL, AT_LOGIN },
};

/* Ignores the ending of a file name. */
static bool list_has(const char *list, const char *word)
{
    const size_t length = strcspn(word, ".");

    for (const char *at = list; at[1]; at = strchr(at + 1, ' '))
        if (strncmp(at + 1, word, length) == 0 && at[1 + length] == ' ')
            return true;
    return false;
}

static unsigned kind_of(int code)
{
    if (code == ERRCODE_DATA_CORRUPTED || code == ERRCODE_INDEX_CORRUPTED)
        return CORRUPT;
    if (ERRCODE_TO_CATEGORY(code) == ERRCODE_SYSTEM_ERROR || code == ERRCODE_DISK_FULL ||
        code == ERRCODE_INSUFFICIENT_RESOURCES || code == ERRCODE_INSUFFICIENT_PRIVILEGE ||
        code == ERRCODE_WRONG_OBJECT_TYPE)
        return SYSTEM;
    return code == ERRCODE_INTERNAL_ERROR ? INTERNAL : OTHER;
}

/* Returns the path within the data directory that a message names, in any language, or NULL. */
static const char *find_path(const char *text)
{
    const char *path = strstr(text, "pg_tblspc/");

    return path ? path : strstr(text, "base/");
}

/*
 * A client has asked for a file that need not exist: that of a relation without storage, or that of an unlogged table
 * on a standby, as COPY does. Only the init fork tells the latter. It lies in the directory that was just searched.
 */
static bool file_is_not_due(const struct fence_error *error)
{
    char init_fork[MAXPGPATH];
    const char *path = find_path(error->message);

    if (!path || (error->code != ERRCODE_UNDEFINED_FILE && error->code != ERRCODE_DATA_CORRUPTED))
        return false;
    const int length = (int)strspn(path, PATH_LETTERS ".");
    if (strncmp(path + length - 2, "/0", 2) == 0)
        return true;
    (void)snprintf(init_fork, sizeof init_fork, "%.*s" INIT_FORK, length, path);
    return RecoveryInProgress() && access(init_fork, F_OK) == 0;
}

/* The startup packet has one of the settings that name libraries or their directory. */
static bool login_names_library(void)
{
    const ListCell *cell;

    if (!MyProcPort)
        return false;
    foreach(cell, MyProcPort->guc_options) if (strcasestr(lfirst(cell), "librar")) return true;
    return MyProcPort->cmdline_options && strcasestr(MyProcPort->cmdline_options, "librar");
}

/* Any user may ask for a library in plugins/, and a new logical slot loads the plugin that its creator has named. */
static bool client_has_named(const struct fence_error *error)
{
    return error->names_files || MyReplicationSlot || strstr(error->message, "plugins/") ||
           (error->at_login && login_names_library());
}

/* The login has found its database in the catalog, but cannot use its directory. */
static bool lacks_directory(const struct fence_error *error)
{
    return error->at_login && list_has(" postinit ", error->file) && OidIsValid(MyDatabaseId) && !DatabasePath &&
           (kind_of(error->code) == SYSTEM || find_path(error->detail));
}

/* The name of such a file begins with a "t". */
static bool file_is_temporary(const struct fence_error *error)
{
    const char *path = find_path(error->message);
    const char *slash = path ? memrchr(path, '/', strspn(path, PATH_LETTERS ".")) : NULL;

    return slash && slash[1] == 't';
}

/*
 * An index is empty while it is built, and a function in its expression can make the planner read it. The indexes of a
 * temporary table are also built at a commit. Functions and LISTEN can ask for the state of a transaction that is gone,
 * but they check the range of pg_xact.
 */
bool fence_may_be_provoked(const struct fence_error *error)
{
    return error->changes_files || file_is_temporary(error) ||
           (list_has(" slru ", error->file) && !strstr(error->detail, "pg_xact/"));
}

bool fence_blames_server(const struct fence_error *error)
{
    const unsigned kind = kind_of(error->code);

    if (list_has(" md ", error->file) && file_is_not_due(error))
        return false;
    /* A variable can refer to a long value whose table the same transaction has emptied. */
    if (kind == CORRUPT && list_has(" md heaptoast ", error->file) && fence_may_be_provoked(error))
        return false;
    for (const struct rule *rule = rules; rule < rules + lengthof(rules); rule++)
        if (rule->kinds & kind && list_has(rule->files, error->file) &&
            (!rule->functions || list_has(rule->functions, error->function)) &&
            (rule->when != AT_LOGIN || error->at_login) && (rule->when != NOT_NAMED || !client_has_named(error)))
            return true;
    return lacks_directory(error);
}

/*
 * The expression of an index or of a statistics object can call a function of PostgreSQL, which leaves no line of
 * context. So ANALYZE is judged like a client, and so is the one function for SQL among the code of VACUUM.
 */
bool fence_blames_autovacuum(const struct fence_error *error, bool vacuums)
{
    static const char cleaners[] =
        " autovacuum vacuum vacuumlazy vacuumparallel heapam pruneheap visibilitymap freespace fsmpage multixact bufmgr"
        " bufpage nbtree nbtpage nbtsearch ginvacuum ginfast ginbtree gistvacuum spgvacuum hash hashovfl hashpage"
        " brin_pageops brin_revmap ";
    const bool cleans = list_has(vacuums ? cleaners : " autovacuum ", error->file) &&
                        strcmp(error->function, "gin_clean_pending_list") != 0;

    return fence_blames_server(error) || (kind_of(error->code) != OTHER && cleans) ||
           (vacuums && error->code == ERRCODE_OUT_OF_MEMORY);
}

bool fence_blames_options(const struct fence_error *error)
{
    return list_has(" guc postgres mbutils ", error->file) || client_has_named(error);
}
