/*
 * promote_bridge.c - before a promotion that skips numbers: makes them a part of the server's history. See promote.h
 * and pg/files/bridge.h.
 *
 * The rows have to end exactly where the new timeline will begin. So the server first replays all its WAL. Then it
 * waits for more, and looks for a newer history each time that it wakes.
 */
#include <stdlib.h>

#include "pg/actions/promote.h"
#include "pg/connections/postmaster.h"

#define CHECK_EVERY_MS 5
#define HELD_US (500 * INT64_C(1000))      /* so long sessions may hold up the replay */
#define PATIENCE_US (2 * INT64_C(1000000)) /* without progress */

#define REPLAY_SQL                                                                                                     \
    "SELECT pg_last_wal_replay_lsn() - '0/0', wait_event = 'RecoveryRetrieveRetryInterval'"                            \
    " FROM pg_stat_get_activity(NULL) WHERE backend_type = 'startup' AND NOT pg_is_wal_replay_paused()"

bool promote_may_bridge(const struct action *action)
{
    return lsn_cmp(action->what.position, action->what.bridge_below) < 0 && action->result.taken.no == 0 &&
           history_may_bridge(probe_timeline(action->probe), action->what.timeline);
}

static int promote_await_reading(struct action *action, struct err *err)
{
    const struct promote *promote = action->state;

    (void)err;
    if (bridge_is_read(&promote->bridge) || action_step_us(action) - promote->replayed_us > PATIENCE_US)
        return 0;
    probe_wake_startup(action->probe);
    return action_later(action, CHECK_EVERY_MS, promote_await_reading);
}

static int promote_write_bridge(struct action *action, struct err *err)
{
    struct promote *promote = action->state;

    promote->replayed_us = action_step_us(action);
    int failed = bridge_write(&promote->bridge, action->config->data_directory, probe_timeline(action->probe),
                              action->what.timeline, promote->replayed, err);
    return failed ? failed : promote_await_reading(action, err);
}

/*
 * Recovery reads a segment from the file of any timeline in the history. If the archive has another server's under a
 * skipped number, a bridge would lead standbys into that WAL. Then the numbers stay out, and status says so.
 */
static int promote_ask_next(struct action *action, const struct child_end *end, struct err *err)
{
    struct promote *promote = action->state;
    uint64_t segment_bytes;

    if ((end && !end->problem[0]) || wal_segment_bytes(action->config->data_directory, &segment_bytes, NULL) < 0)
        return 0;
    promote->asked.no = (end ? promote->asked.no : probe_timeline(action->probe).no) + 1;
    if (promote->asked.no == action->what.timeline.no || (end && end->timed_out))
        return promote_write_bridge(action, err);
    return promote_ask_archive(action, wal_file_name(promote->asked, promote->replayed, segment_bytes).text,
                               promote_ask_next, err);
}

static int promote_ask_replay(struct action *action, struct err *err);

/* The position counts when two answers in a row show it, since the process may have begun to wait after it was read. */
static int promote_have_replay(struct action *action, const struct conn_answer *answer, struct err *err)
{
    struct promote *promote = action->state;

    if (answer->problem[0] || PQntuples(answer->rows) != 1)
        return 0;
    struct lsn replayed = { strtoull(PQgetvalue(answer->rows, 0, 0), NULL, 10) };
    int64_t held_us = action_step_us(action) - promote->replayed_us;
    if (lsn_cmp(replayed, promote->replayed) != 0) {
        promote->replayed = replayed;
        promote->replayed_us = action_step_us(action);
        action_watch_replay(action);
    } else if (replayed.at != 0 && PQgetvalue(answer->rows, 0, 1)[0] == 't') {
        return lsn_cmp(replayed, action->what.bridge_below) < 0 ? promote_ask_next(action, NULL, err) : 0;
    } else if (held_us > PATIENCE_US) {
        return 0;
    } else if (held_us > HELD_US) {
        postmaster_end_blockers(action->probe->postmaster.pid);
    }
    return action_later(action, CHECK_EVERY_MS, promote_ask_replay);
}

static int promote_ask_replay(struct action *action, struct err *err)
{
    (void)err;
    return action_query_within(action, REPLAY_SQL, PATIENCE_US, promote_have_replay);
}

/* promote_check_number() has opened the session, if the server takes any. */
int promote_bridge(struct action *action, struct err *err)
{
    return action->conn && conn_is_idle(action->conn) ? promote_ask_replay(action, err) : 0;
}
