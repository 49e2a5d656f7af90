/* slow_archive.c - notes that restore_command is too slow. See state/slow_archive.h. */
#include "core/node/facts/others_wal.h"
#include "core/node/observe/observe.h"

/*
 * The period doubles with each bypass that does not lead to a stream. A bypass kills the running command, so a slow
 * archive would otherwise deliver nothing to a standby that cannot reach the primary.
 */
#define PERIOD_US INT64_C(5000000)
#define DOUBLINGS_MAX 6

/* Returns whether recovery is occupied with files, although the primary has the WAL that it needs next. */
static bool slow_archive_could_stream(const struct pg_status *seen, const struct report *primary)
{
    const bool asks_upstream = seen->receiver || seen->receiver_streaming || seen->replay_starved;
    const bool held = seen->replay_paused || seen->replay_blocked || seen->conf.apply_delay_ms != 0;

    return seen->state == PG_STANDBY && !seen->from_files && !asks_upstream && !held && primary &&
           primary->wal.oldest.at != 0 && !wal_report_lacks(primary, lsn_max(seen->end, seen->replayed));
}

void slow_archive_observe(struct slow_archive *slow, const struct pg_status *seen, const struct report *primary,
                          int64_t now_us)
{
    /* Until the server is up, a bypass lasts unless its data needs WAL that only the archive may have. */
    if (seen->state == PG_STARTING || seen->state == PG_STOPPED || seen->state == PG_ORPHANS) {
        slow->bypassed = (slow->bypassed || seen->restore_hangs) && !seen->needs_wal && !seen->in_backup;
        slow->since_us = 0;
        return;
    }
    if (!slow_archive_could_stream(seen, primary)) {
        *slow = (struct slow_archive){ .bypasses = seen->receiver_streaming ? 0 : slow->bypasses };
        return;
    }
    if (slow->bypassed || (slow->since_us != 0 && now_us - slow->since_us < PERIOD_US << slow->bypasses))
        return;
    /* An archive that reduces the lag stays in use, because it may be nearer than the primary. */
    const uint64_t lag = lsn_max(primary->end, seen->replayed).at - seen->replayed.at;
    slow->bypassed = slow->since_us != 0 && lag >= slow->lag_before;
    if (slow->bypassed && slow->bypasses < DOUBLINGS_MAX)
        slow->bypasses++;
    slow->since_us = now_us;
    slow->lag_before = lag;
}
