/* interrupted.c - see interrupted.h. */
#include "cli/operate/interrupted.h"

#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/text.h"
#include "cli/ending_signals.h"
#include "cli/say.h"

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

static void interrupted_set(const char *what, const struct advice *advice)
{
    static unsigned next;
    char *text = texts[next++ % TEXTS];
    char *lines = what[0] ? say_format(SAY_WARNING, what, advice) : NULL;

    (void)text_copy(text, sizeof texts[0], lines ? lines : "");
    free(lines);
    current = text;
    ending_signals_catch(interrupted_by, (int)SA_RESETHAND);
}

void interrupted_say(const char *format, ...)
{
    char what[sizeof texts[0] / 2] = "";

    if (format)
        TEXT_PRINT_ARGUMENTS(what, sizeof what, format);
    interrupted_set(what, NULL);
}

void interrupted_advise(struct advice advice, const char *format, ...)
{
    char what[sizeof texts[0] / 2];

    ADVICE_PRINT_ARGUMENTS(what, sizeof what, &advice, format);
    interrupted_set(what, &advice);
}

void interrupted_tell(void)
{
    interrupted_write();
}
