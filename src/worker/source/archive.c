/*
 * archive.c - asks the source's WAL archive, by its restore_command.
 *
 * That command fails in the same way for a missing file and for a broken archive. So a segment counts as missing only
 * if the one before it can be fetched between two attempts.
 */
#include "base/file.h"
#include "base/our_file.h"
#include "base/program.h"
#include "core/wal_files.h"
#include "pg/files/archive_reader.h"
#include "pg/files/formats.h"
#include "pg/files/wal.h"
#include "worker/source/source.h"

#define TIMELINES_ASKED 1000

struct archive {
    const struct source_order *order;
    struct source_look *look;
    uint64_t segment_bytes;
    struct path copy;
    struct err err;
};

static bool archive_fetch(struct archive *archive, const char *name)
{
    const char *pattern = archive->order->question.link.archive;
    char command[ARCHIVE_COMMAND_SIZE];
    const char *const argv[] = { "/bin/sh", "-c", command, NULL };
    const struct program shell = { .argv = argv,
                                   .directory = archive->order->config.data_directory,
                                   .name = "the command",
                                   .log = PROGRAM_SILENT,
                                   .tied = true };

    (void)file_drop(archive->copy.text, NULL);
    (void)err_set(&archive->err, ERR_COMMAND, "the command has delivered no file");
    return archive_reader_fill(pattern, strlen(pattern), name, our_file_path(OUR_FILE_SOURCE_TMP, "pg_wal").text,
                               command) &&
           program_run(&shell, &archive->err) == 0 && file_size(archive->copy.text) > 0;
}

/* Finds the timeline that the server follows. Like PostgreSQL, this considers only the newest one. */
static void archive_find_timeline(struct archive *archive)
{
    const struct source_question *question = &archive->order->question;
    struct source_look *look = archive->look;
    struct timeline newest = question->end.timeline;
    struct history history = question->history;

    for (int i = 0;
         i < TIMELINES_ASKED && archive_fetch(archive, wal_file_name_history((struct timeline){ newest.no + 1 }).text);
         i++) {
        AUTO(buf) text = { 0 };
        newest.no++;
        history.count = 0;
        if (file_read_text(archive->copy.text, HISTORY_BYTES_MAX, &text, NULL) == 0)
            (void)history_parse((const char *)text.bytes, strlen((const char *)text.bytes), newest, &history, NULL);
    }
    const bool continues = history_contains(&history, newest, question->end.timeline, question->end.lsn);
    look->stray.no = continues ? 0 : newest.no;
    look->end.timeline = continues ? newest : question->end.timeline;
    look->history = continues ? history : question->history;
}

static bool archive_has(struct archive *archive, uint64_t at)
{
    struct source_look *look = archive->look;
    const struct timeline timeline =
        source_file_timeline(&look->history, look->end.timeline, at, archive->segment_bytes);
    const struct wal_name name = wal_file_name(timeline, (struct lsn){ at }, archive->segment_bytes);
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

void source_ask_archive(const struct source_order *order, struct source_look *look)
{
    const struct source_question *question = &order->question;
    const char *data_directory = order->config.data_directory;
    struct archive archive = { .order = order,
                               .look = look,
                               .copy = our_file_path(OUR_FILE_SOURCE_TMP, path_of("%s/pg_wal", data_directory).text) };
    struct control control;

    (void)text_copy(look->host, sizeof look->host, "archive");
    if (control_read_whole(data_directory, &control, NULL) < 0 || question->end.lsn.at == 0) {
        (void)text_copy(look->error, sizeof look->error, "this node has no data to continue");
        return;
    }
    archive.segment_bytes = control.segment_bytes;
    archive_find_timeline(&archive);
    /* The last segment usually ends within a record, unless a new timeline has left that record behind. */
    const bool torn = question->torn_end.at != 0 &&
                      !history_leaves_before(&look->history, question->end.timeline, question->torn_end);
    const uint64_t next = torn ? question->torn_end.at : question->end.lsn.at;
    look->has_more = archive_has(&archive, next);
    if (!look->has_more) {
        const bool later = archive_has(&archive, next + archive.segment_bytes);
        look->has_more = (later || archive_has(&archive, next - archive.segment_bytes)) && archive_has(&archive, next);
        look->lacks_wal = later && !look->has_more;
    }
    (void)file_drop(archive.copy.text, NULL);
}
