/* plan.c - how the candidate has to be made: learned from the running server, kept in a file, and done by initdb. */
#include "worker/upgrade/parts.h"

#include "base/state_file.h"
#include "pg/connections/programs.h"
#include "pg/files/signal_files.h"

#define CHECKSUMS_BY_DEFAULT_MAJOR 18
#define PLAN_BYTES_MAX (3 * WORDS_BYTES_MAX)

/* One row for each option. The columns for the locale differ between versions, so they are read as JSON. */
static const char initdb_sql[] =
    "SELECT o FROM pg_database d, to_jsonb(d) j, pg_control_init() c, unnest(ARRAY["
    " '--encoding=' || pg_encoding_to_char(encoding), '--lc-collate=' || datcollate, '--lc-ctype=' || datctype,"
    " CASE j->>'datlocprovider' WHEN 'i' THEN '--locale-provider=icu' WHEN 'b' THEN '--locale-provider=builtin' END,"
    " CASE j->>'datlocprovider' WHEN 'i' THEN '--icu-locale=' WHEN 'b' THEN '--builtin-locale=' END"
    "  || coalesce(j->>'datlocale', j->>'daticulocale'),"
    " '--icu-rules=' || (j->>'daticurules'), '--wal-segsize=' || bytes_per_wal_segment / 1048576,"
    " CASE WHEN data_page_checksum_version > 0 THEN '--data-checksums' WHEN $1 THEN '--no-data-checksums' END,"
    " CASE WHEN current_setting('data_directory_mode') = '0750' THEN '--allow-group-access' END"
    "]) o WHERE datname = 'template0' AND o IS NOT NULL";

int upgrade_begin(struct work *work, struct upgrade *ret, struct err *err)
{
    ret->work = work;
    ret->old_data = work->config.data_directory;
    ret->old_major = programs_major(ret->old_data);
    if (ret->old_major == 0)
        return err_set(err, ERR_REFUSED, "'%s' has no data: leave this node out with --without", ret->old_data);
    if (ret->old_major >= work->order.wish.major)
        return err_set(err, ERR_REFUSED, "the data is of PostgreSQL %u: name a higher version with --to",
                       ret->old_major);
    int failed = programs_find(work->config.bindir, ret->old_data, ret->old_bindir, err);
    return failed ? failed : places_open(work, work->order.wish.major, &ret->places, err);
}

int plan_learn(PGconn *old, unsigned major, struct plan *plan, struct err *err)
{
    const char *by_default = major >= CHECKSUMS_BY_DEFAULT_MAJOR ? "true" : "false";
    AUTO_ROWS rows = client_query(old, initdb_sql, 1, &by_default, "could not read the options of initdb", err);
    int failed = rows ? 0 : -ERR_DB_QUERY;

    (void)text_copy(plan->superuser, sizeof plan->superuser, PQuser(old));
    for (int i = 0; !failed && i < PQntuples(rows); i++)
        failed = words_add(&plan->initdb, PQgetvalue(rows, i, 0), err);
    return failed;
}

static struct path plan_path(const struct work *work)
{
    return path_of("%s/upgrade-plan", work->home.text);
}

static void plan_put(struct buf *lines, const char *name, const char *value)
{
    const struct path line = text_of("%s %s\n", name, value);

    buf_add(lines, line.text);
}

int plan_save(const struct upgrade *upgrade, struct err *err)
{
    const struct plan *plan = &upgrade->plan;
    AUTO(buf) lines = { .max = PLAN_BYTES_MAX };

    plan_put(&lines, "change", text_of("%" PRIx64, upgrade->work->order.change).text);
    plan_put(&lines, "fresh", plan->fresh ? "1" : "0");
    plan_put(&lines, "seal", text_of("%" PRIx64, plan->seal.at).text);
    plan_put(&lines, "drop_versions", plan->drop_versions ? "1" : "0");
    plan_put(&lines, "one_job", plan->one_job ? "1" : "0");
    plan_put(&lines, "superuser", plan->superuser);
    for (size_t i = 0; i < plan->initdb.count; i++)
        plan_put(&lines, "initdb", plan->initdb.items[i]);
    for (size_t i = 0; i < LOSS_KINDS; i++)
        plan_put(&lines, text_of("told_%zu", i).text, text_of("%" PRIx32, plan->told[i]).text);
    buf_put_u8(&lines, 0);
    if (lines.failed)
        return err_set(err, ERR_TOO_BIG, "the plan of the upgrade is too large");
    return state_file_write(plan_path(upgrade->work).text, (const char *)lines.bytes, "left_slot", err);
}

int plan_load(struct upgrade *upgrade, struct err *err)
{
    struct plan *plan = &upgrade->plan;
    AUTO(buf) text = { 0 };
    uint64_t number = 0;

    int failed = state_file_read(plan_path(upgrade->work).text, &text, err);
    if (failed && failed != -ERR_NOT_FOUND)
        return failed;
    if (failed || !state_file_number(&text, "change", &number) || number != upgrade->work->order.change)
        return err_set(err, ERR_REFUSED, "this node has not been checked for this upgrade: run it again");
    (void)state_file_number(&text, "seal", &plan->seal.at);
    plan->one_job = state_file_number(&text, "one_job", &number) && number;
    plan->fresh = state_file_number(&text, "fresh", &number) && number;
    plan->drop_versions = state_file_number(&text, "drop_versions", &number) && number;
    for (size_t i = 0; i < LOSS_KINDS; i++)
        plan->told[i] = state_file_number(&text, text_of("told_%zu", i).text, &number) ? (uint32_t)number : 0;
    for (char *rest = (char *)text.bytes, *value; !failed && (value = strsep(&rest, "\n"));) {
        const char *name = strsep(&value, " ");
        if (value && strcmp(name, "superuser") == 0)
            (void)text_copy(plan->superuser, sizeof plan->superuser, value);
        else if (value && strcmp(name, "initdb") == 0)
            failed = words_add(&plan->initdb, value, err);
    }
    return failed;
}

int plan_make_candidate(struct upgrade *upgrade, bool durable, struct err *err)
{
    const struct places *places = &upgrade->places;
    const struct path program = path_of("%s/initdb", places->bindir.text);
    const char *const first[] = { program.text,    "--pgdata",   places->data.text,
                                  "--auth=reject", "--username", upgrade->plan.superuser };
    const char *argv[WORDS_MAX + 16] = { NULL };
    size_t count = ARRAY_LEN(first);

    memcpy(argv, first, sizeof first);
    for (size_t i = 0; i < upgrade->plan.initdb.count; i++)
        argv[count++] = upgrade->plan.initdb.items[i];
    if (!durable)
        argv[count++] = "--no-sync";
    if (places->wal.text[0]) {
        argv[count++] = "--waldir";
        argv[count] = places->wal.text;
    }
    work_progress("running initdb of PostgreSQL %u", places->major);
    int failed = places_clear(upgrade->work, places, err);
    if (!failed)
        failed = private_run(upgrade->work, argv, NULL, err);
    if (!failed)
        failed = places_configure(upgrade->work, places, err);
    return failed ? failed : signal_files_remove_standby(places->data.text, err);
}
