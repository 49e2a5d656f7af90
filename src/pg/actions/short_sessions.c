/* short_sessions.c - see short_sessions.h. */
#include "pg/actions/short_sessions.h"

#include <signal.h>
#include <stdlib.h>

#include "base/clock.h"
#include "core/server/short_work.h"
#include "pg/connections/postmaster.h"

#define CHECK_EVERY_MS 4
#define YOUNG_BYTES_MAX (1 << 20)

/* raftmgr's own sessions, without an age, and the transactions of clients. */
#define SHORT_SQL                                                                                                      \
    "SELECT pid, CASE WHEN application_name !~ '^raftmgr'"                                                             \
    " THEN (extract(epoch FROM clock_timestamp() - xact_start) * 1000000)::bigint END"                                 \
    " FROM pg_stat_get_activity(NULL) WHERE backend_type = 'client backend'"                                           \
    " AND (application_name ~ '^raftmgr' OR xact_start IS NOT NULL)"

bool short_sessions_may_end(const struct action *action)
{
    const struct probe *probe = action->probe;

    return action->what.spares_short && probe->status.state == PG_PRIMARY && !probe->status.stopping;
}

static int short_finish(struct action *action, struct err *err)
{
    struct short_sessions *sessions = action->state;

    (void)err;
    sessions->took_us = action_step_us(action);
    conn_drop(action->conn);
    action->conn = NULL;
    return 0;
}

static bool short_is_own(const PGresult *rows, pid_t pid)
{
    for (int row = 0; row < PQntuples(rows); row++)
        if (PQgetisnull(rows, row, 1) && strtol(PQgetvalue(rows, row, 0), NULL, 10) == pid)
            return true;
    return false;
}

/* rows: the answer to SHORT_SQL; NULL: there is none. */
static bool short_work_is_left(const struct short_sessions *sessions, const PGresult *rows)
{
    const struct young_session *young = (const void *)sessions->young.bytes;
    const int64_t now_us = clock_boot_us();
    const int64_t waited_us = now_us - sessions->since_us;

    for (int row = 0; row < PQntuples(rows); row++)
        if (!PQgetisnull(rows, row, 1) && short_work_holds_stop(strtoll(PQgetvalue(rows, row, 1), NULL, 10), waited_us))
            return true;
    for (size_t i = 0; i < sessions->young.length / sizeof *young; i++)
        if (short_work_holds_stop(now_us - young[i].started_us, waited_us) && kill(young[i].pid, 0) == 0 &&
            !short_is_own(rows, young[i].pid))
            return true;
    return false;
}

static int short_look(struct action *action, struct err *err);

static int short_go_on(struct action *action, const PGresult *rows)
{
    return short_work_is_left(action->state, rows) ? action_later(action, CHECK_EVERY_MS, short_look)
                                                   : action_later(action, 0, short_finish);
}

static int short_answered(struct action *action, const struct conn_answer *answer, struct err *err)
{
    (void)err;
    return short_go_on(action, answer->problem[0] ? NULL : answer->rows);
}

static int short_look(struct action *action, struct err *err)
{
    const int64_t left_ms = (short_work_limit_us(action->what.stop_fast_us) - action_step_us(action)) / 1000;

    (void)err;
    if (left_ms <= 0)
        return action_later(action, 0, short_finish);
    if (!conn_is_idle(action->conn))
        return short_go_on(action, NULL);
    (void)action_later(action, (unsigned)left_ms, short_finish);
    return action_query(action, SHORT_SQL, short_answered);
}

/* The wait counts from here: the postmaster has meanwhile accepted the connections that were on their way. */
static int short_connected(struct action *action, const struct conn_answer *answer, struct err *err)
{
    struct short_sessions *sessions = action->state;

    (void)answer;
    buf_init(&sessions->young, YOUNG_BYTES_MAX);
    postmaster_list_young_sessions(action->probe->postmaster.pid, clock_boot_us() - SHORT_WORK_US, &sessions->young);
    sessions->since_us = clock_boot_us();
    return short_look(action, err);
}

int short_sessions_await(struct action *action, struct err *err)
{
    (void)err;
    (void)action_later(action, (unsigned)(short_work_limit_us(action->what.stop_fast_us) / 1000), short_finish);
    return action_connect(action, short_connected);
}
