/*
 * compare.c - compares the end of this node's WAL with the source's files, byte by byte.
 *
 * The checksum of the last record would not be enough here. After a restore, the source may repeat an idle record at
 * the same position, and no raftmgrd watches its WAL as one does between members.
 */
#include "base/file.h"
#include "core/wal/wal_files.h"
#include "pg/files/wal_pages.h"
#include "worker/source/source.h"

#define COMPARED_BYTES (UINT64_C(256) << 10)

struct comparison {
    const struct source_order *order;
    struct source_host *host;
    bool failed;
    struct history_rows whole; /* of the source */
};

/* Reads a part of a file in the source's pg_wal. Returns NULL if the file is missing, or the query has failed. */
static PGresult *compare_read(struct comparison *comparison, const char *name, uint64_t offset, uint64_t length)
{
    /* The cursor gives a binary result without the extended protocol, which a WAL sender lacks. */
    const struct path sql = text_of("DECLARE part BINARY CURSOR FOR SELECT pg_read_binary_file('pg_wal/%s', %" PRIu64
                                    ", %" PRIu64 ", true); FETCH part",
                                    name, offset, length);
    PGresult *rows = comparison->failed ? NULL : PQexec(comparison->host->connection, sql.text);

    comparison->failed = PQntuples(rows) != 1;
    if (!comparison->failed && !PQgetisnull(rows, 0, 0))
        return rows;
    PQclear(rows);
    return NULL;
}

static PGresult *compare_read_wal(struct comparison *comparison, uint64_t at, uint64_t length)
{
    const struct source_look *look = &comparison->host->look;
    const uint64_t bytes = comparison->host->segment_bytes;
    const struct timeline timeline = source_file_timeline(comparison->whole, look->end.timeline, at, bytes);
    PGresult *rows =
        compare_read(comparison, wal_file_name(timeline, (struct lsn){ at }, bytes).text, at % bytes, length);

    if (rows && (uint64_t)PQgetlength(rows, 0, 0) == length)
        return rows;
    PQclear(rows);
    return NULL;
}

static struct segments compare_own_files(const struct comparison *comparison, uint64_t at)
{
    const struct source_question *question = &comparison->order->question;
    const uint64_t bytes = comparison->host->segment_bytes;
    const struct history_rows history = { question->history.rows, question->history.count };

    return (struct segments){ comparison->order->config.data_directory,
                              source_file_timeline(history, question->end.timeline, at, bytes), bytes };
}

/* Compares from the last segment backwards, as far as both sides still have the files. */
static enum wal_match compare_bytes(struct comparison *comparison, uint64_t end)
{
    static uint8_t own[COMPARED_BYTES];
    const uint64_t bytes = comparison->host->segment_bytes;
    enum wal_match match = MATCH_UNKNOWN;

    for (uint64_t left = COMPARED_BYTES; left > 0 && end > 0;) {
        const uint64_t in_segment = (end - 1) % bytes + 1;
        const uint64_t length = in_segment < left ? in_segment : left;
        end -= length;
        left -= length;
        const struct segments files = compare_own_files(comparison, end);
        AUTO_ROWS theirs = compare_read_wal(comparison, end, length);
        if (!theirs || file_read_at(segment_path(&files, end).text, end % bytes, own, length, NULL) < 0)
            break;
        if (memcmp(own, PQgetvalue(theirs, 0, 0), length) != 0)
            return MATCH_DIFFERENT;
        match = MATCH_SAME;
    }
    return match;
}

/* A node whose WAL ends with a segment needs only the next one. Its first record must link to the node's last. */
static enum wal_match compare_link(struct comparison *comparison, struct lsn last, struct lsn end)
{
    AUTO_ROWS rows = compare_read_wal(comparison, end.at, PAGE_HEADER_FIRST_BYTES + RECORD_HEADER_BYTES);
    const uint8_t *page = rows ? (const uint8_t *)PQgetvalue(rows, 0, 0) : NULL;

    if (!page || !page_is_at(page, end.at))
        return MATCH_UNKNOWN;
    return u32_at(page, PAGE_CONTINUED) == 0 && u64_at(page, PAGE_HEADER_FIRST_BYTES + RECORD_PREVIOUS) == last.at
               ? MATCH_SAME
               : MATCH_DIFFERENT;
}

static void compare_wal(struct comparison *comparison, struct lsn end)
{
    struct source_look *look = &comparison->host->look;
    const struct segments files = compare_own_files(comparison, end.at - 1);
    const struct lsn last = wal_pages_record_start(&files, end.at - 1);
    const bool whole_segment = end.at % files.bytes == 0 && last.at != 0;
    AUTO_ROWS next = compare_read_wal(comparison, end.at, 1);

    look->lacks_wal = !next && lsn_cmp(look->end.lsn, end) > 0;
    /* After a switch, the rest of the segment has only zeroes. */
    look->match = compare_bytes(comparison, whole_segment ? last.at + RECORD_HEADER_BYTES : end.at);
    if (look->match == MATCH_UNKNOWN && whole_segment && lsn_cmp(look->end.lsn, end) > 0)
        look->match = compare_link(comparison, last, end);
}

/* PostgreSQL notes in each row of a history why recovery has ended there. */
static bool compare_finds_target(const char *text, struct timeline since)
{
    static const char *const reasons[] = { "\tbefore ", "\tafter ", "\tat restore point", "\treached consistency" };
    const char *end = text + strlen(text);
    struct history_row row;

    for (const char *next = text; history_next_row(&next, end, &row) && row.timeline.no < since.no;)
        text = next;
    for (size_t i = 0; i < ARRAY_LEN(reasons); i++)
        if (strstr(text, reasons[i]))
            return true;
    return false;
}

/*
 * Corrects the timeline of a standby without a receiver, which shows only that of its last restartpoint. It is on this
 * node's timeline if it has a file of that timeline for its last WAL.
 */
static void compare_correct_timeline(struct comparison *comparison)
{
    struct source_look *look = &comparison->host->look;
    const struct timeline own = comparison->order->question.end.timeline;
    const struct lsn last = { look->end.lsn.at - 1 };

    if (look->primary || own.no <= look->end.timeline.no)
        return;
    AUTO_ROWS file = compare_read(comparison, wal_file_name(own, last, comparison->host->segment_bytes).text, 0, 1);
    if (file)
        look->end.timeline = own;
}

bool source_compare(const struct source_order *order, struct source_host *host)
{
    struct comparison comparison = { .order = order, .host = host };
    AUTO(buf) storage = { 0 };
    struct source_look *look = &host->look;

    compare_correct_timeline(&comparison);
    AUTO_ROWS file = compare_read(&comparison, wal_file_name_history(look->end.timeline).text, 0, HISTORY_BYTES_MAX);
    const char *text = file ? PQgetvalue(file, 0, 0) : "";

    if (history_parse(text, strlen(text), look->end.timeline, &look->history, NULL) == 0)
        comparison.whole = history_parse_whole(text, strlen(text), &storage);
    if (order->question.end.timeline.no == 0)
        return !comparison.failed;
    history_reach_back(&look->history, comparison.whole, order->question.end.timeline);
    const struct fork fork = source_find_fork(&order->question, look);
    look->recovered_to_target = fork.diverged && compare_finds_target(text, fork.timeline);
    look->forks_at_segment = fork.diverged && fork.at.at % host->segment_bytes == 0;
    if (order->question.compares && fork.at.at != 0 && lsn_cmp(look->end.lsn, fork.at) >= 0)
        compare_wal(&comparison, fork.at);
    return !comparison.failed;
}
