/* say.c - messages for people. See say.h. */
#include "cli/say.h"

#include <stdarg.h>
#include <stdlib.h>
#include <strings.h>

#include "base/host_cluster.h"
#include "base/text.h"
#include "base/utf8.h"

static const char *const names[] = {
    [SAY_DEBUG] = "DEBUG", [SAY_INFO] = "INFO",     [SAY_NOTICE] = "NOTICE", [SAY_WARNING] = "WARNING",
    [SAY_ERROR] = "ERROR", [SAY_DETAIL] = "DETAIL", [SAY_HINT] = "HINT",
};

/* Which messages are shown, and whether the last one was. */
static struct {
    enum say_level least;
    bool terse;
    bool checks;
    bool rehearses;
    bool brief;
    bool shown;
    char here[64];
} terminal = { .least = SAY_INFO, .shown = true, .here = ADVICE_HERE };

void say_configure(enum say_level least, bool terse)
{
    terminal.least = least;
    terminal.terse = terse;
    terminal.shown = true;
}

void say_show_checks(bool shown)
{
    terminal.checks = shown;
}

bool say_shows_checks(void)
{
    return terminal.checks;
}

void say_rehearse(bool on)
{
    terminal.rehearses = on;
}

void say_be_brief(bool on)
{
    terminal.brief = on;
    terminal.shown = true;
}

bool say_is_brief(void)
{
    return terminal.brief;
}

void say_name_node(const char *node_name)
{
    (void)text_copy(terminal.here, sizeof terminal.here, node_name[0] ? node_name : ADVICE_HERE);
}

char *say_format(enum say_level level, const char *text, const struct advice *advice)
{
    int length = advice_sentence_length(advice, text);
    const char *host = !length ? "" : strcmp(advice->host, ADVICE_HERE) == 0 ? terminal.here : advice->host;
    char *sentence = strndup(text, length ? (size_t)length : strlen(text));
    char *named = sentence ? host_cluster_advise(sentence) : NULL;
    char *command = host_cluster_command(length ? advice->command : "");
    char *lines = NULL;

    if (named && command &&
        asprintf(&lines, "%s: %s%s%s%s%s\n", names[level], named, host[0] ? " on " : "", host,
                 length ? ":\n" ADVICE_INDENT : "", command) < 0)
        lines = NULL;
    if (lines)
        utf8_make_printable(lines, "\n\t");
    free(command);
    free(named);
    free(sentence);
    return lines;
}

void say_text(enum say_level level, const char *text, const struct advice *advice)
{
    if (terminal.rehearses && level == SAY_ERROR)
        level = SAY_WARNING;
    if (level < SAY_DETAIL)
        terminal.shown = level >= terminal.least &&
                         (!(terminal.rehearses || terminal.brief) || terminal.checks || level >= SAY_WARNING);
    if (!terminal.shown || (level >= SAY_DETAIL && terminal.terse))
        return;
    (void)fflush(stdout);
    char *lines = say_format(level, text, advice);
    (void)fputs(lines ? lines : "ERROR: out of memory\n", stderr);
    free(lines);
}

void say(enum say_level level, const char *format, ...)
{
    va_list args;
    char *text;

    va_start(args, format);
    if (vasprintf(&text, format, args) < 0)
        text = NULL;
    va_end(args);
    say_text(level, text ? text : "out of memory", NULL);
    free(text);
}

void say_advice(enum say_level level, struct advice advice, const char *format, ...)
{
    char text[2 * sizeof advice.command];

    ADVICE_PRINT_ARGUMENTS(text, sizeof text, &advice, format);
    say_text(level, text, &advice);
}

bool say_level_of(const char *name, enum say_level *ret_level)
{
    static const char *const severe[] = { "ALERT", "CRIT", "EMERG" }; /* repmgr's; rmctl has no such messages */

    for (size_t i = 0; i < ARRAY_LEN(severe); i++) {
        if (strcasecmp(severe[i], name) != 0)
            continue;
        *ret_level = SAY_ERROR;
        return true;
    }
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (strcasecmp(names[i], name) != 0)
            continue;
        *ret_level = (enum say_level)i;
        return true;
    }
    return false;
}
