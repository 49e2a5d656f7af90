/*
 * archive.c - asks the source's WAL archive, by its restore_command.
 *
 * That command fails in the same way for a missing file and for a broken archive. So a segment counts as missing only
 * if the one before it can be fetched between two attempts.
 */
#include "base/clock.h"
#include "base/file.h"
#include "base/our_file.h"
#include "base/program.h"
#include "core/wal/wal_files.h"
#include "pg/files/archive_reader.h"
#include "pg/files/formats.h"
#include "pg/files/wal.h"
#include "worker/source/source.h"

#define TIMELINES_ASKED 1000
#define PGBACKREST_INVALID_OPTION 31
#define GAP_SEARCH_US INT64_C(4000000) /* a promotion waits for the look */

struct archive {
    const struct source_order *order;
    struct source_look *look;
    uint64_t segment_bytes;
    char pattern[ARCHIVE_COMMAND_SIZE];
    int status; /* the exit status of the last command */
    struct path copy;
    struct err err;
    struct history_rows whole; /* of the timeline that the server follows */
};

static bool archive_run(struct archive *archive, const char *pattern, const char *name)
{
    char command[ARCHIVE_COMMAND_SIZE];
    const char *const argv[] = { "/bin/sh", "-c", command, NULL };
    const struct program shell = { .argv = argv,
                                   .directory = archive->order->config.data_directory,
                                   .name = "the command",
                                   .log = PROGRAM_SILENT,
                                   .tied = true,
                                   .ret_status = &archive->status };

    (void)file_drop(archive->copy.text, NULL);
    (void)err_set(&archive->err, ERR_COMMAND, "the command has delivered no file");
    return archive_reader_fill(pattern, strlen(pattern), name, our_file_path(OUR_FILE_SOURCE_TMP, "pg_wal").text,
                               command) &&
           program_run(&shell, &archive->err) == 0 && file_size(archive->copy.text) > 0;
}

/* A script that passes --spool-path to pgBackRest works only in the asynchronous mode, so it runs as it was given. */
static bool archive_fetch(struct archive *archive, const char *name)
{
    return archive_run(archive, archive->pattern, name) ||
           (archive->status == PGBACKREST_INVALID_OPTION &&
            archive_run(archive, archive->order->question.link.archive, name));
}

/* Finds the timeline that the server follows. Like PostgreSQL, this considers only the newest one. */
static void archive_find_timeline(struct archive *archive, struct buf *storage)
{
    const struct source_question *question = &archive->order->question;
    struct source_look *look = archive->look;
    struct timeline newest = question->end.timeline;
    struct history history = question->history;
    const struct history_rows own = { question->history.rows, question->history.count };
    struct history_rows whole = own;

    for (int i = 0;
         i < TIMELINES_ASKED && archive_fetch(archive, wal_file_name_history((struct timeline){ newest.no + 1 }).text);
         i++) {
        AUTO(buf) text = { 0 };
        newest.no++;
        history.count = 0;
        if (file_read_text(archive->copy.text, HISTORY_BYTES_MAX, &text, NULL) < 0)
            continue;
        const char *rows = (const char *)text.bytes;
        if (history_parse(rows, strlen(rows), newest, &history, NULL) == 0)
            whole = history_parse_whole(rows, strlen(rows), storage);
    }
    history_reach_back(&history, whole, question->end.timeline);
    const bool continues = history_contains(&history, newest, question->end.timeline, question->end.lsn);
    look->stray.no = continues ? 0 : newest.no;
    look->end.timeline = continues ? newest : question->end.timeline;
    look->history = continues ? history : question->history;
    archive->whole = continues ? whole : own;
}

static struct wal_name archive_name(const struct archive *archive, uint64_t at)
{
    const struct source_look *look = archive->look;

    return wal_file_name(source_file_timeline(archive->whole, look->end.timeline, at, archive->segment_bytes),
                         (struct lsn){ at }, archive->segment_bytes);
}

static bool archive_has(struct archive *archive, uint64_t at)
{
    struct source_look *look = archive->look;
    const struct wal_name name = archive_name(archive, at);
    uint8_t header[PAGE_HEADER_FIRST_BYTES];

    if (!archive_fetch(archive, name.text) ||
        file_read_at(archive->copy.text, 0, header, sizeof header, &archive->err) < 0) {
        (void)text_print(look->error, sizeof look->error, "could not fetch %s: %s", name.text, archive->err.text);
        return false;
    }
    look->system_identifier = u64_at(header, PAGE_SYSTEM);
    look->answer = ANSWER_GIVEN;
    return true;
}

/* Returns a position behind the missing segment that the archive has, or 0. A slow archive gets fewer probes, in turn.
 */
static uint64_t archive_find_later(struct archive *archive, uint64_t missing)
{
    const struct source_question *question = &archive->order->question;
    const int64_t end_us = clock_boot_us() + GAP_SEARCH_US;

    if (question->later.at / archive->segment_bytes > missing / archive->segment_bytes &&
        archive_has(archive, question->later.at))
        return question->later.at;
    for (uint32_t i = 0; i < SOURCE_GAP_PROBES && (i < 2 || clock_boot_us() < end_us); i++) {
        const uint32_t probe = i == 0 ? 0 : 1 + (question->round + i) % (SOURCE_GAP_PROBES - 1);
        const uint64_t at = missing + source_gap_distance(question->round, probe) * archive->segment_bytes;
        if (archive_has(archive, at))
            return at;
    }
    return 0;
}

void source_ask_archive(const struct source_order *order, struct source_look *look)
{
    const struct source_question *question = &order->question;
    const char *data_directory = order->config.data_directory;
    struct archive archive = { .order = order,
                               .look = look,
                               .copy = our_file_path(OUR_FILE_SOURCE_TMP, path_of("%s/pg_wal", data_directory).text) };
    AUTO(buf) storage = { 0 };
    struct control control;

    (void)text_copy(look->host, sizeof look->host, "archive");
    if (control_read_whole(data_directory, &control, NULL) < 0 || question->end.lsn.at == 0) {
        (void)text_copy(look->error, sizeof look->error, "this node has no data to continue");
        return;
    }
    archive.segment_bytes = control.segment_bytes;
    archive_reader_make_direct(question->link.archive, archive.pattern);
    archive_find_timeline(&archive, &storage);
    /* The last segment usually ends within a record, unless a new timeline has left that record behind. */
    const bool torn = question->torn_end.at != 0 &&
                      !history_leaves_before(&look->history, question->end.timeline, question->torn_end);
    const uint64_t next = torn ? question->torn_end.at : question->end.lsn.at;
    look->has_more = archive_has(&archive, next);
    if (!look->has_more) {
        look->later.at = archive_find_later(&archive, next);
        const bool works = look->later.at != 0 || archive_has(&archive, next - archive.segment_bytes);
        look->has_more = works && archive_has(&archive, next);
        look->lacks_wal = look->later.at != 0 && !look->has_more;
    }
    if (look->lacks_wal)
        (void)text_print(look->error, sizeof look->error,
                         "has stopped at a gap in the source's archive, which lacks %s but has %s",
                         archive_name(&archive, next).text, archive_name(&archive, look->later.at).text);
    (void)file_drop(archive.copy.text, NULL);
}
