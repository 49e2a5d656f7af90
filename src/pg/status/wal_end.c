/*
 * wal_end.c - asks pg_waldump how far WAL on disk goes while startup does not replay it. See wal_end.h.
 *
 * This is for a standby that cannot say so itself. Either it has stopped, or its replay stands still although it does
 * not wait for WAL: replay is paused, delayed, or in conflict with a query. In the second case pg_waldump is only
 * needed when no receiver has run since the start, because a receiver's flushed position would show the end.
 *
 * One run reads one timeline. If the log goes on along a newer timeline, another run follows. The end has to be exact.
 * An end that is too low could lose an election to a standby with fewer commits. So a run that fails for an unknown
 * reason shows nothing.
 */
#include "pg/status/wal_end.h"

#include <stdlib.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/path.h"
#include "core/words/units.h"
#include "pg/connections/programs.h"
#include "pg/files/data_directory.h"
#include "pg/files/wal_pages.h"

#define QUIET_US INT64_C(3000000) /* most standbys have a receiver again by then */
/* pg_waldump gets as long as a start that makes no progress, because a slow read is no sign of damaged WAL. */
#define READ_LIMIT_MS INT64_C(3600000)

bool wal_end_parse(const char *errors, struct lsn *ret_record)
{
    /*
     * "error in WAL record at A: invalid record length at B: wanted 24, got 0": the last good record begins at A. B is
     * no end of WAL: it may lie behind the header of a page that is not written yet.
     */
    *ret_record = lsn_behind(errors, "error in WAL record at ");
    return ret_record->at != 0 || strstr(errors, "could not find a valid record after ") != NULL;
}

static uint64_t wal_end_segment_bytes(const struct probe *probe)
{
    uint64_t bytes = probe->answer.segment_bytes;

    if (bytes == 0 && wal_segment_bytes(probe->config->data_directory, &bytes, NULL) < 0)
        return 0;
    return bytes;
}

static void wal_end_run_waldump(struct wal_end *run, struct timeline timeline, struct lsn from);

/*
 * Finds the newer timeline along which the log goes on from `end`, and its fork. False when the log ends there. A
 * timeline that began and ended within one segment may have no file, because that of its successor has its WAL too.
 */
static bool wal_end_next_timeline(struct probe *probe, struct timeline *timeline, struct lsn end, struct lsn *ret_fork)
{
    const char *data_directory = probe->config->data_directory;
    const uint64_t bytes = wal_end_segment_bytes(probe);
    struct timeline next = history_follow(data_directory, *timeline, (struct lsn){ end.at + 1 }, bytes);
    struct lsn fork = *ret_fork;
    struct history history;

    const bool skips = next.no == timeline->no && bytes != 0;
    if (skips)
        next = history_follow(data_directory, *timeline, (struct lsn){ end.at - end.at % bytes + bytes }, bytes);
    if (next.no == timeline->no || history_read(data_directory, next, &history, NULL) < 0)
        return false;
    for (uint32_t i = 0; i < history.count; i++) {
        if (history.rows[i].timeline.no == timeline->no)
            fork = history.rows[i].end;
    }
    if (skips && fork.at != end.at)
        return false;
    *ret_fork = fork;
    *timeline = next;
    return true;
}

/* The end of WAL on this run's timeline. False: the run has not shown it. */
static bool wal_end_of_run(const struct wal_end *run, const struct child_end *end, struct lsn *ret_last)
{
    const struct probe *probe = run->probe;
    const struct segments segments = { probe->config->data_directory, run->timeline, wal_end_segment_bytes(probe) };
    struct lsn record;

    /* All of the last segment was read. pg_waldump does not say whether a record goes on behind it. */
    if (!end->problem[0]) {
        *ret_last = wal_pages_whole_end(&segments, run->from, run->till);
        return ret_last->at != 0;
    }
    if (end->timed_out || !wal_end_parse(end->errors, &record))
        return false;
    *ret_last = run->from;
    return record.at == 0 ||
           wal_read_record_end(segments.data_directory, run->timeline, record, segments.bytes, ret_last, NULL) == 0;
}

static void wal_end_found(struct wal_end *run, struct lsn last)
{
    struct lsn fork = last;

    if (wal_end_next_timeline(run->probe, &run->timeline, last, &fork)) {
        wal_end_run_waldump(run, run->timeline, fork);
        return;
    }
    run->end = last;
    probe_refresh(run->probe);
}

static void wal_end_waldump_ended(void *ctx, const struct child_end *end)
{
    struct wal_end *run = ctx;
    struct lsn last;

    run->waldump = NULL;
    if (wal_end_of_run(run, end, &last))
        wal_end_found(run, lsn_max(last, run->from));
    else
        run->replayed.at = 0; /* a later query begins anew */
}

/* The start of the first segment behind `from` that is not there. pg_waldump would wait for that segment for 5 s, and
 * not say where the last record ends. */
static struct lsn wal_end_last_segment(const struct probe *probe, struct timeline timeline, struct lsn from)
{
    uint64_t segment_bytes = wal_end_segment_bytes(probe);
    struct lsn till = from;

    while (segment_bytes > 0 && wal_exists(probe->config->data_directory, timeline, till, segment_bytes))
        till.at += segment_bytes - till.at % segment_bytes;
    return till;
}

static void wal_end_print(struct lsn at, char *text, size_t size)
{
    (void)snprintf(text, size, LSN_FORMAT, LSN_PARTS(at));
}

/* The present run would find no WAL: its first segment is missing, or PostgreSQL has only prepared it. */
static bool wal_end_is_at_start(const struct wal_end *run, uint64_t segment_bytes)
{
    if (segment_bytes == 0 || run->till.at == run->from.at)
        return true;
    return run->from.at % segment_bytes == 0 &&
           !wal_is_written(run->probe->config->data_directory,
                           wal_file_name(run->timeline, run->from, segment_bytes).text, segment_bytes);
}

/*
 * The first and the last segment are named. Otherwise pg_waldump takes the size of segments from any file in the
 * directory, and fails if that is a prepared one.
 */
static void wal_end_run_waldump(struct wal_end *run, struct timeline timeline, struct lsn from)
{
    const struct probe *probe = run->probe;
    uint64_t segment_bytes = wal_end_segment_bytes(probe);
    char program[PROGRAM_PATH_SIZE];
    char start[32];

    if (data_directory_check_wal(probe->config->data_directory, NULL) < 0)
        return; /* WAL that cannot be seen has no known end */
    run->timeline = timeline;
    run->from = from;
    run->till = wal_end_last_segment(probe, timeline, from);
    if (wal_end_is_at_start(run, segment_bytes)) {
        wal_end_found(run, from);
        return;
    }
    const struct wal_name first = wal_file_name(timeline, from, segment_bytes);
    const struct wal_name last = wal_file_name(timeline, (struct lsn){ run->till.at - 1 }, segment_bytes);
    const struct path wal = path_of("%s/pg_wal", probe->config->data_directory);
    wal_end_print(from, start, sizeof start);
    const char *argv[] = { programs_path(probe->bindir, "pg_waldump", program),
                           "-q",
                           "-p",
                           wal.text,
                           "-s",
                           start,
                           first.text,
                           last.text,
                           NULL };
    struct child_spec spec = { .argv = argv, .env = { "LC_ALL=C" }, .timeout_ms = READ_LIMIT_MS };
    run->waldump = child_run(probe->pool, &spec, wal_end_waldump_ended, run);
}

static void wal_end_stamp(const struct probe *probe, struct timespec *ret_stamp)
{
    struct stat file;

    *ret_stamp =
        stat(control_path(probe->config->data_directory).text, &file) == 0 ? file.st_mtim : (struct timespec){ 0 };
}

/* The search is for a stopped server whose control file has not changed since it began. */
static bool wal_end_is_current(const struct probe *probe, const struct wal_end *run)
{
    struct timespec now;

    wal_end_stamp(probe, &now);
    return run->stopped_at.tv_sec != 0 && now.tv_sec == run->stopped_at.tv_sec &&
           now.tv_nsec == run->stopped_at.tv_nsec;
}

void wal_end_forget(struct wal_end *run)
{
    child_kill(run->waldump);
    *run = (struct wal_end){ 0 };
}

void wal_end_begin(struct probe *probe, struct wal_end *run, struct timeline timeline, struct lsn from)
{
    wal_end_forget(run);
    run->probe = probe;
    wal_end_stamp(probe, &run->stopped_at);
    wal_end_run_waldump(run, timeline, from);
}

void wal_end_read(struct probe *probe, struct timeline timeline, struct lsn from)
{
    wal_end_begin(probe, &probe->wal_end, timeline, from);
}

bool wal_end_of_stopped(const struct probe *probe)
{
    return probe->wal_end.end.at != 0 && wal_end_is_current(probe, &probe->wal_end);
}

void wal_end_find_stored(struct probe *probe, const struct control *control)
{
    bool replayed = lsn_cmp(control->minimum, control->redo) > 0;

    if (!wal_end_is_current(probe, &probe->stored_end))
        wal_end_begin(probe, &probe->stored_end, replayed ? control->minimum_timeline : control->timeline,
                      replayed ? control->minimum : control->redo);
}

void wal_end_find_unreplayed(struct probe *probe, struct pg_status *status)
{
    struct wal_end *run = &probe->stored_end;
    int64_t now_us = clock_boot_us();
    bool known = status->receiver || status->end_final;

    if ((known || probe->wal_grew_us == 0) && probe->wal_grew_us < now_us)
        probe->wal_grew_us = now_us;
    if (now_us - QUIET_US < probe->wal_grew_us)
        wal_end_forget(run);
    else if (!run->probe)
        wal_end_begin(probe, run, status->timeline, status->replayed);
    status->stored = (struct stored_wal){ .reading = !known && (run->waldump || run->end.at == 0) };
    if (known || status->stored.reading)
        return;
    status->stored.end = lsn_max(run->end, status->end);
    status->stored.timeline = run->timeline.no > status->timeline.no ? run->timeline : status->timeline;
}

/* Whether the rest of a record is waited for also within a segment: XLogPageRead() of earlier minor versions does. */
static bool wal_end_any_page_holds(uint32_t version_number)
{
    static const uint32_t mended[] = { 130019, 140016, 150011, 160007, 170003 };

    for (size_t i = 0; i < ARRAY_LEN(mended); i++)
        if (version_number / 10000 == mended[i] / 10000)
            return version_number < mended[i];
    return version_number == 0;
}

void wal_end_find_torn(const struct probe *probe, struct pg_status *status)
{
    const struct segments segments = { probe->config->data_directory, status->timeline, wal_end_segment_bytes(probe) };

    if (segments.bytes != 0)
        status->torn_end = wal_pages_torn_end(
            &segments, status->end, wal_end_any_page_holds(status->version_number) ? PAGE_BYTES : segments.bytes);
}

void wal_end_find(struct probe *probe, const struct status_answer *answer)
{
    bool held = answer->in_recovery && !answer->receiver && !answer->waiting && probe->received.at == 0 &&
                answer->replayed.at > 0 && probe->status.conf_present && probe->status.conf.upstream == 0;
    if (!held || probe->wal_end.waldump ||
        (probe->wal_end.replayed.at == answer->replayed.at && probe->wal_end.end.at > 0))
        return;
    if (probe->wal_end.replayed.at != answer->replayed.at) {
        probe->wal_end.replayed = answer->replayed; /* the next query shows whether replay stands still */
        probe->wal_end.end.at = 0;
        return;
    }
    probe->wal_end.probe = probe;
    wal_end_run_waldump(&probe->wal_end, probe->status.timeline, answer->replayed);
}
