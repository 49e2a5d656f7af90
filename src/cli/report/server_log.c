/* server_log.c - see server_log.h. */
#include "cli/report/server_log.h"

#include <ctype.h>
#include <stdlib.h>

#include "base/json_text.h"
#include "base/text.h"

#define MESSAGE_SIZE 1024
#define DIGITS "0123456789"
#define CAPITALS "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

enum { CSV_PID = 3, CSV_SEVERITY = 11, CSV_SQLSTATE, CSV_MESSAGE, CSV_DETAIL };

struct server_record {
    struct label time;
    long pid; /* 0: not known */
    char severity[64];
    char sqlstate[8];
    char message[MESSAGE_SIZE];
    char detail[MESSAGE_SIZE];
};

static const char *const server_messages[] = {
#define MESSAGE(beginning) beginning,
#define WORDS(words)
#include "cli/report/server_messages.def"
};

/* From WARNING on, a line counts even without its message. STATEMENT, CONTEXT and the like never count. */
static const char *const server_severities[] = { "DETAIL", "LOG", "WARNING", "ERROR", "FATAL", "PANIC" };
enum { SEVERITY_WARNING = 2 };

static bool server_log_is_wanted(const char *message)
{
    for (size_t i = 0; i < ARRAY_LEN(server_messages); i++)
        if (*message == *server_messages[i] && strncmp(message, server_messages[i], strlen(server_messages[i])) == 0)
            return true;
    return false;
}

/* -1: it is none of these. */
static int server_log_find_severity(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(server_severities); i++)
        if (strcmp(name, server_severities[i]) == 0)
            return (int)i;
    return -1;
}

static bool server_log_is_label(const char *english)
{
    return server_log_find_severity(english) >= 0 || strcmp(english, "DETAIL:  ") == 0;
}

void server_log_learn(struct server_log *log, const char *pattern)
{
    catalog_load(&log->messages, pattern, server_log_is_wanted);
    catalog_load(&log->severities, pattern, server_log_is_label);
}

void server_log_release(struct server_log *log)
{
    catalog_release(&log->messages);
    catalog_release(&log->severities);
}

/* -- reading a line ----------------------------------------------------------------------------------------------- */

/* The length of "2026-01-31 12:34:56.789 UTC" at the beginning of the text; 0: it is not there. */
static size_t server_log_measure_time(const char *text)
{
    static const char shape[] = "0000-00-00 00:00:00";
    size_t length = 0;

    for (; shape[length]; length++)
        if (shape[length] == '0' ? !isdigit((unsigned char)text[length]) : text[length] != shape[length])
            return 0;
    if (text[length] == '.' && strspn(text + length + 1, DIGITS) == 3)
        length += 4;
    size_t zone = text[length] == ' ' ? strspn(text + length + 1, CAPITALS DIGITS "+-") : 0;
    return zone >= 3 && zone <= 5 ? length + 1 + zone : length;
}

static void server_log_take_time(struct server_record *record, const char *text)
{
    record->time = label_of("%.*s", (int)server_log_measure_time(text), text);
}

static void server_log_copy(char *to, size_t size, const char *text)
{
    (void)snprintf(to, size, "%.*s", (int)size - 1, text);
}

static bool server_log_read_json(const char *line, struct server_record *ret)
{
    json_auto_t *object = json_loads(line, 0, NULL);

    server_log_take_time(ret, json_text(json_object_get(object, "timestamp")));
    ret->pid = (long)json_integer_value(json_object_get(object, "pid"));
    server_log_copy(ret->severity, sizeof ret->severity, json_text(json_object_get(object, "error_severity")));
    server_log_copy(ret->sqlstate, sizeof ret->sqlstate, json_text(json_object_get(object, "state_code")));
    server_log_copy(ret->message, sizeof ret->message, json_text(json_object_get(object, "message")));
    server_log_copy(ret->detail, sizeof ret->detail, json_text(json_object_get(object, "detail")));
    return object != NULL;
}

/* Copies a field, and returns where the next one begins. A field of several lines ends with its first one. */
static const char *server_log_read_field(const char *at, char *ret, size_t size)
{
    bool quoted = false;
    size_t used = 0;

    for (; *at && (quoted || *at != ','); at++) {
        if (*at == '"' && !(quoted && at[1] == '"')) {
            quoted = !quoted;
            continue;
        }
        at += *at == '"';
        if (used + 1 < size)
            ret[used++] = *at;
    }
    ret[used] = '\0';
    return at + (*at == ',');
}

static bool server_log_read_csv(const char *line, struct server_record *ret)
{
    char other[32];

    server_log_take_time(ret, line);
    for (int field = 0; field < CSV_SEVERITY; field++) {
        line = server_log_read_field(line, other, sizeof other);
        ret->pid = field == CSV_PID ? strtol(other, NULL, 10) : ret->pid;
    }
    line = server_log_read_field(line, ret->severity, sizeof ret->severity);
    line = server_log_read_field(line, ret->sqlstate, sizeof ret->sqlstate);
    line = server_log_read_field(line, ret->message, sizeof ret->message);
    (void)server_log_read_field(line, ret->detail, sizeof ret->detail);
    return true;
}

/* log_line_prefix may be anything, but the severity is the word before a colon and two blanks. */
static bool server_log_read_stderr(const char *line, struct server_record *ret)
{
    const char *colon = strstr(line, ":  ");

    if (!colon || line[0] == '\t') /* the server indents the further lines of a message */
        return false;
    const char *word = colon;
    while (word > line && (isupper((unsigned char)word[-1]) || (unsigned char)word[-1] > 127))
        word--;
    (void)snprintf(ret->severity, sizeof ret->severity, "%.*s", (int)(colon - word), word);
    for (const char *at = line; at < word; at++) {
        if (!ret->time.text[0] && server_log_measure_time(at))
            server_log_take_time(ret, at);
        if (!ret->pid && *at == '[' && strspn(at + 1, DIGITS) <= 7)
            ret->pid = strtol(at + 1, NULL, 10);
    }
    const char *message = colon + 3;
    if (strspn(message, DIGITS CAPITALS) == 5 && strncmp(message + 5, ": ", 2) == 0) { /* log_error_verbosity */
        server_log_copy(ret->sqlstate, 6, message);
        message += 7;
    }
    server_log_copy(ret->message, sizeof ret->message, message);
    return true;
}

/* -- writing it --------------------------------------------------------------------------------------------------- */

static int server_log_judge_severity(const struct server_log *log, const char *name)
{
    AUTO(buf) english = { .max = MESSAGE_SIZE };
    int severity = server_log_find_severity(name);

    if (severity < 0 && catalog_find_english(&log->severities, name, &english))
        return server_log_find_severity((const char *)english.bytes);
    if (severity < 0 && catalog_find_english(&log->severities, label_of("%s:  ", name).text, &english))
        return 0;
    return severity;
}

static bool server_log_put_message(const struct server_log *log, const struct server_record *record, int severity,
                                   const char *message, struct buf *ret)
{
    AUTO(buf) english = { .max = 2 * MESSAGE_SIZE };
    bool wanted = server_log_is_wanted(message);

    if (!wanted && message[0] && catalog_find_english(&log->messages, message, &english)) {
        message = (const char *)english.bytes;
        wanted = true;
    }
    if (!wanted && severity < SEVERITY_WARNING)
        return false;
    buf_print(ret, "%s [%ld] %s: ", record->time.text, record->pid, server_severities[severity]);
    if (severity >= SEVERITY_WARNING && strlen(record->sqlstate) == 5 && strspn(record->sqlstate, DIGITS CAPITALS) == 5)
        buf_print(ret, "%s: ", record->sqlstate);
    if (wanted)
        redact_text(log->redactor, message, ret);
    buf_add(ret, wanted ? "\n" : REDACTED "\n");
    return true;
}

bool server_log_put(const struct server_log *log, const char *line, struct buf *ret)
{
    struct server_record record = { 0 };
    size_t time = server_log_measure_time(line);

    bool read = line[0] == '{'                  ? server_log_read_json(line, &record)
                : time > 0 && line[time] == ',' ? server_log_read_csv(line, &record)
                                                : server_log_read_stderr(line, &record);
    int severity = read ? server_log_judge_severity(log, record.severity) : -1;
    if (severity < 0 || !server_log_put_message(log, &record, severity, record.message, ret))
        return false;
    (void)server_log_put_message(log, &record, 0, record.detail, ret);
    return true;
}
