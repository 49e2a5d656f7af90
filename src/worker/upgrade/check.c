/*
 * check.c - the task CHECK: finds, beside the running server, each reason why the upgrade would fail on this node.
 *
 * Each node starts an empty server of the new version with its own configuration, and has it load the libraries that
 * the data needs. The maker also rehearses, and leaves an empty candidate, so that the pause has no initdb in it.
 * A refusal ends only the checks that depend on it.
 */
#include "worker/upgrade/parts.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "pg/files/fence_module.h"
#include "worker/candidate.h"

#define MB (UINT64_C(1) << 20)
#define ARCHIVE_WAIT_S 30
#define SPARE_BYTES (64 * MB)
#define SPARE_SEGMENTS 3
#define CATALOG_COPIES 3 /* candidate, parcel, and the dumps */

/*
 * The pause: pg_upgrade repeats its check and the rehearsal. Its other steps, the parcel and the proofs cost about as
 * much as some runs of initdb, which measures this host's speed. The stop and the election have a fixed share.
 */
#define PAUSE_REHEARSAL_PERCENT 110
#define PAUSE_INITDB_RUNS 2
#define PAUSE_FIXED_MS 2000

/* Dumps name large objects, but their data is linked. */
static const char catalog_sql[] =
    "SELECT sum(pg_total_relation_size(oid))::bigint,"
    " (SELECT count(*) FROM pg_class WHERE relkind IN ('r', 'p')) FROM pg_class"
    " WHERE oid < 16384 AND relkind = 'r' AND NOT relisshared AND relname <> 'pg_largeobject'";
static const char transactions_sql[] =
    "SELECT coalesce(sum((pg_stat_file(d || '/' || f, true)).size), 0)::bigint,"
    " (SELECT bytes_per_wal_segment FROM pg_control_init()),"
    " current_setting('max_locks_per_transaction')::bigint * current_setting('max_connections')::int"
    " FROM unnest('{pg_xact,pg_multixact/members,pg_multixact/offsets}'::text[]) d, pg_ls_dir(d) f";
static const char backlog_sql[] =
    "SELECT count(*), max(name COLLATE \"C\") FROM pg_ls_archive_statusdir()"
    " WHERE current_setting('archive_mode') <> 'off' AND name ~ '(ready|queued|aside)$' AND name COLLATE \"C\" <= $1";

struct check {
    struct upgrade upgrade;
    struct local_login old, fresh;
    uint64_t catalog_bytes;
    uint64_t tables;
    bool lacking; /* the new version lacks something that the schema needs */
    int64_t pause_us;
};

/* True if the check has passed. Otherwise its error is one of the refusals. */
static bool check_passes(struct check *check, int failed, const struct err *err)
{
    if (failed)
        work_refuse(check->upgrade.work, "%s", err->text);
    return !failed;
}

static int check_add_catalog(void *ctx, PGconn *database, struct err *err)
{
    struct check *check = ctx;
    AUTO_ROWS rows = client_query(database, catalog_sql, 0, NULL, "could not measure the catalog", err);
    uint64_t bytes = rows ? strtoull(first_value(rows, 0), NULL, 10) : 0;

    check->catalog_bytes += strcmp(PQdb(database), "template1") == 0 ? 2 * bytes : bytes; /* with template0 */
    check->tables += rows ? strtoull(first_value(rows, 1), NULL, 10) : 0;
    return rows ? 0 : -ERR_DB_QUERY;
}

static int check_room_in(const char *directory, uint64_t bytes, struct err *err)
{
    uint64_t free_bytes = file_room(directory, 0);

    if (free_bytes >= bytes)
        return 0;
    return err_set(err, ERR_NO_SPACE,
                   "the upgrade needs %" PRIu64 " MB in '%s', and %" PRIu64 " MB are free: free some space", bytes / MB,
                   path_parent(directory).text, free_bytes / MB);
}

static int check_room(struct check *check, PGconn *old, struct err *err)
{
    const struct places *places = &check->upgrade.places;
    AUTO_ROWS rows = client_query(old, transactions_sql, 0, NULL, "could not measure pg_xact", err);

    int failed = rows ? login_visit_databases(&check->old, check_add_catalog, check, err) : -ERR_DB_QUERY;
    if (failed)
        return failed;
    check->upgrade.plan.one_job = check->tables > strtoull(first_value(rows, 2), NULL, 10) / 2;
    uint64_t data = CATALOG_COPIES * (check->catalog_bytes + strtoull(first_value(rows, 0), NULL, 10)) + SPARE_BYTES;
    uint64_t wal = check->catalog_bytes + SPARE_SEGMENTS * strtoull(first_value(rows, 1), NULL, 10);
    failed = check_room_in(places->data.text, places->wal.text[0] ? data : data + wal, err);
    return failed || !places->wal.text[0] ? failed : check_room_in(places->wal.text, wal, err);
}

/* The new directory shares the files of the tables with the old one, and each tablespace gets a folder for it. */
static int check_links(struct upgrade *upgrade, struct err *err)
{
    const struct path trial = path_of("%s/link", upgrade->places.scratch.text);
    AUTO(folder) spaces = { 0 };
    struct path location;

    (void)file_drop(trial.text, NULL);
    if (file_link(path_of("%s/base/1/PG_VERSION", upgrade->old_data).text, trial.text, FILE_IF_THERE, NULL) < 0)
        return err_set_errno(err, errno, "the upgrade needs hard links from '%s/base' to '%s'", upgrade->old_data,
                             upgrade->places.data.text);
    (void)file_drop(trial.text, NULL);
    int failed = folder_open(&spaces, path_of("%s/pg_tblspc", upgrade->old_data).text, err);
    while (!failed && folder_next(&spaces)) {
        if (spaces.type != DT_LNK)
            return err_set(err, ERR_REFUSED, "'%s' is not a link: move its tables to a tablespace with a location",
                           spaces.path.text);
        failed = places_tablespace(upgrade->work, &upgrade->places, (uint32_t)strtoul(spaces.name, NULL, 10), NULL,
                                   &location, err);
        if (!failed && access(location.text, W_OK) < 0)
            failed = err_set_errno(err, errno, "the upgrade makes a folder in the tablespace '%s'", location.text);
    }
    return failed;
}

static int check_fence_module(struct work *work, struct err *err)
{
    char path[PATH_SIZE];
    unsigned major = work->order.wish.major;

    if (!work->config.fence_module || fence_module_find(major, path, err) == 0)
        return 0;
    if (loss_is_accepted(&work->order.wish, LOSS_MODULE)) {
        work_note(work, "PostgreSQL %u will run without the fence module: %s.", major, err->text);
        return 0;
    }
    const struct err cause = *err;
    return err_set(err, ERR_REFUSED,
                   "the fence module %s: install a raftmgr that was built with the headers of PostgreSQL %u (Debian: "
                   "\"make pg%u deb\"), or continue without the module (--accept module)",
                   cause.text, major, major);
}

/* What is left at the stop is archived while writes pause. Files that come meanwhile show how much that will be. */
static int check_archive(struct check *check, struct err *err)
{
    int64_t begun_us = clock_boot_us();
    char newest[NAME_SIZE] = "~";
    const char *const values[] = { newest };
    AUTO_CONNECTION old = login_connect(&check->old, "template1", err);
    int64_t first = 0;

    for (int waited_s = 0; old; waited_s++) {
        AUTO_ROWS rows = client_query(old, backlog_sql, 1, values, "could not look at the archiver", err);
        int64_t count = rows ? strtoll(first_value(rows, 0), NULL, 10) : 0;
        if (!rows || (count == 0 && waited_s == 0))
            return rows ? 0 : -ERR_DB_QUERY;
        if (waited_s > 0 && newest[0] == '~') {
            check->pause_us += (clock_boot_us() - begun_us) / first * count;
            return 0;
        }
        if (count > 0 && waited_s >= ARCHIVE_WAIT_S)
            return err_set(err, ERR_REFUSED,
                           "%s WAL files still wait for the archive after %d s: repair archive_command, or let it "
                           "catch up",
                           first_value(rows, 0), ARCHIVE_WAIT_S);
        first = first ? first : count;
        (void)text_copy(newest, sizeof newest, count ? first_value(rows, 1) : "~");
        if (count > 0) {
            work_progress("waiting for the archive (pending files: %s)", first_value(rows, 0));
            (void)sleep(1);
        }
    }
    return -ERR_DB_CONN;
}

static int check_primary(struct check *check, PGconn *old, struct err *err)
{
    struct work *work = check->upgrade.work;
    AUTO_ROWS rows = client_query(old,
                                  "SELECT EXISTS (SELECT FROM pg_prepared_xacts), current_setting('archive_mode') <> "
                                  "'off', current_setting('archive_command') ~* 'pgbackrest', pg_is_in_recovery()",
                                  0, NULL, "could not ask the server", err);

    if (!rows)
        return -ERR_DB_QUERY;
    if (value_is_true(rows, 0, 3))
        return err_set(err, ERR_REFUSED, "this node is not the primary any more: run the upgrade again");
    struct names prepared = { 0 };
    if (value_is_true(rows, 0, 0) &&
        names_ask(&prepared, old, "SELECT quote_literal(gid) FROM pg_prepared_xacts ORDER BY gid", err) < 0)
        return -ERR_DB_QUERY;
    if (prepared.text[0])
        work_refuse(
            work, "pg_upgrade cannot keep the prepared transaction %s: end it by COMMIT PREPARED or ROLLBACK PREPARED",
            prepared.text);
    if (value_is_true(rows, 0, 2) && !work->settings.post_upgrade[0])
        work_note(work, "pgBackRest takes no WAL of the new version until it knows that version, its pg1-path is right "
                        "on each node, and "
                        "\"pgbackrest stanza-upgrade\" has run on the primary. See the setting post_upgrade.");
    else if (value_is_true(rows, 0, 2))
        work_note(work, "Each node needs a pgBackRest that knows the new version.");
    if (value_is_true(rows, 0, 1))
        work_note(work, "Take a new base backup afterwards: the present ones restore only the old version.");
    return differences_of_primary(&check->upgrade, &check->old, err);
}

/* The primary's pg_control goes to all nodes. BUILD looks again, also if the upstream has not answered here. */
static int check_standby(PGconn *old, struct err *err)
{
    AUTO_ROWS own =
        client_query(old, "SELECT current_setting('data_checksums') = 'on', current_setting('primary_conninfo')", 0,
                     NULL, "could not ask the server", err);

    if (!own || value_is_true(own, 0, 0) || !first_value(own, 1)[0])
        return own ? 0 : -ERR_DB_QUERY;
    const char *const keys[] = { "dbname", "replication", "application_name", NULL };
    const char *const values[] = { first_value(own, 1), "true", "raftmgr-worker", NULL };
    AUTO_CONNECTION upstream = client_connect(keys, values, "the upstream", NULL);
    AUTO_ROWS rows = upstream ? client_query(upstream, "SHOW data_checksums", 0, NULL, "", NULL) : NULL;
    return rows && strcmp(first_value(rows, 0), "on") == 0 ? err_set(err, ERR_REFUSED, UPGRADE_NO_CHECKSUMS) : 0;
}

/* False: no candidate can be made. */
static bool check_old_server(struct check *check, struct err *err)
{
    struct upgrade *upgrade = &check->upgrade;
    bool maker = upgrade->work->order.maker;
    AUTO_CONNECTION old = login_connect(&check->old, "template1", err);

    if (!check_passes(check, old ? plan_learn(old, upgrade->places.major, &upgrade->plan, err) : -ERR_DB_CONN, err))
        return false;
    (void)check_passes(check, maker ? check_primary(check, old, err) : check_standby(old, err), err);
    (void)check_passes(check, differences_of_followers(upgrade, old, err), err);
    if (!maker)
        slots_judge_standby(upgrade);
    return check_passes(check, check_room(check, old, err), err);
}

/* False: it cannot be rehearsed with. */
static bool check_new_server(struct check *check, struct err *err)
{
    struct upgrade *upgrade = &check->upgrade;

    work_progress("loading the libraries into PostgreSQL %u", upgrade->places.major);
    if (!check_passes(check, private_start(upgrade, PRIVATE_NEW_WITH_KEYS, &check->fresh, err), err) &&
        !check_passes(check, private_start(upgrade, PRIVATE_NEW, &check->fresh, err), err))
        return false;
    AUTO_CONNECTION session = login_connect(&check->fresh, "template1", err);
    if (!check_passes(check, session ? 0 : -ERR_DB_CONN, err))
        return false;
    (void)check_passes(check, candidate_check_rules(upgrade->work, &upgrade->places, session, err), err);
    (void)check_passes(check, needs_check(upgrade, &check->old, session, &check->lacking, err), err);
    if (upgrade->work->order.maker &&
        !check_passes(check, column_versions_check(upgrade, &check->old, session, err), err))
        check->lacking = true;
    if (!check_passes(check, private_stop(upgrade, PRIVATE_NEW, err), err))
        return false;
    host_check_huge_pages(upgrade);
    return true;
}

static void check_rehearse(struct check *check, struct err *err)
{
    struct upgrade *upgrade = &check->upgrade;
    int64_t begun_us = clock_boot_us();

    (void)check_passes(check, pg_upgrade_run(upgrade, &check->old, err), err);
    if (!check->lacking && check_passes(check, private_start(upgrade, PRIVATE_NEW, &check->fresh, err), err))
        (void)check_passes(check, rehearsal_run(upgrade, &check->old, &check->fresh, err), err);
    check->pause_us += (clock_boot_us() - begun_us) * PAUSE_REHEARSAL_PERCENT / 100;
}

/* The hook first runs when there is no way back. Only a plain path at its beginning can be judged without a shell. */
static int check_hook(const struct work *work, struct err *err)
{
    const char *hook = work->settings.post_upgrade;
    const struct path program = path_of("%.*s", (int)strcspn(hook, " \t;&|<>"), hook);

    if (hook[0] != '/' || strpbrk(program.text, "$`\\'\"*?[") || access(program.text, X_OK) == 0)
        return 0;
    return err_set(err, ERR_REFUSED, "post_upgrade cannot run %s: %s", program.text, strerror(errno));
}

static void check_all(struct check *check, struct err *err)
{
    struct upgrade *upgrade = &check->upgrade;
    struct work *work = upgrade->work;

    (void)check_passes(check, check_fence_module(work, err), err);
    (void)check_passes(check, check_hook(work, err), err);
    (void)check_passes(check, check_links(upgrade, err), err);
    host_check_settings(work);
    if (!check_passes(check, login_find(work, &check->old, err), err) || !check_old_server(check, err))
        return;
    int64_t begun_us = clock_boot_us();
    bool made = check_passes(check, plan_make_candidate(upgrade, false, err), err);
    check->pause_us = (clock_boot_us() - begun_us) * PAUSE_INITDB_RUNS;
    if (made && check_new_server(check, err) && work->order.maker)
        check_rehearse(check, err);
}

int upgrade_check(struct work *work, struct err *err)
{
    static struct check check;
    struct upgrade *upgrade = &check.upgrade;

    int failed = upgrade_begin(work, upgrade, err);
    if (failed)
        return failed;
    check_all(&check, err);
    upgrade->plan.fresh = work->order.maker && !work->order.wish.dry_run && !work->result.refusals[0];
    failed = upgrade->plan.fresh ? plan_make_candidate(upgrade, true, err) : places_clear(work, &upgrade->places, err);
    if (!failed && work->order.maker && check.pause_us != 0) /* last, since the primary stops next */
        failed = check_archive(&check, err);
    if (!failed)
        failed = plan_save(upgrade, err);
    failed = work_verdict(work, failed, err);
    if (!failed && work->order.maker)
        work->result.pause_ms = (uint32_t)(check.pause_us / 1000) + PAUSE_FIXED_MS;
    return failed;
}
