/*
 * standby_end.c - see standby_end.h. Nothing that the server says about received WAL counts before the files show it.
 *
 * pg_last_wal_replay_lsn() is the end of a whole record, and a lower bound. pg_last_wal_receive_lsn() is 0 until a
 * receiver has run. A request for another timeline sets it to the start of a segment, and sets received_tli, before any
 * byte has come. From then on it is what the receiver has flushed, which may end within a record.
 *
 * The end is final when no receiver runs and one of three things holds. A receiver's position is on disk: it is only
 * started when all older WAL has been replayed. Or the startup process waits for more WAL. Or pg_waldump has read it.
 */
#include "pg/status/standby_end.h"

#include "pg/files/wal_pages.h"

/* Replay can go on in this timeline's files. A server that has asked for it behind a torn record lacks the first. */
static bool standby_end_reaches(const struct probe *probe, const struct status_answer *answer, struct timeline timeline)
{
    const char *directory = probe->config->data_directory;
    struct history history;

    if (history_read(directory, timeline, &history, NULL) < 0)
        return false;
    struct lsn from = { answer->replayed.at - 1 };
    if (history.count > 0)
        from = lsn_max(from, history.rows[history.count - 1].end);
    return wal_exists(directory, timeline, from, answer->segment_bytes) &&
           wal_is_written(directory, wal_file_name(timeline, from, answer->segment_bytes).text, answer->segment_bytes);
}

static void standby_end_try(struct probe *probe, const struct status_answer *answer, struct timeline timeline)
{
    if (timeline.no > probe->newest_timeline.no && standby_end_reaches(probe, answer, timeline))
        probe->newest_timeline = timeline;
}

/* The receiver's word goes before a search: pg_wal may still have the files of a timeline that was given up. */
static void standby_end_follow(struct probe *probe, const struct status_answer *answer)
{
    const char *directory = probe->config->data_directory;
    const struct lsn ends[] = { answer->replayed, answer->received };
    struct control control;

    if (control_read(directory, &control, NULL) == 0 && control.timeline.no > probe->newest_timeline.no)
        probe->newest_timeline = control.timeline;
    if (answer->receiver_timeline.no > probe->asked_for.no)
        probe->asked_for = answer->receiver_timeline;
    standby_end_try(probe, answer, probe->asked_for);
    for (size_t i = 0; i < ARRAY_LEN(ends); i++)
        standby_end_try(probe, answer,
                        history_follow(directory, probe->newest_timeline, ends[i], answer->segment_bytes));
}

/*
 * Returns whether replay has waited for WAL at this position, and no receiver can have added any since. The startup
 * process wakes up twice a second to look for files. A query that meets it awake must not withdraw the node's report.
 */
static bool standby_end_stays(const struct probe *probe, const struct status_answer *answer,
                              const struct pg_status *status)
{
    const bool cut_off = status->conf_present && status->conf.upstream == 0 && !answer->receiver &&
                         answer->received.at == 0 && !status->end_hidden;
    const bool held = answer->replay_paused || answer->delayed || answer->blocked;
    /* probe->answer is the answer before this one, and empty after a restart of the server. */
    const bool stands = answer->replayed.at > 0 && answer->replayed.at == probe->answer.replayed.at;

    return cut_off && !held && (answer->waiting || (probe->replayed_all && stands));
}

void standby_end_find(struct probe *probe, const struct status_answer *answer, struct pg_status *status)
{
    standby_end_follow(probe, answer);
    const struct segments segments = { probe->config->data_directory, probe->newest_timeline, answer->segment_bytes };
    const struct wal_end *read = &probe->wal_end;

    probe->received = answer->received;
    if (lsn_cmp(answer->received, answer->replayed) > 0)
        probe->received = wal_pages_whole_end(&segments, answer->replayed, answer->received);
    status->end = lsn_max(probe->received, answer->replayed);
    status->end_final = !answer->receiver && !status->end_hidden && (probe->received.at > 0 || answer->waiting);
    if (!answer->receiver && !status->end_final && read->replayed.at == answer->replayed.at && read->end.at > 0) {
        status->end = lsn_max(status->end, read->end);
        status->end_final = true;
        standby_end_try(probe, answer, read->timeline);
    }
    probe->replayed_all = standby_end_stays(probe, answer, status);
    status->end_final = status->end_final || probe->replayed_all;
}
