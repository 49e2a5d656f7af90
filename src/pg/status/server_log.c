/*
 * server_log.c - finds in the server's own log why it ended: for messages, and to tell whether the cause lies outside
 * the data directory. See server_log.h.
 *
 * The server writes to raftmgr-server.log, and to the file that current_logfiles names once its logging collector runs.
 * Its messages may be in any format and language (log_formats.h, log_words.h). Those that go to syslog alone cannot be
 * read. So a full disk is also detected on the disk itself.
 */
#include "pg/status/server_log.h"
#include "pg/connections/programs.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/discreet.h"
#include "base/file.h"
#include "base/our_file.h"
#include "base/text.h"
#include "pg/files/data_directory.h"
#include "pg/status/log_formats.h"
#include "pg/status/log_words.h"

#define TAIL_BYTES 16384
#define PROGRAM_PREFIX "postgres: "
#define LOG_SEVERITY "LOG:  "
#define HARMLESS_LINE LOG_SEVERITY "skipping missing configuration file"
#define SEGMENT_DIGITS 24
#define TIMELINE_DIGITS 8
#define ORIGINS_MAJOR 18                    /* from this version on replication origins have a limit of their own */
#define ROOM_BYTES (64 * UINT64_C(1048576)) /* recovery needs at least this */

void server_log_copy_source(const struct probe *probe, struct log_source *ret)
{
    ret->config = *probe->config;
    (void)text_copy(ret->bindir, sizeof ret->bindir, probe->bindir);
    ret->probe.config = &ret->config;
    ret->probe.bindir = ret->bindir;
    ret->probe.log_from = probe->log_from;
    ret->probe.status.programs_major = probe->status.programs_major;
    ret->probe.status.timeline = probe->status.timeline;
}

struct path server_log_path(const struct probe *probe)
{
    const struct pg_config *config = probe->config;

    return config->log_file[0] ? path_of("%s", config->log_file)
                               : our_file_path(OUR_FILE_SERVER_LOG, config->data_directory);
}

/* The end of the server's logs. */
struct server_log {
    struct log_words words;
    char tail[TAIL_BYTES + 1]; /* of the log that names the reason, or else of the last one that was read */
    const char *reason;        /* in it; NULL: no log names one */
};

static void server_log_release(struct server_log *log)
{
    log_words_release(&log->words);
}

/* Such a line has the client's words, perhaps a password in the place of a user. The WAL receiver's own refusal is a
 * message within a message. */
static bool server_log_refuses_client(const struct server_log *log, const char *message, size_t length)
{
    return log_words_find(&log->words, LOG_MEANS_LOGIN, message, length) &&
           !log_words_find(&log->words, LOG_MEANS_END, message + 1, length - 1);
}

/*
 * The last line that names a reason. Errors reported to clients do not count, nor does the end of the WAL receiver. A
 * postmaster that ends at its first checks writes its own name in place of a severity.
 */
static void server_log_find_reason(struct server_log *log)
{
    for (const char *at = log->tail; *at; at += strcspn(at, "\n"), at += *at == '\n') {
        size_t length = strcspn(at, "\n");
        const char *found = log_words_find(&log->words, LOG_MEANS_END, at, length);
        if (!found && strncmp(at, PROGRAM_PREFIX, strlen(PROGRAM_PREFIX)) == 0)
            found = at;
        if (found && !log_words_find(&log->words, LOG_MEANS_NO_REASON, at, length) &&
            !server_log_refuses_client(log, found, (size_t)(at + length - found)))
            log->reason = found;
    }
}

static const struct log_format {
    const char *name;
    void (*convert)(const char *text, struct buf *ret); /* NULL: not needed */
} log_formats[] = { { "csvlog ", log_formats_from_csv }, { "jsonlog ", log_formats_from_json }, { "stderr ", NULL } };

/* Finds a file of the logging collector in current_logfiles. NULL: there is none. The first two formats tell which
 * lines are of clients. */
static const struct log_format *server_log_collector_path(const struct probe *probe, struct path *ret)
{
    AUTO(buf) text = { 0 };
    const char *directory = probe->config->data_directory;

    if (file_read_text(path_in(directory, "current_logfiles").text, 4 * FILE_PATH_SIZE, &text, NULL) < 0)
        return NULL;
    for (const struct log_format *format = log_formats; format < log_formats + ARRAY_LEN(log_formats); format++) {
        const char *line = strstr((const char *)text.bytes, format->name);
        if (!line)
            continue;
        line += strlen(format->name);
        *ret = path_in(directory, path_of("%.*s", (int)strcspn(line, "\n"), line).text);
        return format;
    }
    return NULL;
}

/* Reads the end of the logging collector's file, from `from` on. Returns false if there is no such file. */
static bool server_log_read_collector(const struct probe *probe, off_t from, struct server_log *log)
{
    struct path path;
    AUTO(buf) lines = { .max = 2 * TAIL_BYTES };

    const struct log_format *format = server_log_collector_path(probe, &path);
    if (!format)
        return false;
    (void)file_read_end(path.text, from, log->tail, sizeof log->tail);
    if (format->convert) {
        format->convert(log->tail, &lines);
        buf_put_u8(&lines, 0);
        (void)text_copy(log->tail, sizeof log->tail, lines.failed ? "" : (const char *)lines.bytes);
    }
    return true;
}

/* Reads up to the first log that names a reason. The logging collector's file is read from `from` on. */
static void server_log_read(const struct probe *probe, off_t from, struct server_log *log)
{
    log_words_load(&log->words, probe->bindir, probe->status.programs_major);
    (void)file_read_end(server_log_path(probe).text, probe->log_from, log->tail, sizeof log->tail);
    server_log_find_reason(log);
    if (!log->reason && server_log_read_collector(probe, from, log))
        server_log_find_reason(log);
}

/* The failed statement follows the postmaster's line, and may have the same words. Its further lines begin with a tab.
 */
int server_log_find_signal(const struct probe *probe)
{
    AUTO(server_log) log = { 0 };
    long signal = 0;

    log_words_load(&log.words, probe->bindir, probe->status.programs_major);
    if (!server_log_read_collector(probe, 0, &log))
        (void)file_read_end(server_log_path(probe).text, probe->log_from, log.tail, sizeof log.tail);
    for (const char *at = log.tail; *at; at += strcspn(at, "\n"), at += *at == '\n') {
        const size_t length = strcspn(at, "\n");
        const char *found = log_words_find(&log.words, LOG_MEANS_SIGNAL, at, length);
        if (*at == '\t' || log_words_find(&log.words, LOG_MEANS_STATEMENT, at, length))
            continue;
        if (found)
            signal = strtol(found + strcspn(found, "0123456789"), NULL, 10);
        else if (log_words_find(&log.words, LOG_MEANS_READY, at, length))
            signal = 0;
    }
    return signal > 0 && signal < NSIG ? (int)signal : 0;
}

/*
 * A server that refuses its configuration logs each error, and then ends with a line that names only the file. Returns
 * the last of these errors, or NULL.
 */
static const char *server_log_find_config_error(const struct server_log *log)
{
    const char *error = NULL;

    if (!log->reason || !log_words_find(&log->words, LOG_MEANS_CONFIG, log->reason, strcspn(log->reason, "\n")))
        return NULL;
    for (const char *at = log->tail; (at = strstr(at, LOG_SEVERITY)) && at < log->reason; at++)
        if (strncmp(at, HARMLESS_LINE, strlen(HARMLESS_LINE)) != 0)
            error = at + strlen(LOG_SEVERITY);
    return error;
}

static void server_log_reason_from(const struct probe *probe, off_t from, char *text, size_t size)
{
    AUTO(server_log) log = { 0 };

    server_log_read(probe, from, &log);
    const char *error = server_log_find_config_error(&log);
    const char *reason = log.reason ? log.reason : "";
    text[0] = '\0';
    if (error) {
        discreet_config_error(error, text, size);
        (void)text_append(text, size, "; ");
    }
    const size_t used = strlen(text);
    if (log_words_find(&log.words, LOG_MEANS_CONNINFO, reason, strcspn(reason, "\n")))
        discreet_config_error(reason, text + used, size - used);
    else
        discreet_log_line(reason, text + used, size - used);
}

void server_log_reason(const struct probe *probe, char *text, size_t size)
{
    server_log_reason_from(probe, 0, text, size);
}

void server_log_explain(const struct probe *probe, char *text, size_t size)
{
    struct path path = server_log_path(probe);
    char tail[TAIL_BYTES + 1];

    server_log_reason(probe, text, size);
    if (text[0])
        return;
    if (!server_log_collector_path(probe, &path)) {
        (void)file_read_end(path.text, probe->log_from, tail, sizeof tail);
        if (strstr(tail, "syslog")) /* the server says where its further lines go */
            path = text_of("syslog");
    }
    (void)text_print(text, size, "see its log (%s)", path.text);
}

/* Returns whether a message has the name of a WAL segment or of a timeline's history, and copies a segment's. */
static bool server_log_names_wal_file(const char *text, struct wal_name *ret_segment)
{
    while (*text) {
        size_t digits = strspn(text, "0123456789ABCDEF");
        if (digits == SEGMENT_DIGITS)
            (void)text_print(ret_segment->text, sizeof ret_segment->text, "%.*s", SEGMENT_DIGITS, text);
        text += digits;
        if (digits == SEGMENT_DIGITS || (digits == TIMELINE_DIGITS && strncmp(text, ".history", 8) == 0))
            return true;
        text += *text != '\0';
    }
    return false;
}

off_t server_log_size(const struct probe *probe)
{
    struct path path;
    struct stat file;

    return server_log_collector_path(probe, &path) && stat(path.text, &file) == 0 ? file.st_size : 0;
}

/* The WAL receiver's line begins with where it has tried to connect, and ends with the cause, in libpq's English or as
 * a message of the upstream. */
static const char *server_log_find_cause(const char *line)
{
    static const char failed[] = " failed: ";
    const char *severity = strstr(line, ":  ");
    const char *inner = severity ? strstr(severity + 1, ":  ") : NULL;
    const char *cause = strstr(line, failed);

    return cause ? cause + strlen(failed) : inner ? inner + strlen(":  ") : line;
}

bool server_log_reason_without_wal(const struct probe *probe, off_t from, char *text, size_t size,
                                   struct wal_name *ret_segment)
{
    char line[4 * TEXT_SIZE];
    char words[TEXT_SIZE / 2 + 32];

    server_log_reason_from(probe, from, line, sizeof line);
    (void)text_print(words, sizeof words, "%s", strlen(line) < sizeof words ? line : server_log_find_cause(line));
    (void)text_print(text, size, "%s", words);
    ret_segment->text[0] = '\0';
    return server_log_names_wal_file(line, ret_segment);
}

bool server_log_names_parameter(const struct probe *probe)
{
    AUTO(server_log) log = { 0 };

    server_log_read(probe, 0, &log);
    return log.reason && log_words_find(&log.words, LOG_MEANS_PARAMETER, log.reason, strlen(log.reason));
}

const char *server_log_find_low_setting(const struct probe *probe)
{
    static const char *const settings[] = {
        [LOG_MEANS_PREPARED] = "max_prepared_transactions",
        [LOG_MEANS_LOCKS] = "max_locks_per_transaction",
        [LOG_MEANS_SLOTS] = "max_replication_slots",
        [LOG_MEANS_ORIGINS] = "max_replication_slots",
        [LOG_MEANS_WAL_LEVEL] = "wal_level",
    };
    AUTO(server_log) log = { 0 };

    server_log_read(probe, 0, &log);
    for (enum log_meaning meaning = LOG_MEANS_PREPARED; log.reason && meaning <= LOG_MEANS_WAL_LEVEL; meaning++)
        if (log_words_find(&log.words, meaning, log.reason, strlen(log.reason)))
            return meaning == LOG_MEANS_ORIGINS && programs_major(probe->config->data_directory) >= ORIGINS_MAJOR
                       ? "max_active_replication_origins"
                       : settings[meaning];
    return NULL;
}

static bool server_log_has_room(const char *directory)
{
    return file_room(directory, ROOM_BYTES) >= ROOM_BYTES;
}

bool server_log_has_outer_cause(const struct probe *probe)
{
    AUTO(server_log) log = { 0 };

    const struct path path = path_of("%s/pg_wal", probe->config->data_directory);
    if (!server_log_has_room(probe->config->data_directory) || !server_log_has_room(path.text))
        return true;
    server_log_read(probe, 0, &log);
    /* The lines after the reason count too: the system's error is often there. */
    const char *text = log.reason ? log.reason : log.tail;
    return log_words_find(&log.words, LOG_MEANS_OUTER_CAUSE, text, strlen(text)) != NULL;
}
