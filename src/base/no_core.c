/* no_core.c - see no_core.h. */
#include "base/no_core.h"

#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/base.h"

#define SPARE_STACK_BYTES (128 * 1024)

static bool keeps_dump;
static no_core_last_words *own_last_words;
static pid_t own_pid;

/* The signal is blocked until this returns. The handler stays installed so long, because another thread may crash too.
 */
static void no_core_handle(int number)
{
    if (!keeps_dump)
        (void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
    if (own_last_words && getpid() == own_pid)
        own_last_words(number, __builtin_return_address(0));
    (void)signal(number, SIG_DFL);
    (void)raise(number);
}

/* A sanitizer's own stack stays. */
static void no_core_use_stack(void *spare)
{
    stack_t stack;

    if (sigaltstack(NULL, &stack) == 0 && (stack.ss_flags & SS_DISABLE))
        (void)sigaltstack(&(stack_t){ .ss_sp = spare, .ss_size = SPARE_STACK_BYTES }, NULL);
}

void no_core_begin(void)
{
    static const int dumping[] = {
        SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGQUIT, SIGSEGV, SIGSYS, SIGTRAP, SIGXCPU, SIGXFSZ
    };
    static char spare_stack[SPARE_STACK_BYTES]; /* the signal may be that of a stack overflow */
    struct sigaction action = { .sa_handler = no_core_handle, .sa_flags = SA_ONSTACK };

    keeps_dump = getenv("RAFTMGR_CORE_DUMP") != NULL;
    (void)sigfillset(&action.sa_mask);
    no_core_use_stack(spare_stack);
    for (size_t i = 0; i < ARRAY_LEN(dumping); i++) {
        struct sigaction old;
        /* A signal that is ignored, or that a sanitizer handles, stays so. */
        if (sigaction(dumping[i], NULL, &old) == 0 && old.sa_handler == SIG_DFL)
            (void)sigaction(dumping[i], &action, NULL);
    }
}

void no_core_set_last_words(no_core_last_words *last_words)
{
    own_pid = getpid();
    own_last_words = last_words;
}

void no_core_block_signals(sigset_t *ret_before)
{
    /* abort() unblocks its own signal. SIGALRM is the deadline of the last words. */
    static const int faults[] = { SIGALRM, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGSYS, SIGTRAP };
    sigset_t blocked;

    (void)sigfillset(&blocked);
    for (size_t i = 0; i < ARRAY_LEN(faults); i++)
        (void)sigdelset(&blocked, faults[i]);
    (void)pthread_sigmask(SIG_SETMASK, &blocked, ret_before);
}

/* The threads share one stack, because short jobs start all the time. Two that crash at once may spoil the record. */
void no_core_begin_thread(void)
{
    static char spare_stack[SPARE_STACK_BYTES];

    no_core_use_stack(spare_stack);
}
