/*
 * promote_verify.c - before the order to promote: checks that the server can replay its WAL up to the elected position.
 *
 * Usually a session shows that replay has reached it. Where replay is paused or no session answers, pg_waldump reads
 * the remaining WAL instead, with the same checks of each record as in recovery.
 */
#include "base/clock.h"
#include "core/wal/wal_files.h"
#include "pg/actions/promote.h"
#include "pg/connections/postmaster.h"
#include "pg/status/wal_end.h"

#define PATIENCE_US INT64_C(1000000) /* for a replay that waits for WAL, and for the answer of a session */

int promote_fall_short(const struct action *action, struct lsn end, struct err *err)
{
    return err_set(err, ERR_PROMOTE,
                   "its WAL is damaged or missing: replay ends at " LSN_FORMAT
                   ", before the elected position " LSN_FORMAT,
                   LSN_PARTS(end), LSN_PARTS(action->what.position));
}

static int promote_verify_on_disk(struct action *action, struct promote_verify *verify, struct err *err)
{
    struct probe *probe = action->probe;
    const struct lsn from = probe->answer.replayed;

    if (!verify->read.probe) {
        /* The segment with a fork is read from the later timeline's file, as recovery does. */
        const uint64_t bytes = probe->answer.segment_bytes;
        const struct lsn segment_end = { from.at - from.at % bytes + bytes };
        wal_end_begin(probe, &verify->read, wal_file_timeline_at(&probe->status, segment_end), from);
    }
    if (verify->read.waldump)
        return 0;
    if (verify->read.end.at == 0)
        return err_set(err, ERR_PROMOTE, "pg_waldump could not read the WAL after " LSN_FORMAT, LSN_PARTS(from));
    verify->done = lsn_cmp(verify->read.end, action->what.position) >= 0;
    return verify->done ? 0 : promote_fall_short(action, verify->read.end, err);
}

/*
 * A server that has never answered was stopped, and its WAL was read just before this start. What is left to see is
 * that replay comes to the last segment. The title of the startup process names it, unless titles are turned off.
 */
static bool promote_verify_without_session(const struct action *action)
{
    const struct lsn segment = action->probe->status.replayed;
    uint64_t bytes = 0;

    (void)wal_segment_bytes(action->config->data_directory, &bytes, NULL);
    return postmaster_startup_sleeps(action->probe->postmaster.pid) &&
           (segment.at == 0 || segment.at + bytes >= action->what.position.at);
}

/*
 * Whether replay has looked for more WAL and found none. A startup process that is suspended, swapped out or without a
 * CPU keeps its last wait event. So the time counts only after the process was woken and has gone to sleep again.
 * Each retry wakes it too. That only pauses the count, because on a busy host it may never sleep for a whole second.
 */
static bool promote_verify_has_ended(const struct probe *probe, struct promote_verify *verify)
{
    const struct pg_status *status = &probe->status;
    const bool moved = lsn_cmp(probe->answer.replayed, verify->replayed) != 0;
    const bool stands = !moved && status->replay_starved;

    if (moved)
        verify->starved_us = 0;
    else if (stands && verify->slept)
        verify->starved_us += status->at_us - verify->seen_at_us;
    verify->seen_at_us = status->at_us;
    verify->slept = stands && (verify->slept || postmaster_startup_sleeps(probe->postmaster.pid));
    verify->replayed = probe->answer.replayed;
    return verify->starved_us > PATIENCE_US;
}

int promote_verify(struct action *action, struct err *err)
{
    struct promote_verify *verify = &((struct promote *)action->state)->verify;
    const struct pg_status *status = &action->probe->status;
    const struct lsn replayed = action->probe->answer.replayed;
    const bool silent = action_step_us(action) > PATIENCE_US && clock_boot_us() - status->at_us > PATIENCE_US;

    verify->done = lsn_cmp(replayed, action->what.position) >= 0;
    if (verify->done)
        return 0;
    if (replayed.at == 0) {
        verify->done = promote_verify_without_session(action);
        return 0;
    }
    if (verify->read.probe || status->replay_paused || status->from_files || silent)
        return promote_verify_on_disk(action, verify, err);
    return promote_verify_has_ended(action->probe, verify) ? promote_fall_short(action, replayed, err) : 0;
}
