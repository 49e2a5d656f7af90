/* log_formats.c - see log_formats.h. */
#include "pg/status/log_formats.h"

#include <jansson.h>

#define FIELD_SIZE 1024

/* They are the same from PostgreSQL 13 on. */
enum { CSV_CONNECTION_FROM = 4, CSV_SEVERITY = 11, CSV_MESSAGE = 13, CSV_DETAIL = 14, CSV_COLUMNS };

static void log_formats_put_line(struct buf *ret, const char *severity, const char *message)
{
    if (!severity || !message || !message[0])
        return;
    buf_add(ret, severity);
    buf_put(ret, ":  ", 3);
    for (; *message; message++) {
        buf_put(ret, message, 1);
        if (*message == '\n')
            buf_put(ret, "\t", 1); /* as in an ordinary log */
    }
    buf_put(ret, "\n", 1);
}

/* Reads a field, and returns the place of the comma or the line's end behind it. */
static const char *log_formats_csv_field(const char *at, char *ret_field)
{
    size_t used = 0;
    bool quoted = false;

    for (; *at && (quoted || (*at != ',' && *at != '\n')); at++) {
        bool doubled = quoted && at[0] == '"' && at[1] == '"';
        at += doubled;
        if (*at == '"' && !doubled)
            quoted = !quoted;
        else if (used + 1 < FIELD_SIZE)
            ret_field[used++] = *at;
    }
    ret_field[used] = '\0';
    return at;
}

/* A record begins with the date. */
static bool log_formats_csv_begins(const char *line)
{
    return strspn(line, "0123456789") == 4 && strspn(line, "0123456789-") == strlen("2000-01-01");
}

void log_formats_from_csv(const char *text, struct buf *ret)
{
    char fields[CSV_COLUMNS][FIELD_SIZE];

    for (const char *at = text; *at; at += strcspn(at, "\n"), at += *at == '\n') {
        unsigned count = 0;
        for (bool more = log_formats_csv_begins(at); more; at += more, count++) {
            char later[FIELD_SIZE];
            at = log_formats_csv_field(at, count < CSV_COLUMNS ? fields[count] : later);
            more = *at == ',';
        }
        if (count < CSV_COLUMNS || fields[CSV_CONNECTION_FROM][0])
            continue;
        log_formats_put_line(ret, fields[CSV_SEVERITY], fields[CSV_MESSAGE]);
        log_formats_put_line(ret, "DETAIL", fields[CSV_DETAIL]);
    }
}

void log_formats_from_json(const char *text, struct buf *ret)
{
    for (const char *at = text; *at; at += strcspn(at, "\n"), at += *at == '\n') {
        json_t *record = json_loadb(at, strcspn(at, "\n"), 0, NULL);
        if (record && !json_object_get(record, "remote_host")) {
            log_formats_put_line(ret, json_string_value(json_object_get(record, "error_severity")),
                                 json_string_value(json_object_get(record, "message")));
            log_formats_put_line(ret, "DETAIL", json_string_value(json_object_get(record, "detail")));
        }
        json_decref(record);
    }
}
