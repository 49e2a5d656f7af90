/*
 * check.c - the task CHECK: finds, beside the running server, each reason why the upgrade would fail on this node.
 *
 * Each node starts an empty server of the new version with its own configuration, and has it load the libraries that
 * the data needs. The maker also rehearses, and leaves an empty candidate, so that the pause has no initdb in it.
 */
#include "worker/upgrade/parts.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/text.h"
#include "pg/files/fence_module.h"
#include "worker/candidate.h"

#define MB (UINT64_C(1) << 20)
#define ARCHIVE_WAIT_S 30
#define SPARE_BYTES (64 * MB)
#define SPARE_SEGMENTS 3
#define CATALOG_COPIES 3 /* candidate, parcel, and the dumps */
#define UPDATES_SIZE 300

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
static const char libraries_sql[] =
    "SELECT DISTINCT probin FROM pg_proc WHERE prolang = 13 AND oid >= 16384"
    " UNION SELECT plugin FROM pg_replication_slots WHERE database = current_database() AND active AND $1"
    " UNION SELECT setting FROM pg_settings WHERE name = 'archive_library' AND setting <> ''";
static const char backlog_sql[] =
    "SELECT count(*), max(name COLLATE \"C\") FROM pg_ls_archive_statusdir()"
    " WHERE current_setting('archive_mode') <> 'off' AND name LIKE '%.ready' AND name COLLATE \"C\" <= $1";

struct check {
    struct upgrade upgrade;
    struct local_login old, fresh;
    PGconn *fresh_session;
    uint64_t catalog_bytes;
    uint64_t tables;
    char updates[UPDATES_SIZE]; /* extensions that have a newer version */
    int64_t pause_us;
};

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
    struct statvfs volume;

    if (statvfs(directory, &volume) < 0)
        return err_set_errno(err, errno, "could not look at '%s'", directory);
    uint64_t free_bytes = (uint64_t)volume.f_bavail * volume.f_frsize;
    if (free_bytes >= bytes)
        return 0;
    return err_set(err, ERR_NO_SPACE,
                   "the upgrade needs %" PRIu64 " MB in '%s', and %" PRIu64 " MB are free: make room", bytes / MB,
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

    (void)unlink(trial.text);
    if (link(path_of("%s/base/1/PG_VERSION", upgrade->old_data).text, trial.text) < 0 && errno != ENOENT)
        return err_set_errno(err, errno, "the upgrade needs hard links from '%s/base' to '%s'", upgrade->old_data,
                             upgrade->places.data.text);
    (void)unlink(trial.text);
    int failed = folder_open(&spaces, path_of("%s/pg_tblspc", upgrade->old_data).text, err);
    while (!failed && folder_next(&spaces)) {
        if (spaces.type != DT_LNK)
            return err_set(err, ERR_REFUSED, "'%s' is no link: move its tables to a tablespace with a location",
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
    if (work->order.wish.force) {
        work_note(work, "PostgreSQL %u will run without the fence module: %s.", major, err->text);
        return 0;
    }
    const struct err cause = *err;
    return err_set(err, ERR_REFUSED,
                   "the fence module %s: install a raftmgr that was built with the headers of PostgreSQL %u "
                   "(Debian: \"make pg%u deb\"), or go on without the module by --force",
                   cause.text, major, major);
}

static int check_extensions(struct check *check, PGconn *database, struct err *err)
{
    AUTO_ROWS used = client_query(database, "SELECT extname, extversion FROM pg_extension ORDER BY 1", 0, NULL,
                                  "could not list the extensions", err);

    for (int i = 0; i < PQntuples(used); i++) {
        const char *name = PQgetvalue(used, i, 0);
        AUTO_ROWS known =
            client_query(check->fresh_session, "SELECT default_version FROM pg_available_extensions WHERE name = $1", 1,
                         &name, "could not list the new extensions", err);
        if (!known)
            return -ERR_DB_QUERY;
        if (PQntuples(known) == 0)
            return err_set(err, ERR_REFUSED,
                           "PostgreSQL %u lacks the extension %s, which database %s has: install it, or drop it",
                           check->upgrade.places.major, name, PQdb(database));
        const struct path update = path_of(" %s %s to %s,", name, PQgetvalue(used, i, 1), first_value(known, 0));
        if (strcmp(first_value(known, 0), PQgetvalue(used, i, 1)) != 0 && !strstr(check->updates, update.text))
            (void)text_append(check->updates, sizeof check->updates, update.text);
    }
    return used ? 0 : -ERR_DB_QUERY;
}

static int check_libraries(void *ctx, PGconn *database, struct err *err)
{
    struct check *check = ctx;
    const char *slots_move = PQserverVersion(database) >= 170000 ? "true" : "false";

    int failed = check_extensions(check, database, err);
    AUTO_ROWS rows =
        failed ? NULL : client_query(database, libraries_sql, 1, &slots_move, "could not list the libraries", err);
    for (int i = 0; i < PQntuples(rows); i++) {
        char *library = PQescapeLiteral(check->fresh_session, PQgetvalue(rows, i, 0), (size_t)PQgetlength(rows, i, 0));
        AUTO_ROWS loaded = PQexec(check->fresh_session, path_of("LOAD %s", library ? library : "").text);
        const char *cause = PQresultErrorField(loaded, PG_DIAG_MESSAGE_PRIMARY);
        PQfreemem(library);
        if (PQresultStatus(loaded) != PGRES_COMMAND_OK)
            return err_set(err, ERR_REFUSED, "install the library %s for PostgreSQL %u, which database %s needs: %s",
                           PQgetvalue(rows, i, 0), check->upgrade.places.major, PQdb(database),
                           cause ? cause : "the server has crashed");
    }
    return failed ? failed : rows ? 0 : -ERR_DB_QUERY;
}

/* The new version cannot archive what the old one has left. */
static int check_archive(PGconn *old, struct err *err)
{
    char newest[NAME_SIZE] = "~";
    const char *const values[] = { newest };

    for (int waited_s = 0;; waited_s++) {
        AUTO_ROWS rows = client_query(old, backlog_sql, 1, values, "could not look at the archiver", err);
        if (!rows || PQgetisnull(rows, 0, 1))
            return rows ? 0 : -ERR_DB_QUERY;
        if (waited_s == ARCHIVE_WAIT_S)
            return err_set(err, ERR_REFUSED,
                           "%s WAL files still wait for the archive after %d s: repair archive_command, or let it "
                           "catch up",
                           first_value(rows, 0), ARCHIVE_WAIT_S);
        (void)text_copy(newest, sizeof newest, first_value(rows, 1));
        work_progress("waits for the archive: %s files", first_value(rows, 0));
        (void)sleep(1);
    }
}

static int check_primary(struct check *check, PGconn *old, struct err *err)
{
    struct work *work = check->upgrade.work;
    AUTO_ROWS rows = client_query(old,
                                  "SELECT (SELECT min(gid) FROM pg_prepared_xacts), current_setting('archive_mode') <> "
                                  "'off', current_setting('archive_command') ~* 'pgbackrest', pg_is_in_recovery()",
                                  0, NULL, "could not ask the server", err);

    if (!rows)
        return -ERR_DB_QUERY;
    if (value_is_true(rows, 0, 3))
        return err_set(err, ERR_REFUSED, "this node is not the primary any more: run the upgrade again");
    if (!PQgetisnull(rows, 0, 0))
        return err_set(err, ERR_REFUSED,
                       "pg_upgrade cannot keep the prepared transaction '%.80s': end it by COMMIT PREPARED or ROLLBACK "
                       "PREPARED",
                       first_value(rows, 0));
    if (value_is_true(rows, 0, 2) && !work->settings.post_upgrade[0])
        work_note(work, "pgBackRest takes no WAL of the new version until it knows that version, its pg1-path is right "
                        "on each node, and "
                        "\"pgbackrest stanza-upgrade\" has run on the primary. See the setting post_upgrade.");
    else if (value_is_true(rows, 0, 2))
        work_note(work, "Each node needs a pgBackRest that knows the new version.");
    if (value_is_true(rows, 0, 1))
        work_note(work, "Take a new base backup afterwards: the present ones restore only the old version.");
    int failed = losses_check(&check->upgrade, &check->old, err);
    return failed ? failed : check_archive(old, err);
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

static int check_old_server(struct check *check, struct err *err)
{
    struct upgrade *upgrade = &check->upgrade;
    AUTO_CONNECTION old = login_connect(&check->old, "template1", err);

    int failed = old ? plan_learn(old, upgrade->places.major, &upgrade->plan, err) : -ERR_DB_CONN;
    if (!failed)
        failed = check_room(check, old, err);
    if (failed)
        return failed;
    return upgrade->work->order.maker ? check_primary(check, old, err) : check_standby(old, err);
}

static int check_new_server(struct check *check, struct err *err)
{
    struct upgrade *upgrade = &check->upgrade;

    work_progress("loads the libraries into PostgreSQL %u", upgrade->places.major);
    int failed = private_start(upgrade, &check->fresh, err);
    AUTO_CONNECTION session = failed ? NULL : login_connect(&check->fresh, "template1", err);
    if (!session)
        return failed ? failed : -ERR_DB_CONN;
    check->fresh_session = session;
    failed = candidate_check_rules(upgrade->work, &upgrade->places, session, err);
    if (!failed)
        failed = login_visit_databases(&check->old, check_libraries, check, err);
    return failed || !upgrade->work->order.maker ? failed : column_versions_check(upgrade, &check->old, session, err);
}

static int check_rehearse(struct check *check, struct err *err)
{
    struct upgrade *upgrade = &check->upgrade;
    struct work *work = upgrade->work;
    int64_t begun_us = clock_boot_us();

    work_progress("runs pg_upgrade --check");
    int failed = pg_upgrade_run(upgrade, &check->old, err);
    if (!failed)
        failed = private_start(upgrade, &check->fresh, err);
    if (!failed)
        failed = rehearsal_run(upgrade, &check->old, &check->fresh, err);
    if (failed)
        return failed;
    check->pause_us += (clock_boot_us() - begun_us) * PAUSE_REHEARSAL_PERCENT / 100;
    work->result.pause_ms = (uint32_t)(check->pause_us / 1000) + PAUSE_FIXED_MS;
    if (check->updates[0])
        work_note(work, "These extensions %s:%.*s",
                  work->order.wish.update_extensions ? "are updated afterwards"
                                                     : "keep their version without --update-extensions",
                  (int)strlen(check->updates) - (strrchr(check->updates, '\0')[-1] == ','), check->updates);
    return 0;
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

static int check_all(struct check *check, struct err *err)
{
    struct upgrade *upgrade = &check->upgrade;

    int failed = check_fence_module(upgrade->work, err);
    if (!failed)
        failed = check_hook(upgrade->work, err);
    if (!failed)
        failed = login_find(upgrade->work, &check->old, err);
    if (!failed)
        failed = check_links(upgrade, err);
    if (!failed)
        failed = check_old_server(check, err);
    if (!failed)
        failed = plan_save(upgrade, err);
    int64_t begun_us = clock_boot_us();
    if (!failed)
        failed = plan_make_candidate(upgrade, false, err);
    check->pause_us = (clock_boot_us() - begun_us) * PAUSE_INITDB_RUNS;
    if (!failed)
        failed = check_new_server(check, err);
    if (!failed)
        failed = candidate_stop(upgrade->work, &upgrade->places, err);
    return failed || !upgrade->work->order.maker ? failed : check_rehearse(check, err);
}

int upgrade_check(struct work *work, struct err *err)
{
    static struct check check;
    struct upgrade *upgrade = &check.upgrade;

    int failed = upgrade_begin(work, upgrade, err);
    if (failed)
        return failed;
    failed = check_all(&check, err);
    if (failed || !work->order.maker || work->order.wish.dry_run) {
        int uncleared = places_clear(work, &upgrade->places, failed ? NULL : err);
        return failed ? failed : uncleared;
    }
    failed = plan_make_candidate(upgrade, true, err);
    upgrade->plan.fresh = true;
    return failed ? failed : plan_save(upgrade, err);
}
