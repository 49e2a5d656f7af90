/*
 * checkpoint.c - ACT_CHECKPOINT, and what makes the outage of a switchover short while clients still write.
 *
 * The shutdown writes each page that has changed since the last checkpoint. The target replays what it has not replayed
 * yet, and so does the standby that is to confirm its first commits. So these are done before, as far as time allows.
 * None of it is a condition: the switchover goes on whatever fails here.
 */
#include <stdlib.h>

#include "base/clock.h"
#include "base/path.h"
#include "pg/actions/common_steps.h"
#include "pg/actions/hurry.h"
#include "pg/actions/procedures.h"
#include "pg/connections/postmaster.h"
#include "pg/connections/rights.h"
#include "pg/files/election_mark.h"
#include "pg/upkeep/upkeep.h"

#define ARCHIVER_US INT64_C(10000000)
#define ARCHIVER_EVERY_MS 50
#define LOOK_EVERY_MS 1000
#define SHORT_US INT64_C(100000) /* another checkpoint would not be worth it */
#define REPLAY_EVERY_MS 20
#define REPLAY_NEAR_BYTES (1 << 20)
#define REPLAY_STUCK_US INT64_C(1000000) /* a target that has not come nearer for so long will not */

struct checkpoint {
    int64_t begun_us;
    int64_t took_us;     /* the last checkpoint */
    int64_t before_us;   /* the one before it; 0: there was none */
    int64_t least_bytes; /* the smallest lag in this step, */
    int64_t least_at_us; /* and when it was seen, within the step */
    struct hurry hurry;
    const char *sql;
};

static int64_t checkpoint_left_us(const struct action *action)
{
    return action->ends_us - clock_boot_us();
}

static int checkpoint_answered(struct action *action, const struct conn_answer *answer, struct err *err)
{
    struct checkpoint *checkpoint = action->state;

    checkpoint->before_us = checkpoint->took_us;
    checkpoint->took_us = clock_boot_us() - checkpoint->begun_us;
    return answer->problem[0] ? err_set(err, ERR_DB_QUERY, "%s", answer->problem) : 0;
}

static int checkpoint_look(struct action *action, struct err *err)
{
    struct checkpoint *checkpoint = action->state;

    (void)err;
    (void)hurry_turn(&checkpoint->hurry, action->probe->postmaster.pid, action->result.held_by);
    return action_later(action, LOOK_EVERY_MS, checkpoint_look);
}

static int checkpoint_send(struct action *action, answer_fn fn)
{
    struct checkpoint *checkpoint = action->state;

    checkpoint->begun_us = clock_boot_us();
    (void)action_later(action, LOOK_EVERY_MS, checkpoint_look);
    return action_query_patiently(action, checkpoint->sql, fn);
}

static int checkpoint_have_right(struct action *action, const struct conn_answer *answer, struct err *err)
{
    struct checkpoint *checkpoint = action->state;

    if (!conn_is_idle(action->conn))
        return err_set(err, ERR_DB_QUERY, "%s", answer->problem);
    checkpoint->sql = rights_checkpoint_sql(answer->rows);
    return checkpoint_send(action, checkpoint_answered);
}

static bool checkpoint_follows_election(const struct action *action)
{
    return action->what.position.at != 0;
}

/* A failure is ignored, because it only makes a later restore ask for the timeline. */
static int checkpoint_marked(struct action *action, const struct conn_answer *answer, struct err *err)
{
    return conn_is_idle(action->conn) ? 0 : err_set(err, ERR_DB_QUERY, "%s", answer->problem);
}

/* Writes the mark twice in one record, since a page header may split one copy. */
static int checkpoint_mark_election(struct action *action, struct err *err)
{
    const struct path sql = text_of("SELECT pg_logical_emit_message(false, 'raftmgr', repeat('" ELECTION_MARK "', 2))",
                                    LSN_PARTS(action->what.position));

    (void)err;
    return action_query(action, sql.text, checkpoint_marked);
}

static bool checkpoint_needs_new_segment(const struct action *action)
{
    return action->what.new_segment;
}

static int checkpoint_filled(struct action *action, const struct conn_answer *answer, struct err *err)
{
    (void)action;
    return answer->problem[0] ? err_set(err, ERR_DB_QUERY, "%s", answer->problem) : 0;
}

static int checkpoint_fill_segment(struct action *action, struct err *err)
{
    (void)err;
    return action_query_patiently(action, RIGHTS_FILL_SEGMENT_SQL, checkpoint_filled);
}

static int checkpoint_run(struct action *action, struct err *err)
{
    struct checkpoint *checkpoint = action->state;

    (void)err;
    hurry_begin(&checkpoint->hurry, action->config->data_directory, &action->what, &action->probe->status);
    return action_query(action, rights_checkpoint_question(), checkpoint_have_right);
}

/* --- the WAL summarizer --- */

static bool checkpoint_rests_summarizer(const struct action *action)
{
    return action->what.planned && action->probe->status.summarizer_failed_at_us != 0;
}

static int checkpoint_await_summarizer(struct action *action, struct err *err)
{
    int64_t step_us = action_step_us(action);
    bool runs = postmaster_find_summarizer(action->probe->postmaster.pid) != 0;

    (void)err;
    return runs && step_us < HOLDERS_SUMMARIZER_US && step_us < checkpoint_left_us(action)
               ? action_later(action, ARCHIVER_EVERY_MS, checkpoint_await_summarizer)
               : 0;
}

/* The shutdown would wait until it has slept off its last error. Now clients still write. */
static int checkpoint_rest_summarizer(struct action *action, struct err *err)
{
    upkeep_turn_summaries_off(action->probe, checkpoint_left_us(action));
    (void)step_load_settings(action, err);
    return checkpoint_await_summarizer(action, err);
}

/* --- the target --- */

static bool checkpoint_hands_over(const struct action *action)
{
    return action->what.hands_over;
}

static int checkpoint_await_replay(struct action *action, struct err *err);

static int checkpoint_have_lag(struct action *action, const struct conn_answer *answer, struct err *err)
{
    struct checkpoint *checkpoint = action->state;

    (void)err;
    if (answer->problem[0] || PQntuples(answer->rows) != 1)
        return 0;
    int64_t bytes = strtoll(PQgetvalue(answer->rows, 0, 0), NULL, 10);
    int64_t step_us = action_step_us(action);
    if (action->tries++ == 0 || bytes < checkpoint->least_bytes) {
        checkpoint->least_bytes = bytes;
        checkpoint->least_at_us = step_us;
    }
    if (bytes <= REPLAY_NEAR_BYTES || step_us - checkpoint->least_at_us >= REPLAY_STUCK_US ||
        step_us >= checkpoint_left_us(action))
        return 0;
    return action_later(action, REPLAY_EVERY_MS, checkpoint_await_replay);
}

/* A standby asks for the new timeline only when it has replayed the old one. So the lag of the best other synchronous
 * standby is added. */
static int checkpoint_await_replay(struct action *action, struct err *err)
{
    (void)err;
    const struct path sql =
        text_of("SELECT min(lag) FILTER (WHERE target) + coalesce(min(lag) FILTER (WHERE NOT target AND sync), 0)"
                " FROM (SELECT pg_current_wal_flush_lsn() - replay_lsn AS lag, slot_name = '%s' AS target,"
                " sync_priority > 0 AS sync FROM pg_stat_get_wal_senders()"
                " JOIN pg_get_replication_slots() ON active_pid = pid) AS standbys",
                action->what.slots[0]);
    return action_query(action, sql.text, checkpoint_have_lag);
}

/* The server is busy, and there is time for the same again. */
static bool checkpoint_was_long(const struct action *action)
{
    const struct checkpoint *checkpoint = action->state;

    return action->what.hands_over && checkpoint->took_us >= SHORT_US &&
           checkpoint_left_us(action) > checkpoint->took_us + checkpoint->took_us / 2;
}

/* --- the archiver --- */

static bool checkpoint_rests_archiver(const struct action *action)
{
    return action->what.rest_archiver && action->probe->postmaster.pid != 0;
}

/* The shutdown would wait for the present file. Now clients still write. */
static int checkpoint_await_archiver(struct action *action, struct err *err)
{
    bool runs =
        postmaster_find_archive_command(action->probe->postmaster.pid) != 0 && !action->probe->status.archive_hangs;

    (void)err;
    return runs && action_step_us(action) < ARCHIVER_US && action_step_us(action) < checkpoint_left_us(action)
               ? action_later(action, ARCHIVER_EVERY_MS, checkpoint_await_archiver)
               : 0;
}

static int checkpoint_rest_archiver(struct action *action, struct err *err)
{
    postmaster_rest_archiver(action->probe->postmaster.pid);
    return checkpoint_await_archiver(action, err);
}

/* --- the last checkpoints --- */

/* Each checkpoint writes what has changed during the one before. That ends where they get no shorter. */
static int checkpoint_repeated(struct action *action, const struct conn_answer *answer, struct err *err)
{
    const struct checkpoint *checkpoint = action->state;

    int failed = checkpoint_answered(action, answer, err);
    if (failed || !checkpoint_was_long(action) || 4 * checkpoint->took_us > 3 * checkpoint->before_us)
        return failed;
    return checkpoint_send(action, checkpoint_repeated);
}

static int checkpoint_repeat(struct action *action, struct err *err)
{
    struct checkpoint *checkpoint = action->state;

    (void)err;
    checkpoint->took_us = INT32_MAX; /* the steps between have taken their time too */
    return checkpoint_send(action, checkpoint_repeated);
}

static const struct step checkpoint_steps[] = {
    { "letting a WAL summarizer that fails end", checkpoint_rest_summarizer, checkpoint_rests_summarizer },
    { "connecting", action_connect_once, ALWAYS },
    { "marking the election in the WAL", checkpoint_mark_election, checkpoint_follows_election },
    { "leaving a damaged WAL segment", checkpoint_fill_segment, checkpoint_needs_new_segment },
    { "running CHECKPOINT", checkpoint_run, ALWAYS },
    { "waiting for the target to replay", checkpoint_await_replay, checkpoint_hands_over },
    { "letting the archiver end its file", checkpoint_rest_archiver, checkpoint_rests_archiver },
    { "repeating CHECKPOINT until it is short", checkpoint_repeat, checkpoint_was_long },
    { "waiting for the target to replay the rest", checkpoint_await_replay, checkpoint_hands_over },
};

const struct procedure checkpoint_procedure = { checkpoint_steps, ARRAY_LEN(checkpoint_steps),
                                                sizeof(struct checkpoint), NULL };
