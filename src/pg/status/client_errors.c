/* client_errors.c - see client_errors.h. */
#include "pg/status/client_errors.h"

#include <errno.h>
#include <stdlib.h>

#include "base/text.h"
#include "base/utf8.h"
#include "fence/protocol.h"

#define HEX 16

enum { COUNT, FIRST, LAST, AT_LOGIN, OS_ERROR, SQLSTATE, DATABASE, ROUTINE, FORMAT, UNPROVOKED, FIELDS };

_Static_assert(FENCE_ERROR_ROWS <= CLIENT_ERRORS_MAX, "each row of the module must fit");

void database_name_make_plain(char *name)
{
    const char *end = name + strlen(name);

    for (const char *at = name; at < end;) {
        char *letter = name + (at - name);
        const uint32_t code = utf8_next(&at, end);
        if (code == UTF8_INVALID || code <= ' ' || code == '\\' || utf8_is_control(code) ||
            utf8_is_hidden_blank(code) || utf8_quote_kind(code) != 0)
            memset(letter, '?', (size_t)(at - letter));
    }
}

static const char *client_errors_explain(const char *sqlstate)
{
    static const char *const meanings[][2] = {
        { "XX001", "data is corrupted" },          { "XX002", "an index is corrupted" },
        { "58P01", "a file is missing" },          { "58030", "input/output error" },
        { "53100", "no space is left" },           { "53000", "too many open files" },
        { "42501", "no access to a file" },        { "3D000", "the directory of the database is missing" },
        { "42883", "a library lacks a function" },
    };

    for (size_t i = 0; i < ARRAY_LEN(meanings); i++)
        if (strcmp(meanings[i][0], sqlstate) == 0)
            return meanings[i][1];
    return "see the server's log";
}

/* Writes a format string with "..." in place of each value. Only the error of the operating system is known. */
static void client_errors_expand(const char *format, int os_error, char text[CLIENT_ERROR_TEXT_SIZE])
{
    while (*format) {
        const size_t plain = strcspn(format, "%");
        text_add(text, CLIENT_ERROR_TEXT_SIZE, "", "%.*s", (int)plain, format);
        format += plain;
        if (!*format)
            break;
        format += 1 + strspn(format + 1, "0123456789.*-lz");
        text_add(text, CLIENT_ERROR_TEXT_SIZE, "", "%s", *format == 'm' ? strerror(os_error) : "...");
        format += *format != '\0';
    }
}

void client_errors_describe(const char *format, int os_error, const char *sqlstate,
                            char ret_text[CLIENT_ERROR_TEXT_SIZE])
{
    ret_text[0] = '\0';
    /* For a missing directory, PostgreSQL's message says that the database does not exist. */
    if (strchr(format, ' ') && strcmp(sqlstate, "3D000") != 0)
        client_errors_expand(format, os_error, ret_text);
    else
        (void)text_copy(ret_text, CLIENT_ERROR_TEXT_SIZE, client_errors_explain(sqlstate));
}

void client_errors_read_name(const char *hex, char ret_name[NAME_SIZE])
{
    size_t i = 0;

    for (; i < NAME_SIZE - 1 && 2 * i + 1 < strlen(hex); i++) {
        const char digits[] = { hex[2 * i], hex[2 * i + 1], '\0' };
        ret_name[i] = (char)strtol(digits, NULL, HEX);
    }
    ret_name[i] = '\0';
}

enum routine_work {
    WORK_OTHER,
    WORK_READS_PAGE,    /* it verifies the header and the checksum of a page that it has read */
    WORK_USES_FILE,     /* of a table, an index or the states of transactions */
    WORK_OPENS_DATABASE /* it reads pg_filenode.map or PG_VERSION */
};

static enum routine_work client_errors_find_work(const char *routine)
{
    static const struct {
        const char *prefix;
        enum routine_work work;
    } routines[] = {
        { "ReadBuffer_common", WORK_READS_PAGE },
        { "WaitReadBuffers", WORK_READS_PAGE },
        { "buffer_readv_report", WORK_READS_PAGE },
        { "RelationCopyStorage", WORK_READS_PAGE },
        { "md", WORK_USES_FILE },
        { "_md", WORK_USES_FILE },
        { "Slru", WORK_USES_FILE },
        { "_bt_checkpage", WORK_USES_FILE },
        { "_hash_checkpage", WORK_USES_FILE },
        { "gistcheckpage", WORK_USES_FILE },
        { "load_relmap", WORK_OPENS_DATABASE },
        { "read_relmap", WORK_OPENS_DATABASE },
        { "ValidatePgVersion", WORK_OPENS_DATABASE },
    };

    for (size_t i = 0; i < ARRAY_LEN(routines); i++)
        if (strncmp(routine, routines[i].prefix, strlen(routines[i].prefix)) == 0)
            return routines[i].work;
    return WORK_OTHER;
}

/*
 * Only errors about the bytes of a file count, and only the listed ones. A user can provoke errors about the meaning of
 * sound pages, such as a missing chunk of a long value, or an index that a lying function has left unsorted. And most
 * errors of the operating system, such as a quota, a limit or a permission, say nothing about the data.
 */
static bool client_errors_show_damage(char *const fields[FIELDS])
{
    const enum routine_work work = client_errors_find_work(fields[ROUTINE]);
    const char *state = fields[SQLSTATE];
    const long os_error = strtol(fields[OS_ERROR], NULL, 10);
    const bool corrupt = strcmp(state, "XX001") == 0 || strcmp(state, "XX002") == 0;
    const bool missing = strcmp(state, "58P01") == 0;
    const bool internal = strcmp(state, "XX000") == 0;

    if (work == WORK_OTHER || work == WORK_READS_PAGE)
        return work == WORK_READS_PAGE && corrupt;
    /* XFS and ext4 report their own damage with these two, for which PostgreSQL has no SQLSTATE. */
    if (strcmp(state, "58030") == 0 || (internal && (os_error == EUCLEAN || os_error == EBADMSG)))
        return true;
    if (work == WORK_USES_FILE)
        return (corrupt || missing) && fields[UNPROVOKED] && fields[UNPROVOKED][0] == '1';
    return corrupt || missing || strcmp(state, "22023") == 0 ||
           (internal && fields[FORMAT][0] && !strstr(fields[FORMAT], "%m"));
}

static bool client_errors_read_line(char *line, struct client_error *ret_error)
{
    char *fields[FIELDS];

    for (size_t i = 0; i < FIELDS; i++)
        fields[i] = strsep(&line, "\t");
    if (!fields[FORMAT])
        return false;
    *ret_error = (struct client_error){ .count = strtoll(fields[COUNT], NULL, 10),
                                        .first_s = strtoll(fields[FIRST], NULL, 10),
                                        .last_s = strtoll(fields[LAST], NULL, 10),
                                        .at_login = fields[AT_LOGIN][0] == '1' };
    (void)text_copy(ret_error->sqlstate, sizeof ret_error->sqlstate, fields[SQLSTATE]);
    (void)text_copy(ret_error->routine, sizeof ret_error->routine, fields[ROUTINE]);
    client_errors_read_name(fields[DATABASE], ret_error->database);
    database_name_make_plain(ret_error->database);
    ret_error->damage_s = client_errors_show_damage(fields) ? ret_error->last_s : 0;
    client_errors_describe(fields[FORMAT], (int)strtol(fields[OS_ERROR], NULL, 10), ret_error->sqlstate,
                           ret_error->text);
    return ret_error->count > 0;
}

static void client_errors_add(struct client_errors *errors, const struct client_error *error)
{
    for (struct client_error *same = errors->list; same < errors->list + errors->count; same++) {
        if (same->at_login != error->at_login || strcmp(same->sqlstate, error->sqlstate) != 0 ||
            strcmp(same->database, error->database) != 0 || strcmp(same->routine, error->routine) != 0)
            continue;
        same->count += error->count;
        same->first_s = error->first_s < same->first_s ? error->first_s : same->first_s;
        same->last_s = error->last_s > same->last_s ? error->last_s : same->last_s;
        same->damage_s = error->damage_s > same->damage_s ? error->damage_s : same->damage_s;
        return;
    }
    if (errors->count < CLIENT_ERRORS_MAX)
        errors->list[errors->count++] = *error;
}

static int client_errors_compare(const void *left, const void *right)
{
    const struct client_error *a = left;
    const struct client_error *b = right;

    return a->count != b->count ? (a->count < b->count ? 1 : -1) : strcmp(a->database, b->database);
}

void client_errors_parse(const char *text, struct client_errors *ret_errors)
{
    ret_errors->count = 0;
    while (*text) {
        char line[2 * TEXT_SIZE];
        struct client_error error;
        const size_t length = strcspn(text, "\n");
        (void)snprintf(line, sizeof line, "%.*s", (int)length, text);
        if (client_errors_read_line(line, &error))
            client_errors_add(ret_errors, &error);
        text += length + (text[length] == '\n');
    }
    qsort(ret_errors->list, ret_errors->count, sizeof ret_errors->list[0], client_errors_compare);
}
