/* no_core.c - see no_core.h. */
#include "base/no_core.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>

#include "base/base.h"

/* The signal is blocked until this returns, and has its default action again. */
static void no_core_handle(int number)
{
    (void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
    (void)raise(number);
}

void no_core_begin(void)
{
    static const int dumping[] = {
        SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGQUIT, SIGSEGV, SIGSYS, SIGTRAP, SIGXCPU, SIGXFSZ
    };
    static char spare_stack[64 * 1024]; /* the signal may be that of a stack overflow */
    const struct sigaction action = { .sa_handler = no_core_handle, .sa_flags = (int)(SA_RESETHAND | SA_ONSTACK) };
    stack_t stack;

    if (getenv("RAFTMGR_CORE_DUMP"))
        return;
    if (sigaltstack(NULL, &stack) == 0 && (stack.ss_flags & SS_DISABLE))
        (void)sigaltstack(&(stack_t){ .ss_sp = spare_stack, .ss_size = sizeof spare_stack }, NULL);
    for (size_t i = 0; i < ARRAY_LEN(dumping); i++) {
        struct sigaction old;
        /* A signal that is ignored, or that a sanitizer handles, stays so. */
        if (sigaction(dumping[i], NULL, &old) == 0 && old.sa_handler == SIG_DFL)
            (void)sigaction(dumping[i], &action, NULL);
    }
}
