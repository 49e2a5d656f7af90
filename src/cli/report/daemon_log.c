/* daemon_log.c - see daemon_log.h. */
#include "cli/report/daemon_log.h"

#include "base/log.h"
#include "base/text.h"

#define VALUE_SIZE sizeof(struct log_value)
#define KEY_LETTERS "abcdefghijklmnopqrstuvwxyz_"

/* Reads a value, without its quotes and escapes. Returns where it ends. */
static const char *daemon_log_read_value(const char *at, char ret_value[VALUE_SIZE])
{
    bool quoted = *at == '"';
    size_t used = 0;

    for (at += quoted; *at && *at != (quoted ? '"' : ' '); at++) {
        char letter = *at;
        if (quoted && letter == '\\' && at[1]) {
            letter = *++at;
            if (letter != '"' && letter != '\\')
                letter = '\n'; /* any control character ends what can be trusted */
        }
        if (used + 1 < VALUE_SIZE)
            ret_value[used++] = letter;
    }
    ret_value[used] = '\0';
    return at + (quoted && *at);
}

/* "raftmgrd: src/core/lease/lease.c:12: lease_renew: Assertion `...' failed." The place in the code is enough. */
static bool daemon_log_put_assertion(const char *line, const char *after, struct buf *ret)
{
    const char *end = strstr(line, ": Assertion `");

    if (!end || strncmp(line, "raftmgr", strlen("raftmgr")) != 0 ||
        !redact_is_plain(line, (size_t)(end - line), "_-./: "))
        return false;
    buf_print(ret, "%.*s: Assertion failed.%s", (int)(end - line), line, after);
    return true;
}

/* A backtrace names functions, files and the build, which are no words of any message. */
static bool daemon_log_names_code(const char *event, const char *key, const char *value)
{
    static const char *const keys[] = { "function", "place", "build" };
    bool known = false;

    for (size_t i = 0; i < ARRAY_LEN(keys); i++)
        known = known || strcmp(key, keys[i]) == 0;
    return known && strncmp(event, "daemon.", strlen("daemon.")) == 0 && redact_is_plain(value, strlen(value), "_-.+");
}

/* The value of `request` is JSON, whose arguments may be any text. So only the name of the command stays. */
static void daemon_log_put_value(const struct redactor *redactor, const char *key, const char *value, struct buf *ret)
{
    static const char command[] = "\"command\":\"";
    const char *name = strcmp(key, "request") == 0 ? strstr(value, command) : NULL;

    if (strcmp(key, "invitation") == 0)
        buf_add(ret, REDACTED);
    else if (name)
        redact_text(redactor,
                    label_of("%.*s", (int)strspn(name + strlen(command), KEY_LETTERS), name + strlen(command)).text,
                    ret);
    else
        redact_text(redactor, value, ret);
}

static void daemon_log_put_pairs(const struct redactor *redactor, const char *event, const char *at, struct buf *ret)
{
    char value[VALUE_SIZE];

    while (*(at += strspn(at, " "))) {
        size_t length = strspn(at, KEY_LETTERS);
        const struct label key = label_of("%.*s", (int)length, at);
        if (at[length] != '=' || !json_object_get(redactor->words, key.text)) {
            buf_add(ret, " " REDACTED);
            return;
        }
        bool quoted = at[length + 1] == '"';
        AUTO(buf) kept = { .max = 2 * VALUE_SIZE };
        buf_print(ret, " %s=", key.text);
        at = daemon_log_read_value(at + length + 1, value);
        if (daemon_log_names_code(event, key.text, value))
            buf_add(&kept, value);
        else if (!daemon_log_put_assertion(value, "", &kept))
            daemon_log_put_value(redactor, key.text, value, &kept);
        buf_put_u8(&kept, 0);
        const char *text = kept.failed ? REDACTED : (const char *)kept.bytes;
        buf_add(ret, quoted ? log_quoted(text).text : text);
    }
}

bool daemon_log_put(const struct redactor *redactor, const char *line, struct buf *ret)
{
    static const char *const levels[] = { "error ", "warn ", "info ", "debug " };
    size_t time = strspn(line, "0123456789-:.+ ");
    const char *name = NULL;

    for (size_t i = 0; i < ARRAY_LEN(levels) && time == strlen("2026-01-31 12:34:56.789+00 "); i++)
        if (strncmp(line + time, levels[i], strlen(levels[i])) == 0)
            name = line + time + strlen(levels[i]);
    if (!name)
        return daemon_log_put_assertion(line, "\n", ret);
    size_t length = strspn(name, KEY_LETTERS ".");
    buf_put(ret, line, (size_t)(name - line));
    redact_text(redactor, label_of("%.*s", (int)length, name).text, ret);
    daemon_log_put_pairs(redactor, name, name + length, ret);
    buf_add(ret, "\n");
    return true;
}
