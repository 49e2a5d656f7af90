/* say.c - messages for people. See say.h. */
#include "cli/say.h"

#include <stdarg.h>
#include <stdlib.h>
#include <strings.h>

#include "base/host_cluster.h"
#include "cli/advice.h"
#include "cli/printable.h"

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
} terminal = { .least = SAY_INFO, .shown = true };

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

void say(enum say_level level, const char *format, ...)
{
    va_list args;
    char *text;

    if (terminal.rehearses && level == SAY_ERROR)
        level = SAY_WARNING;
    if (level < SAY_DETAIL)
        terminal.shown = level >= terminal.least &&
                         (!(terminal.rehearses || terminal.brief) || terminal.checks || level >= SAY_WARNING);
    if (!terminal.shown || (level >= SAY_DETAIL && terminal.terse))
        return;
    (void)fflush(stdout);
    va_start(args, format);
    int length = vasprintf(&text, format, args);
    va_end(args);
    if (length < 0) {
        fprintf(stderr, "%s: out of memory\n", names[level]);
        return;
    }
    printable_make(text, "\n\t");
    char *named = host_cluster_advise(text);
    struct advice advice;
    if (named && advice_find(named, &advice))
        fprintf(stderr, "%s: %.*s:\n" ADVICE_INDENT "%s\n", names[level], advice.sentence_length, named,
                advice.command);
    else
        fprintf(stderr, "%s: %s\n", names[level], named ? named : text);
    free(named);
    free(text);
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
