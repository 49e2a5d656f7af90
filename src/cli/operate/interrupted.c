/* interrupted.c - see interrupted.h. */
#include "cli/operate/interrupted.h"

#include <signal.h>
#include <unistd.h>

#include "base/host_cluster.h"
#include "base/text.h"
#include "cli/advice.h"

#define TEXTS 2 /* the signal may come while the next text is being written */

static char texts[TEXTS][2048];
static const char *volatile current = "";

static void interrupted_write(void)
{
    (void)!write(STDERR_FILENO, current, strlen(current));
}

/* Only functions that are safe in a signal handler. Afterwards the signal ends rmctl (SA_RESETHAND). */
static void interrupted_by(int number)
{
    interrupted_write();
    (void)raise(number);
}

void interrupted_say(const char *format, ...)
{
    static unsigned next;
    struct sigaction action = { .sa_handler = interrupted_by, .sa_flags = (int)SA_RESETHAND };
    char *text = texts[next++ % TEXTS];

    text[0] = '\0';
    if (format) {
        char what[sizeof texts[0] / 2];
        struct advice advice;
        TEXT_PRINT_ARGUMENTS(what, sizeof what, format);
        host_cluster_advise_in(what, sizeof what);
        if (advice_find(what, &advice))
            (void)text_print(text, sizeof texts[0], "WARNING: %.*s:\n" ADVICE_INDENT "%s\n", advice.sentence_length,
                             what, advice.command);
        else
            (void)text_print(text, sizeof texts[0], "WARNING: %s\n", what);
    }
    current = text;
    (void)sigaction(SIGINT, &action, NULL);
    (void)sigaction(SIGTERM, &action, NULL);
    (void)sigaction(SIGHUP, &action, NULL);
}

void interrupted_tell(void)
{
    interrupted_write();
}
