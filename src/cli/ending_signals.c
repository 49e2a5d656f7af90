/* ending_signals.c - see ending_signals.h. */
#include "cli/ending_signals.h"

#include <signal.h>

#include "base/base.h"

void ending_signals_catch(void (*handler)(int number), int flags)
{
    static const int ending[] = { SIGHUP, SIGINT, SIGTERM };
    const struct sigaction action = { .sa_handler = handler, .sa_flags = flags };
    struct sigaction before;

    for (size_t i = 0; i < ARRAY_LEN(ending); i++)
        if (sigaction(ending[i], NULL, &before) == 0 && before.sa_handler != SIG_IGN)
            (void)sigaction(ending[i], &action, NULL);
}
