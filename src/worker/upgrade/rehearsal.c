/*
 * rehearsal.c - moves the schema of the running server into the empty candidate, by the programs and options that
 * pg_upgrade uses.
 *
 * "pg_upgrade --check" passes schemas that the new version then refuses, and this is the part that takes the time.
 * Tablespaces are left out, because the candidate would make its folders in those of the running server.
 */
#include "worker/upgrade/parts.h"

#include "base/file.h"
#include "pg/connections/conninfo.h"

#define TRANSACTION_SIZE_MAJOR 17
#define STATISTICS_MAJOR 18
#define LOCK_WAIT "--lock-wait-timeout=30s"

struct rehearsal {
    const struct upgrade *upgrade;
    struct path bindir;
    struct login_words old, fresh;
    struct path dump;
    struct path file_option;
};

static int rehearsal_move_roles(const struct rehearsal *rehearsal, struct err *err)
{
    const struct path dumpall = path_of("%s/pg_dumpall", rehearsal->bindir.text);
    const struct path psql = path_of("%s/psql", rehearsal->bindir.text);
    const struct login_words *old = &rehearsal->old;
    const struct login_words *fresh = &rehearsal->fresh;
    /* clang-format off */
    const char *const dump[] = {
        dumpall.text, old->host, old->port, old->user, "--no-password", "--globals-only", "--quote-all-identifiers",
        "--binary-upgrade", "--no-tablespaces", "--no-role-passwords", "--no-sync", rehearsal->file_option.text, NULL
    };
    const char *const load[] = {
        psql.text, fresh->host, fresh->port, fresh->user, "--no-psqlrc", "--quiet", "--set=ON_ERROR_STOP=on",
        "--output=/dev/null", "--dbname=template1", rehearsal->file_option.text, NULL
    };
    /* clang-format on */

    int failed = private_run(rehearsal->upgrade->work, dump, NULL, err);
    return failed ? failed : private_run(rehearsal->upgrade->work, load, NULL, err);
}

static int rehearsal_move_database(const struct rehearsal *rehearsal, const char *name, struct err *err)
{
    const struct path pg_dump = path_of("%s/pg_dump", rehearsal->bindir.text);
    const struct path pg_restore = path_of("%s/pg_restore", rehearsal->bindir.text);
    const struct login_words *old = &rehearsal->old;
    const struct login_words *fresh = &rehearsal->fresh;
    unsigned major = rehearsal->upgrade->places.major;
    bool is_template = strcmp(name, "template1") == 0;
    AUTO(buf) conninfo = { .max = CONNINFO_SIZE };

    int failed = conninfo_change("", &(struct conninfo_pair){ "dbname", name }, 1, &conninfo, err);
    if (failed)
        return failed;
    buf_put_u8(&conninfo, 0);
    /* An option that does not apply gives its place to one that is there already. */
    /* clang-format off */
    const char *const dump[] = {
        pg_dump.text, old->host, old->port, old->user, "--no-password", "--quote-all-identifiers", "--binary-upgrade",
        "--format=custom", "--no-tablespaces", "--no-sync", LOCK_WAIT, rehearsal->file_option.text,
        major >= STATISTICS_MAJOR ? "--no-data" : "--schema-only",
        major >= STATISTICS_MAJOR ? "--statistics" : LOCK_WAIT,
        (const char *)conninfo.bytes, NULL
    };
    const char *const load[] = {
        pg_restore.text, fresh->host, fresh->port, fresh->user, "--create", "--exit-on-error", "--no-tablespaces",
        is_template || strcmp(name, "postgres") == 0 ? "--clean" : "--create",
        major >= TRANSACTION_SIZE_MAJOR ? "--transaction-size=1000" : "--create",
        is_template ? "--dbname=postgres" : "--dbname=template1", rehearsal->dump.text, NULL
    };
    /* clang-format on */
    failed = private_run(rehearsal->upgrade->work, dump, NULL, err);
    return failed ? failed : private_run(rehearsal->upgrade->work, load, NULL, err);
}

/* The message begins with the names of programs, and the operator needs the room for PostgreSQL's own words. */
static int rehearsal_explain(const struct upgrade *upgrade, const char *what, struct err *err)
{
    const struct err cause = *err;
    const char *words = strstr(cause.text, "ERROR:  ");

    return err_set(err, ERR_REFUSED, "%s cannot move to PostgreSQL %u: %.140s; the statement is in %s/log", what,
                   upgrade->places.major, words ? words + strlen("ERROR:  ") : cause.text, upgrade->work->home.text);
}

int rehearsal_run(const struct upgrade *upgrade, const struct local_login *old, const struct local_login *fresh,
                  struct err *err)
{
    static struct rehearsal rehearsal;
    AUTO_ROWS names = login_list_databases(old, err);

    rehearsal.upgrade = upgrade;
    rehearsal.dump = path_of("%s/schema.dump", upgrade->places.scratch.text);
    rehearsal.file_option = text_of("--file=%s", rehearsal.dump.text);
    login_fill_words(old, &rehearsal.old);
    login_fill_words(fresh, &rehearsal.fresh);
    int failed = names ? column_versions_bindir(upgrade, &rehearsal.bindir, err) : -ERR_DB_QUERY;
    if (!failed && rehearsal_move_roles(&rehearsal, err) < 0)
        failed = rehearsal_explain(upgrade, "the roles", err);
    for (int i = 0; !failed && i < PQntuples(names); i++) {
        const char *name = PQgetvalue(names, i, 0);
        work_progress("test-restoring the schema of database %s: %d of %d", name, i + 1, PQntuples(names));
        if (rehearsal_move_database(&rehearsal, name, err) == 0)
            continue;
        failed = rehearsal_explain(upgrade, text_of("the schema of database %s", name).text, err);
        if (i > 0) { /* the others need only template1 */
            work_refuse(upgrade->work, "%s", err->text);
            failed = 0;
        }
    }
    (void)file_drop(rehearsal.dump.text, NULL);
    return failed;
}
