/* idle_sessions.c - see idle_sessions.h. */
#include "pg/actions/idle_sessions.h"

#include <signal.h>
#include <stdlib.h>

#include "base/path.h"
#include "pg/connections/postmaster.h"
#include "pg/connections/rights.h"

#define MANY_PROCESSES 40
#define LIMIT_MS 1000
#define LIMIT_SHARE 5 /* the shutdown keeps most of its time */
#define CHECK_EVERY_MS 2
#define LONG_US 150000

/* An advisory lock may keep other clients from writing, so its session stays as long as they do. */
#define IDLE_SQL                                                                                                       \
    "SELECT pid FROM pg_stat_get_activity(NULL) WHERE backend_type = 'client backend' AND state = 'idle'"              \
    " AND state_change < now() - interval '1 s' AND pg_get_userbyid(usesysid) <> session_user"                         \
    " AND pid NOT IN (SELECT pid FROM pg_lock_status() WHERE locktype = 'advisory' AND pid IS NOT NULL) LIMIT %d"

bool idle_sessions_may_be_many(const struct action *action)
{
    const struct probe *probe = action->probe;

    return action->what.ends_idle && action->what.hands_over && probe->conn && probe->status.state == PG_PRIMARY &&
           !probe->status.stopping && action->what.stop_fast_us >= INT64_C(1000) * LIMIT_MS * LIMIT_SHARE &&
           postmaster_count_children(probe->postmaster.pid) >= MANY_PROCESSES;
}

static int64_t idle_left_us(const struct action *action)
{
    return LIMIT_MS * INT64_C(1000) - action_step_us(action);
}

static int idle_give_up(struct action *action, struct err *err)
{
    struct idle_sessions *idle = action->state;

    (void)err;
    idle->took_us = action_step_us(action);
    conn_drop(action->conn);
    action->conn = NULL;
    return 0;
}

static int idle_ask(struct action *action, struct err *err);

static int idle_await_ends(struct action *action, struct err *err)
{
    struct idle_sessions *idle = action->state;

    while (idle->count > 0 && kill(idle->ending[idle->count - 1], 0) < 0)
        idle->count--;
    if (idle->count == 0)
        return idle_ask(action, err);
    if (idle_left_us(action) <= 0)
        return idle_give_up(action, err);
    return action_later(action, CHECK_EVERY_MS, idle_await_ends);
}

/* A signal needs no right in SQL, which the session of a superuser would. */
static int idle_answered(struct action *action, const struct conn_answer *answer, struct err *err)
{
    struct idle_sessions *idle = action->state;

    (void)err;
    for (int row = 0; !answer->problem[0] && row < PQntuples(answer->rows) && row < IDLE_SESSIONS_AT_ONCE; row++) {
        pid_t pid = (pid_t)strtol(PQgetvalue(answer->rows, row, 0), NULL, 10);
        postmaster_end_child(action->probe->postmaster.pid, pid);
        idle->ending[idle->count++] = pid;
    }
    return idle->count == 0 ? action_later(action, 0, idle_give_up)
                            : action_later(action, CHECK_EVERY_MS, idle_await_ends);
}

/* Each round asks anew, so that a session that has woken up is spared. */
static int idle_ask(struct action *action, struct err *err)
{
    int64_t left_ms = idle_left_us(action) / 1000;

    (void)err;
    if (left_ms <= 0)
        return action_later(action, 0, idle_give_up);
    const struct path sql = text_of(IDLE_SQL, IDLE_SESSIONS_AT_ONCE);
    (void)action_later(action, (unsigned)left_ms, idle_give_up);
    return action_query(action, sql.text, idle_answered);
}

static int idle_connected(struct action *action, const struct conn_answer *answer, struct err *err)
{
    return answer->problem[0] ? action_later(action, 0, idle_give_up) : idle_ask(action, err);
}

int idle_sessions_end(struct action *action, struct err *err)
{
    (void)err;
    (void)action_later(action, LIMIT_MS, idle_give_up);
    return action_connect(action, idle_connected);
}

bool idle_sessions_took_long(const struct action *action)
{
    const struct idle_sessions *idle = action->state;

    return action->what.ends_idle && idle->before.took_us + idle->took_us >= LONG_US;
}

static int idle_checkpointed(struct action *action, const struct conn_answer *answer, struct err *err)
{
    (void)answer;
    (void)err;
    return action_later(action, 0, idle_give_up);
}

static int idle_have_right(struct action *action, const struct conn_answer *answer, struct err *err)
{
    return conn_is_idle(action->conn)
               ? action_query_patiently(action, rights_checkpoint_sql(answer->rows), idle_checkpointed)
               : idle_checkpointed(action, answer, err);
}

static int idle_ask_right(struct action *action, const struct conn_answer *answer, struct err *err)
{
    return answer->problem[0] ? idle_checkpointed(action, answer, err)
                              : action_query(action, rights_checkpoint_question(), idle_have_right);
}

int idle_sessions_checkpoint(struct action *action, struct err *err)
{
    (void)err;
    (void)action_later(action, (unsigned)(action->what.stop_fast_us / 1000 / LIMIT_SHARE), idle_give_up);
    return action_connect(action, idle_ask_right);
}
