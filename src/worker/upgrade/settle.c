/* settle.c - the tasks SETTLE and CHORES: what is left to do when the new version has a primary. */
#include "worker/upgrade/parts.h"

#include <stdlib.h>

#include "base/state_file.h"
#include "base/text.h"
#include "pg/connections/environment.h"
#include "pg/connections/programs.h"
#include "pg/files/generation_file.h"
#include "pg/files/settings_file.h"
#include "pg/files/wal.h"

#define HOOK_LIMIT "600s"
#define STATISTICS_KEPT_MAJOR 18
#define ANALYZE_JOBS "--jobs=2"

static int settle_run_hook(struct work *work, struct err *err)
{
    static struct generation_file generation;
    const char *const argv[] = { "timeout", "--kill-after=5s",           "--verbose", HOOK_LIMIT, "/bin/sh",
                                 "-c",      work->settings.post_upgrade, NULL };
    const char *data = work->config.data_directory;
    char bindir[PATH_SIZE];
    AUTO(environment) environment = { 0 };
    struct control control;
    struct path file;

    int failed = generation_file_read(work->config.state_directory, &generation, err);
    if (!failed)
        failed = programs_find(work->config.bindir, data, bindir, err);
    if (failed)
        return failed;
    bool is_primary = control_read(data, &control, NULL) == 0 && control.state == CONTROL_IN_PRODUCTION;
    (void)setenv("RAFTMGR_NODE_ID", path_of("%" PRId32, work->config.node_id).text, 1);
    (void)setenv("RAFTMGR_NAME", work->config.node_name, 1);
    (void)setenv("RAFTMGR_ROLE", is_primary ? "primary" : "standby", 1);
    (void)setenv("RAFTMGR_OLD_MAJOR", generation.major_before ? path_of("%" PRIu64, generation.major_before).text : "",
                 1);
    (void)setenv("RAFTMGR_OLD_DATA_DIRECTORY", generation.data_before, 1);
    (void)setenv("RAFTMGR_NEW_MAJOR", path_of("%" PRIu32, work->order.wish.major).text, 1);
    (void)setenv("RAFTMGR_NEW_DATA_DIRECTORY", data, 1);
    (void)setenv("RAFTMGR_NEW_BINDIR", bindir, 1);
    work_progress("runs post_upgrade");
    settings_file_environment_path(&work->config, file.text, sizeof file.text);
    environment_of_program(&environment, file.text); /* it may have the variables of the archive */
    if (work_run(work, &(struct work_run){ .argv = argv, .env = (const char *const *)environment.pairs }, err) == 0)
        return 0;
    const struct err cause = *err;
    const char *words = strstr(cause.text, "failed: ");
    return err_set(err, ERR_COMMAND, "post_upgrade %s", words ? words : cause.text);
}

int upgrade_settle(struct work *work, struct err *err)
{
    int failed = upgrade_undo(work, err); /* it only drops its note by now */

    return failed || !work->settings.post_upgrade[0] ? failed : settle_run_hook(work, err);
}

/* The first stage replaces good statistics by rough ones, so this is not done again when something later fails. */
static int chores_analyze(struct work *work, const struct local_login *login, struct err *err)
{
    bool kept = work->order.wish.major >= STATISTICS_KEPT_MAJOR;
    const struct path path = path_of("%s/upgrade-analyzed", work->home.text);
    AUTO(buf) note = { 0 };
    uint64_t change = 0;
    char bindir[PATH_SIZE];
    struct login_words words;

    if (state_file_read(path.text, &note, NULL) == 0 && state_file_number(&note, "change", &change) &&
        change == work->order.change)
        return 0;
    int failed = programs_find(work->config.bindir, work->config.data_directory, bindir, err);
    if (failed)
        return failed;
    const struct path program = path_of("%s/vacuumdb", bindir);
    login_fill_words(login, &words);
    /* clang-format off */
    const char *const stages[] = {
        program.text, words.host, words.port, words.user, "--no-password", "--all", ANALYZE_JOBS, "--analyze-in-stages",
        kept ? "--missing-stats-only" : NULL, NULL
    };
    /* Kept statistics lack the counters that autovacuum goes by. */
    const char *const all[] = {
        program.text, words.host, words.port, words.user, "--no-password", "--all", ANALYZE_JOBS, "--analyze-only", NULL
    };
    /* clang-format on */
    work_progress("makes statistics for the planner, in stages");
    failed = private_run(work, stages, NULL, err);
    if (!failed && kept) {
        work_progress("analyzes all tables");
        failed = private_run(work, all, NULL, err);
    }
    if (failed)
        return failed;
    return state_file_write(path.text, path_of("change %" PRIx64 "\n", work->order.change).text, NULL, err);
}

/* One that fails keeps no other from its update. ctx is the first such error. Older ones come first: others may need
 * them. */
static int chores_update_extensions(void *ctx, PGconn *database, struct err *err)
{
    struct err *first = ctx;
    AUTO_ROWS rows = client_query(database,
                                  "SELECT extname, format('ALTER EXTENSION %I UPDATE', extname) FROM pg_extension e"
                                  " JOIN pg_available_extensions ON name = extname WHERE extversion <> default_version"
                                  " ORDER BY e.oid",
                                  0, NULL, "could not list the extensions", err);

    for (int i = 0; i < PQntuples(rows); i++) {
        const struct path what =
            path_of("could not update the extension %s in database %s", PQgetvalue(rows, i, 0), PQdb(database));
        work_progress("updates the extension %s in database %s", PQgetvalue(rows, i, 0), PQdb(database));
        PQclear(client_query(database, PQgetvalue(rows, i, 1), 0, NULL, what.text, first->code ? NULL : first));
    }
    return rows ? 0 : -ERR_DB_QUERY;
}

int upgrade_chores(struct work *work, struct err *err)
{
    struct err first = { 0 };
    struct local_login login;

    int failed = login_find(work, &login, err);
    if (!failed && work->order.wish.update_extensions)
        failed = login_visit_databases(&login, chores_update_extensions, &first, err);
    if (!failed)
        failed = chores_analyze(work, &login, err);
    return failed || !first.code ? failed : err_set(err, first.code, "%s", first.text);
}
