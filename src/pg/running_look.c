/* running_look.c - see running_look.h. The role needs only pg_monitor, and no database of an application. */
#include "pg/running_look.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/text.h"
#include "pg/adapter.h"

#define LOOK_US INT64_C(4000000) /* a switchover waits 5 s for the trials */
#define WATCH_EVERY_MS 1000
#define AGAIN_US INT64_C(5000000)
#define ASKED_US INT64_C(60000000) /* a switchover may wait for other things before it tells its warnings */

/*
 * PostgreSQL shows no backup that a session has begun, so the tools are known by their application_name. Barman has the
 * same name for its checks, which are short. The commands 2 and 4 of an index build are the concurrent ones.
 */
#define RUNNING_SQL                                                                                                    \
    "SELECT kind, pid, greatest(floor(extract(epoch FROM now() - CASE WHEN kind < 5 THEN backend_start"                \
    " WHEN kind < 7 THEN query_start ELSE xact_start END)), 0) AS age, pg_get_userbyid(usesysid)"                      \
    ", (SELECT datname FROM pg_database WHERE oid = datid) FROM (SELECT a.*, CASE WHEN b.pid IS NOT NULL THEN 0"       \
    " WHEN backend_type <> 'client backend' OR application_name ~ '^raftmgr' THEN NULL"                                \
    " WHEN application_name = 'pgBackRest [backup]' THEN 1"                                                            \
    " WHEN application_name ~ '^barman' AND backend_start < now() - interval '5 s' THEN 2"                             \
    " WHEN query ~* '^\\s*select\\M[^'']*\\mpg_(backup_start|start_backup)\\s*[(]' THEN 3"                             \
    " WHEN application_name IN ('pg_dump', 'pg_dumpall') THEN 4 WHEN i.param1 IN (2, 4) THEN 5"                        \
    " WHEN i.pid IS NOT NULL THEN 6 WHEN xact_start < now() - interval '5 s' THEN 7 END AS kind"                       \
    " FROM pg_stat_get_activity(NULL) AS a LEFT JOIN pg_stat_get_progress_info('BASEBACKUP') AS b ON b.pid = a.pid"    \
    " LEFT JOIN pg_stat_get_progress_info('CREATE INDEX') AS i ON i.pid = a.pid) AS jobs"                              \
    " WHERE kind IS NOT NULL ORDER BY kind, age DESC, pid"

enum { COLUMN_KIND, COLUMN_PID, COLUMN_AGE, COLUMN_USER, COLUMN_DATABASE };

static void running_take(struct running_jobs *jobs, const PGresult *rows)
{
    *jobs = (struct running_jobs){ .asked = jobs->asked };
    for (int row = 0; row < PQntuples(rows) && jobs->count < RUNNING_JOBS_MAX; row++) {
        struct running_job *job = &jobs->list[jobs->count++];
        const unsigned long kind = strtoul(PQgetvalue(rows, row, COLUMN_KIND), NULL, 10);
        job->kind = kind < RUNNING_TRANSACTION ? (enum running_kind)kind : RUNNING_TRANSACTION;
        job->pid = (int32_t)strtol(PQgetvalue(rows, row, COLUMN_PID), NULL, 10);
        job->age_s = (int32_t)strtol(PQgetvalue(rows, row, COLUMN_AGE), NULL, 10);
        (void)text_copy(job->user, sizeof job->user, PQgetvalue(rows, row, COLUMN_USER));
        (void)text_copy(job->database, sizeof job->database, PQgetvalue(rows, row, COLUMN_DATABASE));
    }
    jobs->unlisted = (uint32_t)PQntuples(rows) - jobs->count;
}

static int running_ask(struct action *action, struct err *err);

static int running_answered(struct action *action, const struct conn_answer *answer, struct err *err)
{
    struct running_look *look = &((struct pg *)action->ctx)->running_look;

    if (answer->problem[0])
        return err_set(err, ERR_DB_QUERY, "%s", answer->problem);
    running_take(&look->jobs, answer->rows);
    if (look->round != look->begun_round)
        pg_refresh(action->ctx); /* for a turn of the daemon */
    look->round = look->begun_round;
    return look->watches ? action_later(action, WATCH_EVERY_MS, running_ask) : 0;
}

static int running_ask(struct action *action, struct err *err)
{
    (void)err;
    action_note_progress(action);
    action->ends_us += WATCH_EVERY_MS * INT64_C(1000);
    return action_query_within(action, RUNNING_SQL, LOOK_US, running_answered);
}

static void running_ended(void *ctx, const struct pg_result *result)
{
    struct running_look *look = &((struct pg *)ctx)->running_look;

    if (result->code == 0)
        return;
    if (!look->watches)
        look->jobs = (struct running_jobs){ 0 };
    look->jobs.failed = true;
    look->round = look->begun_round;
    look->next_at_us = clock_boot_us() + AGAIN_US;
    pg_refresh(ctx);
}

void running_look_turn(struct pg *pg, uint64_t round, bool runs)
{
    static const struct step steps[] = { { "reading files", action_read_ahead, ALWAYS },
                                         { "connecting", action_connect_once, ALWAYS },
                                         { "asking", running_ask, ALWAYS } };
    static const struct procedure procedure = { steps, ARRAY_LEN(steps), 0, NULL };
    struct running_look *look = &pg->running_look;
    struct action *task = &pg->asides[ASIDE_RUNNING];
    const int64_t now_us = clock_boot_us();

    if (!runs || look->begun_round != round || look->state != pg->probe.status.state) {
        action_drop(task);
        /* The automatic restart would begin in a moment without the list, so only an answer ends a backup. */
        if (!look->watches || look->state != pg->probe.status.state)
            look->jobs = (struct running_jobs){ 0 };
        look->asked_at_us = look->begun_round != round ? now_us : 0;
        look->begun_round = round;
        look->state = pg->probe.status.state;
    }
    if (!runs)
        look->round = round;
    else if (!task->running && (look->round != round || (look->watches && now_us >= look->next_at_us)))
        (void)pg_begin_aside(pg, ASIDE_RUNNING, &procedure, LOOK_US, running_ended);
    look->jobs.asked = look->asked_at_us != 0 && now_us - look->asked_at_us < ASKED_US;
}

void pg_watch_backups(struct pg *pg, bool watches)
{
    /* What an earlier look has found may have ended long ago. */
    if (watches && !pg->running_look.watches)
        pg->running_look.jobs.count = pg->running_look.jobs.unlisted = 0;
    pg->running_look.watches = watches;
}
