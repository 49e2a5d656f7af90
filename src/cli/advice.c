/* advice.c - finds the commands that a text advises. See advice.h. */
#include "cli/advice.h"

#include <strings.h>

#include "base/shell.h"
#include "base/text.h"

static bool advice_begins(const char *text, const char *const *starts)
{
    for (; *starts; starts++)
        if (strncmp(text, *starts, strlen(*starts)) == 0)
            return true;
    return false;
}

size_t advice_length(const char *text, const char *at)
{
    static const char *const programs[] = { "rmctl ", "systemctl ",     "sudo ", "runuser ",
                                            "chmod ", "pg_ctlcluster ", "psql ", NULL };
    bool quoted = at > text && at[-1] == '"';
    const char *end = at;

    if (!(quoted || (at - text >= 5 && strncasecmp(at - 5, "run: ", 5) == 0)) || !advice_begins(at, programs))
        return 0;
    for (;;) {
        end += strspn(end, SHELL_PLAIN " ");
        const char *close = *end == '\'' ? strchr(end + 1, '\'') : NULL;
        if (!close && strncmp(end, "\\'", 2) != 0)
            break;
        end = close ? close + 1 : end + 2;
    }
    bool ends = quoted ? *end == '"' : (!*end || *end == '\n') && end[-1] != '.'; /* a text that is cut ends in "..." */
    return ends ? (size_t)(end - at) : 0;
}

/* It only says where to look, so its sentence is enough. */
static bool advice_only_looks(const char *command)
{
    static const char *const looks[] = {
        "status\"",   "why\"",         "cluster show\"",    "cluster event\"", "config show\"",
        "hba list\"", "member keys\"", "failover status\"", "clusters\"",      "dsn\"",
        NULL
    };
    const char *words = strchr(command, ' ') + 1;

    if (strncmp(words, "--cluster ", strlen("--cluster ")) == 0)
        words += strlen("--cluster ") + strcspn(words + strlen("--cluster "), " ") + 1;
    return advice_begins(words, looks);
}

void advice_take(char *text, struct advice *ret)
{
    ret->lines[0] = '\0';
    for (char *at = text; *at; at++) {
        size_t length = advice_length(text, at);
        size_t used = strlen(ret->lines);
        if (!length || advice_only_looks(at) || used + length + 2 > sizeof ret->lines)
            continue;
        (void)text_print(ret->lines + used, sizeof ret->lines - used, "%.*s\n", (int)length, at);
        char *before = at - 2; /* the colon, or the blank before the quote */
        if (!used && before >= text && strchr(" :", *before) && !at[length + strspn(at + length, "\".")]) {
            before -= before > text && before[-1] == ':';
            (void)text_copy(before, 2, ":");
            return;
        }
        at += length - 1;
    }
}

void advice_print(const struct advice *advice, int indent, FILE *out)
{
    for (const char *at = advice->lines; *at; at = strchr(at, '\n') + 1)
        fprintf(out, "%*s" ADVICE_INDENT "%.*s\n", indent, "", (int)strcspn(at, "\n"), at);
}
