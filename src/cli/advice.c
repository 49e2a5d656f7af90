/* advice.c - separates the next step from a message. See advice.h. */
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

/* Returns the words of an rmctl command after its name and its cluster; "" for another program. */
static const char *advice_find_words(const char *command)
{
    if (strncmp(command, "rmctl ", strlen("rmctl ")) != 0)
        return "";
    const char *words = command + strlen("rmctl ");
    if (strncmp(words, "--cluster ", strlen("--cluster ")) == 0)
        words += strlen("--cluster ") + strcspn(words + strlen("--cluster "), " ");
    return words + strspn(words, " ");
}

bool advice_suits_any_host(const struct advice *advice)
{
    static const char *const commands[] = { "restart ",   "node reinit ", "config ", "hba ",          "member ",
                                            "switchover", "pause",        "unpause", "secret rotate", NULL };

    return advice_begins(advice_find_words(advice->command), commands);
}

static bool advice_has_placeholder(const char *command)
{
    static const char *const words[] = { " NODE", " FILE", " DIRECTORY", " RULE", " VALUE", " TIME", " NUMBER" };

    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        const char *at = strstr(command, words[i]);
        if (at && !memchr(command, '\'', (size_t)(at - command)) && strchr(" ", at[strlen(words[i])]))
            return true;
    }
    return false;
}

bool advice_find(const char *text, struct advice *ret)
{
    for (const char *at = text; *at; at++) {
        size_t length = advice_length(text, at);
        if (!length)
            continue;
        bool is_marked = at - text >= 5 && strncasecmp(at - 5, "run", 3) == 0;
        if (is_marked && !at[length + strspn(at + length, "\".")] && length < sizeof ret->command) {
            (void)text_print(ret->command, sizeof ret->command, "%.*s", (int)length, at);
            ret->sentence_length = (int)(at - text) - 2;
            return !advice_has_placeholder(ret->command);
        }
        at += length - 1;
    }
    return false;
}
