/* lock_look.c - see lock_look.h. Like the status query, it reads no table or view, which could be locked too. */
#include "pg/status/lock_look.h"

#include <stdlib.h>

#include "base/clock.h"

#define LOOK_EVERY_US INT64_C(2000000)
#define AFTER_FAILURE_US INT64_C(10000000) /* the deadlock checks of many new waiters keep the lock manager busy */

/*
 * pg_blocking_pids() holds up the lock manager, so it is called at most 80 times: the ten oldest waiters are each
 * followed for eight steps. There may be several queues, and the head that most of them lead to counts. The timeout
 * keeps thousands of sessions from making the probe's session seem to hang.
 *
 * That function gives 0 for a prepared transaction. The numbers of the CASE are those of enum lock_holder.
 */
#define LOOK_SQL                                                                                                       \
    "SET LOCAL statement_timeout = '300ms'; "                                                                          \
    "WITH RECURSIVE activity AS MATERIALIZED (SELECT pid, backend_type, state, state_change, xact_start"               \
    ", wait_event_type, wait_event FROM pg_stat_get_activity(NULL))"                                                   \
    ", waiters AS (SELECT * FROM activity WHERE " LOCK_WAITER_SQL ")"                                                  \
    ", blocked AS (SELECT * FROM activity WHERE wait_event_type = 'Lock')"                                             \
    ", chain(step, pids) AS ((SELECT 0, ARRAY[pid] FROM waiters ORDER BY state_change LIMIT 10)"                       \
    " UNION ALL SELECT step + 1, pg_blocking_pids(pid) FROM chain, LATERAL (SELECT pid FROM blocked"                   \
    " WHERE pid = ANY (pids) ORDER BY state_change LIMIT 1) AS oldest WHERE step < 8)"                                 \
    ", head AS (SELECT pids FROM chain WHERE pids <> '{}' AND NOT pids && ARRAY(SELECT pid FROM blocked)"              \
    " GROUP BY pids ORDER BY count(*) DESC, pids LIMIT 1)"                                                             \
    " SELECT (SELECT count(*) FROM waiters), (SELECT count(*) FROM activity WHERE backend_type = 'client backend')"    \
    ", pid, CASE WHEN backend_type = 'startup' THEN 4 WHEN wait_event = 'SyncRep' THEN 3 WHEN pid = 0 THEN 2"          \
    " WHEN state LIKE 'idle%' THEN 0 ELSE 1 END, greatest(floor(extract(epoch FROM now() - xact_start)), 0)"           \
    " FROM (SELECT DISTINCT unnest(pids) AS pid FROM head) AS holders LEFT JOIN activity USING (pid)"                  \
    " ORDER BY xact_start, pid"

enum { COLUMN_WAITING, COLUMN_CLIENTS, COLUMN_PID, COLUMN_KIND, COLUMN_AGE };

static uint32_t lock_look_number(const PGresult *rows, int row, int column)
{
    return (uint32_t)strtoul(PQgetvalue(rows, row, column), NULL, 10);
}

static void lock_look_answered(struct probe *probe, const struct conn_answer *answer)
{
    const PGresult *rows = answer->rows;
    struct lock_queue *queue = &probe->status.lock_queue;

    *queue = (struct lock_queue){ 0 };
    if (!rows || answer->problem[0])
        return;
    probe->lock_look_at_us = clock_boot_us() + LOOK_EVERY_US;
    if (PQntuples(rows) == 0 || lock_look_number(rows, 0, COLUMN_WAITING) < LOCK_QUEUE_WAITERS_MIN)
        return;
    queue->waiting = lock_look_number(rows, 0, COLUMN_WAITING);
    queue->clients = lock_look_number(rows, 0, COLUMN_CLIENTS);
    queue->age_s = lock_look_number(rows, 0, COLUMN_AGE);
    queue->holder_count = (uint32_t)PQntuples(rows);
    for (int row = 0; row < PQntuples(rows); row++) {
        const uint32_t kind = lock_look_number(rows, row, COLUMN_KIND);
        if (kind > queue->holder && kind <= LOCK_HOLDER_REPLAY)
            queue->holder = (enum lock_holder)kind;
        if (row < LOCK_QUEUE_HOLDERS_MAX)
            queue->pids[row] = (int32_t)lock_look_number(rows, row, COLUMN_PID);
    }
}

void lock_look_follow_status(struct probe *probe)
{
    if (probe->answer.lock_waiters < LOCK_QUEUE_WAITERS_MIN)
        probe->status.lock_queue = (struct lock_queue){ 0 };
}

const char *lock_look_ask(struct probe *probe)
{
    const int64_t now_us = clock_boot_us();

    if (probe->answer.lock_waiters < LOCK_QUEUE_WAITERS_MIN || now_us < probe->lock_look_at_us)
        return NULL;
    probe->lock_look_at_us = now_us + AFTER_FAILURE_US;
    probe->guest_answered = lock_look_answered;
    return LOOK_SQL;
}
