/*
 * drill.c - the end of a drill: the copy ends its recovery as a real restore would, and is checked.
 *
 * It has no network and no archive. It has no background worker either, so no subscription and no scheduled job reaches
 * out of it. A standby cannot do without those, so the server starts anew, and recovers from its own pg_wal.
 */
#include "base/file.h"
#include "base/text.h"
#include "worker/restore/recovery.h"

#define OUTPUT_BYTES_MAX (16U << 20)

static const char *const closed[] = { "-cmax_worker_processes=0",
                                      "-cautovacuum=off",
                                      "-csynchronous_standby_names=",
                                      "-cdefault_transaction_read_only=off",
                                      "-csession_replication_role=replica", /* no event trigger fires */
                                      "-cfull_page_writes=off",
                                      NULL };

/*
 * A paused replay notices a fast shutdown only once a second. All that the shutdown would do for the next start is to
 * note the timeline on which the replay stands, and a restartpoint with nothing to do notes that too.
 */
static int drill_stop(struct restore *restore, struct err *err)
{
    AUTO_CONNECTION session = session_of_candidate(restore, NULL, NULL);
    char answer[TEXT_SIZE];

    if (session_ask(session, "SET statement_timeout = 0; CHECKPOINT; CHECKPOINT; SELECT true", answer)[0])
        return candidate_end_servers(restore->places.data.text, err);
    return candidate_stop(restore->work, &restore->places, err);
}

static int drill_open(struct restore *restore, struct err *err)
{
    work_progress("ending the recovery of the copy");
    int failed = drill_stop(restore, err);
    return failed ? failed : candidate_open(restore->work, &restore->places, closed, err);
}

static int drill_amcheck(struct restore *restore, struct err *err)
{
    const struct path program = path_of("%s/pg_amcheck", restore->places.bindir.text);
    AUTO_CONNECTION session = session_of_candidate(restore, NULL, err);
    AUTO(buf) output = { .max = OUTPUT_BYTES_MAX };

    if (!session)
        return -ERR_DB_CONN;
    if (!file_exists(program.text))
        return err_set(err, ERR_REFUSED, "--amcheck needs '%s', which comes with PostgreSQL 14 and later",
                       program.text);
    const struct path maintenance = text_of("--maintenance-db=%s", PQdb(session));
    /* A prepared transaction may hold a lock for good. */
    const char *const argv[] = {
        "env",
        "PGOPTIONS=-c statement_timeout=0 -c lock_timeout=60s -c default_transaction_read_only=off",
        program.text,
        "--all",
        "--install-missing",
        "--heapallindexed",
        maintenance.text,
        "-wh",
        PQhost(session),
        "-p",
        PQport(session),
        "-U",
        PQuser(session),
        NULL
    };
    work_progress("running pg_amcheck");
    int failed = source_run_check(restore, argv, &output, err);
    if (!failed)
        work_note(restore->work, "pg_amcheck has found no fault in any table or index.");
    if (!failed || output.length == 0)
        return failed;
    char text[TEXT_SIZE];
    (void)text_print(text, sizeof text, "%.*s", (int)output.length, (const char *)output.bytes);
    for (char *at = text; (at = strchr(at, '\n'));)
        *at = ' ';
    return err_set(err, ERR_CORRUPT, "pg_amcheck has failed: %s", text);
}

int drill_check(struct restore *restore, struct err *err)
{
    struct work *work = restore->work;

    if (restore->shortfall[0])
        return err_set(err, ERR_BACKUP, "%s", restore->shortfall);
    int failed = drill_open(restore, err);
    if (!failed)
        failed = inspect_databases(restore, err);
    if (!failed && work->order.wish.amcheck)
        failed = drill_amcheck(restore, err);
    work->result.made.base = restore->copy.base;
    (void)candidate_end_servers(restore->places.data.text, NULL);
    return failed;
}
