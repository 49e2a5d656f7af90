/* stand_in.c - see stand_in.h. */
#include "cli/rights/stand_in.h"

#include <errno.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "cli/rights/terminal.h"

#define STATUS_OF_SIGNALS 128

static pid_t original_pid, command_pid; /* 0: the command has the original process to itself */
static bool has_terminal;

bool stand_in_has_terminal(void)
{
    return has_terminal;
}

void stand_in_stay_tied(void)
{
    if (getpid() == command_pid && (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != original_pid))
        (void)raise(SIGKILL);
}

/* Lets a blocked signal have its usual effect on this process. */
static void stand_in_suffer(int number)
{
    sigset_t one;

    (void)sigemptyset(&one);
    (void)sigaddset(&one, number);
    (void)raise(number);
    (void)sigprocmask(SIG_UNBLOCK, &one, NULL);
    (void)sigprocmask(SIG_BLOCK, &one, NULL);
}

/*
 * With a terminal, the command's programs have left the caller's process group, which Ctrl-C, "kill %1" and timeout(1)
 * signal. Nothing shows whether a signal was sent to that group, so they get each one.
 */
static void stand_in_signal(pid_t command, int number)
{
    if (!has_terminal || kill(-command, number) < 0)
        (void)kill(command, number);
}

static void stand_in_pass_signal(int signals, pid_t command, struct terminal *terminal)
{
    struct signalfd_siginfo info;

    if (read(signals, &info, sizeof info) != sizeof info || info.ssi_signo == SIGCHLD)
        return;
    if (info.ssi_signo == SIGWINCH) {
        terminal_copy_size(terminal);
    } else if (info.ssi_signo == SIGTSTP) {
        stand_in_signal(command, SIGSTOP);
        terminal_restore_settings(terminal);
        stand_in_suffer(SIGTSTP);
        terminal_copy_settings(terminal);
        stand_in_signal(command, SIGCONT);
    } else {
        stand_in_signal(command, (int)info.ssi_signo);
    }
}

static _Noreturn void stand_in_run(int signals, pid_t command, struct terminal *terminal)
{
    int status = 0;

    while (waitpid(command, &status, WNOHANG) == 0)
        if (terminal_relay(terminal, signals))
            stand_in_pass_signal(signals, command, terminal);
    terminal_end(terminal);
    if (WIFSIGNALED(status)) {
        (void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
        (void)signal(WTERMSIG(status), SIG_DFL);
        stand_in_suffer(WTERMSIG(status));
    }
    _exit(WIFEXITED(status) ? WEXITSTATUS(status) : STATUS_OF_SIGNALS + WTERMSIG(status));
}

/* The command ignores or blocks what the caller did. But SIGTSTP is passed on as SIGSTOP. */
static sigset_t stand_in_choose_signals(const sigset_t *blocked)
{
    static const int passed[] = { SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGALRM, SIGWINCH, SIGCHLD };
    struct sigaction action;
    sigset_t chosen;

    (void)sigemptyset(&chosen);
    for (size_t i = 0; i < ARRAY_LEN(passed); i++)
        (void)sigaddset(&chosen, passed[i]);
    if (!sigismember(blocked, SIGTSTP) && sigaction(SIGTSTP, NULL, &action) == 0 && action.sa_handler != SIG_IGN)
        (void)sigaddset(&chosen, SIGTSTP);
    return chosen;
}

int stand_in_begin(bool must_stay, struct err *err)
{
    struct terminal terminal;
    sigset_t before;

    int found = terminal_open(&terminal, err);
    if (found < 0 || (found == 0 && !must_stay))
        return found;
    has_terminal = found > 0;
    (void)sigprocmask(SIG_BLOCK, NULL, &before);
    const sigset_t chosen = stand_in_choose_signals(&before);
    AUTO_FD signals = signalfd(-1, &chosen, SFD_CLOEXEC);
    (void)sigprocmask(SIG_BLOCK, &chosen, NULL);
    original_pid = getpid();
    pid_t command = signals < 0 ? -1 : fork();
    if (command > 0)
        stand_in_run(signals, command, &terminal);
    int failed = command < 0 ? err_set_errno(err, errno, "could not start a process") : terminal_enter(&terminal, err);
    command_pid = command == 0 ? getpid() : 0;
    stand_in_stay_tied();
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    return failed;
}
