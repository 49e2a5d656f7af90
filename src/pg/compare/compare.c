/*
 * compare.c - see compare.h. It goes through the folders of the own copy, and names the loss.
 *
 * The keeper runs meanwhile. So before anything counts as lost, its newest WAL is read, and it is compared again.
 */
#include "pg/compare/compare.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/crc.h"
#include "base/file.h"
#include "base/text.h"
#include "core/wal/history.h"
#include "pg/compare/parts.h"
#include "pg/compare/xact.h"

#define TICK_US 1000000
#define FILES_A_QUERY 4096
#define NAME_BYTES_MAX 24 /* of a relation's file, with a comma */
#define LOOKS_MAX 3
#define SECOND_LOOKS_MAX 1000 /* with more losses, another one changes nothing */
#define SAME_FILES_MAJOR 15   /* from this version on, pg_upgrade keeps the names of the files */
#define SESSION_SQL                                                                                                    \
    "SET search_path = pg_catalog; SET statement_timeout = 0; SET lock_timeout = 0; SET jit = off;"                    \
    "SET default_transaction_isolation = 'read committed'"

/* The message names the loss with the highest rank. */
enum rank { RANK_OTHER = 1, RANK_TABLE, RANK_DATABASE };

static void comparison_release(struct comparison *comparison)
{
    catalogs_release(&comparison->own_catalog);
    catalogs_release(&comparison->kept_catalog);
    news_release(&comparison->news);
    map_release(&comparison->own.xact_files);
    map_release(&comparison->keeper.xact_files);
    map_release(&comparison->lost);
    free(comparison->own_pages);
    free(comparison->kept_pages);
}

static void comparison_tick(void *ctx)
{
    struct comparison *comparison = ctx;
    const int64_t now_us = clock_boot_us();

    if (!comparison->order->tick || now_us - comparison->ticked_us < TICK_US)
        return;
    comparison->ticked_us = now_us;
    comparison->order->tick(comparison->order->ctx);
}

/* What was read of pg_xact and the catalogs is completed by the WAL since, and is of no use after a gap in that. */
static void comparison_catch_up(struct comparison *comparison)
{
    news_read_kept(&comparison->news, &comparison->keeper);
    if (!comparison->news.interrupted)
        return;
    map_release(&comparison->keeper.xact_files);
    catalogs_release(&comparison->kept_catalog);
}

/* --- naming the loss --- */

static void comparison_add_loss(struct comparison *comparison, struct relation relation, enum rank rank,
                                const char *what, const char *state)
{
    const struct map_key key = relation_key(relation, 0);

    if (map_find(&comparison->lost, key))
        return;
    (void)map_add(&comparison->lost, key);
    comparison->digest += crc_of((const uint8_t *)&key, sizeof key) * UINT64_C(0x9E3779B97F4A7C15) >> 16;
    if (comparison->order->ret_lost && relation.file != 0)
        buf_print(comparison->order->ret_lost, DOUBT_LINE, relation.database, relation.file);
    if ((int)rank <= comparison->rank)
        return;
    comparison->rank = (int)rank;
    (void)text_print(comparison->what, sizeof comparison->what, "%s, which %s %s", what, state,
                     comparison->order->keeper_name);
}

static struct label comparison_name_database(struct comparison *comparison, uint32_t oid)
{
    const struct catalog_row row = catalogs_find_database(&comparison->kept_catalog, oid);

    if (oid == 0)
        return label_of("the shared catalogs");
    return row.name[0] ? label_of("database \"%s\"", row.name) : label_of("database %" PRIu32, oid);
}

static void comparison_add_relation(struct comparison *comparison, struct relation relation, enum page_kept kept)
{
    static const char *const states[] = {
        [KEPT_NO_FILE] = "is missing in",
        [KEPT_CUT_OFF] = "is cut short in",
        [KEPT_ZEROES] = "has a zeroed page in",
        [KEPT_INVALID] = "has a damaged page in",
        [KEPT_WITHOUT_ROWS] = "lacks rows in",
        [KEPT_ROWS_REMOVED] = "lacks rows in",
        [KEPT_ROWS_DIFFERENT] = "has other values in",
    };
    struct catalog_row row = catalogs_find(&comparison->kept_catalog, relation);

    if (!row.name[0])
        row = catalogs_find(&comparison->own_catalog, relation);
    const struct label database = comparison_name_database(comparison, relation.database);
    const struct path what =
        row.name[0] ? text_of("%s \"%s\" of %s", row.kind == 'i' ? "index" : "table", row.name, database.text)
                    : text_of("file %" PRIu32 " of %s", relation.file, database.text);
    comparison_add_loss(comparison, relation,
                        row.kind == 'r' && row.oid >= OID_FIRST_OF_USERS ? RANK_TABLE : RANK_OTHER, what.text,
                        states[kept]);
}

/* --- one folder --- */

static bool comparison_skips(const struct comparison *comparison, const struct own_file *file)
{
    const bool is_users = file->relation.file >= OID_FIRST_OF_USERS || file->relation.file == OID_OF_LARGE_OBJECTS;

    /* pg_upgrade links the files, so the removal of this name loses nothing. */
    return comparison->only_users && (!is_users || (comparison->order->replaced && file->is_linked));
}

static struct label comparison_name_file(const struct own_file *file)
{
    return file->segment ? label_of("%" PRIu32 ".%" PRIu32, file->relation.file, file->segment)
                         : label_of("%" PRIu32, file->relation.file);
}

static bool comparison_folder_is_gone(const struct comparison *comparison, const struct own_folder *folder)
{
    return news_of_relation(&comparison->news, (struct relation){ folder->space, folder->database, 0 })->gone;
}

static void comparison_take_file(struct comparison *comparison, const struct own_folder *folder,
                                 const struct own_file *file, int64_t kept_bytes)
{
    enum page_kept kept = relation_compare(comparison, folder, file, kept_bytes);

    for (int look = 1; kept != KEPT_SOUND && look < LOOKS_MAX && comparison->lost.count < SECOND_LOOKS_MAX; look++) {
        side_read_sizes(&comparison->keeper, side_folder(&comparison->keeper, folder->space, folder->database).text,
                        comparison_name_file(file).text, &kept_bytes, 1);
        comparison_catch_up(comparison);
        kept = comparison_folder_is_gone(comparison, folder) ? KEPT_SOUND
                                                             : relation_compare(comparison, folder, file, kept_bytes);
    }
    if (kept != KEPT_SOUND)
        comparison_add_relation(comparison, file->relation, kept);
}

static void comparison_take_files(struct comparison *comparison, const struct own_folder *folder, size_t from,
                                  uint32_t count)
{
    AUTO(buf) names = { .max = FILES_A_QUERY * NAME_BYTES_MAX };
    int64_t sizes[FILES_A_QUERY];

    for (uint32_t i = 0; i < count; i++) {
        buf_add(&names, comparison_name_file(&folder->files[from + i]).text);
        buf_put_u8(&names, i + 1 < count ? ',' : 0);
    }
    assert(!names.failed);
    side_read_sizes(&comparison->keeper, side_folder(&comparison->keeper, folder->space, folder->database).text,
                    (const char *)names.bytes, sizes, count);
    for (uint32_t i = 0; i < count && !comparison->keeper.err.code; i++)
        if (!comparison_skips(comparison, &folder->files[from + i]))
            comparison_take_file(comparison, folder, &folder->files[from + i], sizes[i]);
    comparison_tick(comparison);
}

/* Returns whether the keeper lacks the files without which no client can connect to the database. */
static bool comparison_lacks_database(struct comparison *comparison, const struct own_folder *folder)
{
    const struct relation place = { folder->space, folder->database, 0 };
    int64_t sizes[2] = { 1, 1 };

    side_read_sizes(&comparison->keeper, side_folder(&comparison->keeper, folder->space, folder->database).text,
                    folder->database ? "pg_filenode.map,PG_VERSION" : "pg_filenode.map", sizes,
                    folder->database ? 2 : 1);
    if (sizes[0] > 0 && sizes[1] > 0)
        return false;
    comparison_catch_up(comparison);
    const struct catalog_row row = catalogs_find_database(&comparison->kept_catalog, folder->database);
    const bool belongs_here = row.entry == ENTRY_PRESENT ? row.space == folder->space : row.entry != ENTRY_DROPPED;
    if (!comparison_folder_is_gone(comparison, folder) &&
        (belongs_here || news_of_relation(&comparison->news, place)->young))
        comparison_add_loss(comparison, place, RANK_DATABASE,
                            comparison_name_database(comparison, folder->database).text, "is missing in");
    return true;
}

static int comparison_take_folder(void *ctx, const struct own_folder *folder, struct err *err)
{
    struct comparison *comparison = ctx;

    (void)err;
    if (comparison_folder_is_gone(comparison, folder) ||
        (folder->has_map && comparison_lacks_database(comparison, folder)))
        return 0;
    for (size_t from = 0; from < folder->count && !comparison->keeper.err.code; from += FILES_A_QUERY)
        comparison_take_files(comparison, folder, from,
                              folder->count - from < FILES_A_QUERY ? (uint32_t)(folder->count - from) : FILES_A_QUERY);
    return 0;
}

/* --- the state of transactions, without which rows are invisible --- */

static void comparison_take_commits(struct comparison *comparison)
{
    const struct news *news = &comparison->news;

    if (comparison->mixed || !comparison->keeper.control.is_whole || (news->fork != NO_FORK && !news->own_is_whole))
        return;
    for (int look = 0; look < LOOKS_MAX; look++) {
        if (xact_find_lost(&comparison->own, &comparison->keeper, news) == 0)
            return;
        comparison_catch_up(comparison);
    }
    comparison_add_loss(comparison, (struct relation){ 0 }, RANK_OTHER, "a committed transaction", "is missing in");
}

static void comparison_take_multixacts(struct comparison *comparison, const char *folder)
{
    int64_t size;

    for (AUTO(folder) files = folder_of(path_of("%s/%s", comparison->own.directory, folder).text);
         comparison_has_whole_wal(comparison) && !comparison->news.multixacts && folder_next(&files);) {
        if (files.name[strspn(files.name, "0123456789ABCDEF")] || file_size(files.path.text) <= 0)
            continue;
        side_read_sizes(&comparison->keeper, folder, files.name, &size, 1);
        if (size > 0)
            continue;
        comparison_catch_up(comparison);
        if (!comparison->news.multixacts)
            comparison_add_loss(comparison, (struct relation){ .space = 1 }, RANK_OTHER, "a file of pg_multixact",
                                "is missing in");
    }
}

/* --- the comparison --- */

struct census {
    bool has_users, has_links;
};

static int census_take_folder(void *ctx, const struct own_folder *folder, struct err *err)
{
    struct census *census = ctx;

    (void)err;
    for (size_t i = 0; i < folder->count; i++) {
        census->has_users = census->has_users || folder->files[i].relation.file >= OID_FIRST_OF_USERS;
        census->has_links = census->has_links || folder->files[i].is_linked;
    }
    return 0;
}

/* No page can be compared. A new cluster, as Debian makes one, has nothing to lose. */
static int comparison_take_stranger(struct comparison *comparison, const char *reason, struct err *err)
{
    struct census census = { 0 };

    int failed = own_folders_visit(&comparison->own, census_take_folder, &census, err);
    const bool is_upgraded = comparison->own.major < comparison->keeper.major && comparison->order->replaced;
    return failed || !census.has_users || (is_upgraded && census.has_links) ? failed
                                                                            : err_set(err, ERR_REFUSED, "%s", reason);
}

static uint64_t comparison_find_fork(const struct comparison *comparison)
{
    const struct side *own = &comparison->own;
    const struct side *keeper = &comparison->keeper;
    const uint64_t given = comparison->order->fork.at;

    if (!own->has_control)
        return given;
    const struct fork fork = history_fork((struct lineage){ &own->history, own->timeline, { 0 } },
                                          (struct lineage){ &keeper->history, keeper->timeline, { 0 } });
    if (fork.timeline.no == 0)
        return given;
    const uint64_t at = fork.at.at != 0 ? fork.at.at : NO_FORK;
    return given != 0 && given < at ? given : at;
}

static int comparison_take_all(struct comparison *comparison, bool upgraded, struct err *err)
{
    struct side *own = &comparison->own;
    struct side *keeper = &comparison->keeper;

    news_init(&comparison->news, upgraded ? NO_FORK : comparison_find_fork(comparison));
    comparison->news.tick = comparison_tick;
    comparison->news.ctx = comparison;
    comparison->only_users = upgraded || !own->has_control;
    comparison->mixed =
        comparison->order->mixed || !own->has_control || file_exists(path_of("%s/backup_label", own->directory).text);
    comparison->own_catalog = (struct catalogs){ .side = own, .news = &comparison->news };
    comparison->kept_catalog = (struct catalogs){ .side = keeper, .news = &comparison->news };
    comparison->own_pages = calloc(SIDE_BLOCKS_MAX, keeper->control.block_bytes);
    comparison->kept_pages = calloc(SIDE_BLOCKS_MAX, keeper->control.block_bytes);
    assert(comparison->own_pages && comparison->kept_pages);
    own->control.block_bytes = keeper->control.block_bytes;
    if (!upgraded)
        news_read_own(&comparison->news, own);
    news_read_kept(&comparison->news, keeper);
    int failed = own_folders_visit(own, comparison_take_folder, comparison, err);
    comparison_take_commits(comparison);
    comparison_take_multixacts(comparison, "pg_multixact/offsets");
    comparison_take_multixacts(comparison, "pg_multixact/members");
    return failed;
}

/* A failure means that the two cannot be compared. */
static int comparison_run(struct comparison *comparison, struct err *err)
{
    const struct compare_order *order = comparison->order;
    struct side *own = &comparison->own;
    struct side *keeper = &comparison->keeper;

    if (order->server)
        PQclear(PQexec(order->server, SESSION_SQL));
    side_open(own);
    if (order->server || order->directory)
        side_open(keeper);
    if (!keeper->has_control || keeper->major == 0)
        return comparison_take_stranger(comparison, "that is missing or incomplete", err);
    if (!own->has_control || own->control.system_identifier == keeper->control.system_identifier)
        return comparison_take_all(comparison, false, err);
    if (!order->replaced)
        return comparison_take_stranger(comparison, "it is of another PostgreSQL system", err);
    if (own->major >= keeper->major) /* the operator has restored another system in its place */
        return 0;
    return keeper->major < SAME_FILES_MAJOR
               ? comparison_take_stranger(comparison, "this node was cloned after the upgrade", err)
               : comparison_take_all(comparison, true, err);
}

static int stop_at_first_folder(void *ctx, const struct own_folder *folder, struct err *err)
{
    (void)ctx;
    (void)folder;
    (void)err;
    return -ERR_CANCELED;
}

bool compare_has_pages(const char *own)
{
    struct side side = { .directory = own, .is_own = true };

    side_open(&side);
    return own_folders_visit(&side, stop_at_first_folder, NULL, NULL) != 0;
}

int compare_copies(const struct compare_order *order, struct data_loss *ret_loss, struct err *err)
{
    AUTO(comparison)
    comparison = {
        .order = order,
        .own = { .directory = order->own, .runs = order->own_runs, .is_own = true },
        .keeper = { .directory = order->directory, .server = order->server, .runs = true },
        .lost.value_bytes = 1,
    };
    const struct err *unread = &comparison.keeper.err;
    struct err obstacle = { 0 };

    *ret_loss = (struct data_loss){ .state = LOSS_NONE };
    if (!compare_has_pages(order->own))
        return 0;
    (void)comparison_run(&comparison, &obstacle);
    if (unread->code == ERR_DB_CONN) {
        ret_loss->state = LOSS_UNEXAMINED;
        return err_set(err, ERR_DB_CONN, "%s: %s", order->keeper_name, unread->text);
    }
    if (unread->code || obstacle.code) {
        ret_loss->state = LOSS_UNKNOWN;
        comparison.digest = 0;
        (void)text_print(ret_loss->text, sizeof ret_loss->text,
                         "may be the only copy, and cannot be compared with %s: %s", order->keeper_name,
                         unread->code ? unread->text : obstacle.text);
    } else if (comparison.lost.count > 0) {
        ret_loss->state = LOSS_FOUND;
        const struct label more = label_of(", and of %" PRIu32 " more", comparison.lost.count - 1);
        (void)text_print(ret_loss->text, sizeof ret_loss->text - strlen(more.text), "has the only copy of %s",
                         comparison.what);
        (void)text_append(ret_loss->text, sizeof ret_loss->text, comparison.lost.count > 1 ? more.text : "");
    }
    if (ret_loss->state != LOSS_NONE)
        ret_loss->code = data_loss_make_code(crc_of((const uint8_t *)order->own, strlen(order->own)),
                                             comparison.own.control.system_identifier + comparison.digest);
    return 0;
}
