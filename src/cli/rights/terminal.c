/*
 * terminal.c - see terminal.h.
 *
 * The real terminal keeps echoing and editing lines, because the pseudo-terminal has that turned off (EXTPROC). Input
 * is passed on only while the command asks for it. Otherwise rmctl would swallow the keys that are meant for a pager
 * behind it, or the next command of a pasted block.
 */
#include "cli/rights/terminal.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include "base/file.h"
#include "cli/rights/terminal_filter.h"

#define INPUT_BYTES 2048 /* half of the kernel's queue, which drops what does not fit */
#define OUTPUT_BYTES 4096
#define LAST_READS_MAX 64 /* more than the kernel buffers; a process that was left behind may write for ever */
#define ASK_EVERY_MS 20
#define STANDARD_STREAMS 3

struct relay {
    int input, output; /* the real terminal */
    int master, slave; /* without a pseudo-terminal, these are the ends of a pipe */
    bool is_pipe;
    int signals;
    pid_t command;
    struct termios original; /* of the real terminal */
    struct termios wanted;   /* by the command */
    bool is_changed;         /* the real terminal has the command's settings */
    struct terminal_filter filter;
};

static pid_t relay_pid, command_pid; /* 0: the command has the original process to itself */

bool terminal_is_replaced(void)
{
    return command_pid != 0;
}

void terminal_stay_tied(void)
{
    if (getpid() == command_pid && (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != relay_pid))
        (void)raise(SIGKILL);
}

/* -- the settings of the terminal --------------------------------------------------------------------------------- */

static bool relay_settings_are_same(const struct termios *left, const struct termios *right)
{
    return left->c_iflag == right->c_iflag && left->c_lflag == right->c_lflag &&
           memcmp(left->c_cc, right->c_cc, sizeof left->c_cc) == 0;
}

static void relay_restore_settings(struct relay *relay)
{
    if (relay->is_changed)
        (void)tcsetattr(relay->input, TCSANOW, &relay->original);
    relay->is_changed = false;
    relay->wanted = relay->original;
}

/* Gives the real terminal the input settings that the command has made, such as no echo for a password. */
static void relay_copy_settings(struct relay *relay)
{
    struct termios now;

    if (tcgetattr(relay->slave, &now) < 0)
        return;
    now.c_lflag = (now.c_lflag & ~(tcflag_t)EXTPROC) | (relay->original.c_lflag & EXTPROC);
    if (relay_settings_are_same(&now, &relay->wanted))
        return;
    relay->wanted.c_iflag = now.c_iflag;
    relay->wanted.c_lflag = now.c_lflag;
    memcpy(relay->wanted.c_cc, now.c_cc, sizeof now.c_cc);
    relay->is_changed = !relay_settings_are_same(&relay->wanted, &relay->original);
    (void)tcsetattr(relay->input, TCSANOW, &relay->wanted);
}

static void relay_copy_size(const struct relay *relay)
{
    struct winsize size;

    if (ioctl(relay->output, TIOCGWINSZ, &size) == 0)
        (void)ioctl(relay->master, TIOCSWINSZ, &size);
}

/* -- output and input --------------------------------------------------------------------------------------------- */

/* Returns false if there was nothing to read. Output for a terminal that has hung up is dropped. */
static bool relay_pass_output(struct relay *relay)
{
    uint8_t bytes[OUTPUT_BYTES];
    AUTO(buf) shown = { .max = OUTPUT_BYTES + TERMINAL_SEQUENCE_SIZE };
    size_t header = relay->is_pipe ? 0 : 1; /* TIOCPKT, which also reports each change of the settings */

    ssize_t length = read(relay->master, bytes, sizeof bytes);
    if (length <= 0)
        return false;
    relay_copy_settings(relay);
    terminal_filter_put(&relay->filter, bytes + header, (size_t)length - header, &shown);
    for (size_t at = 0; at < shown.length;) {
        ssize_t written = write(relay->output, shown.bytes + at, shown.length - at);
        if (written >= 0)
            at += (size_t)written;
        else if (errno != EAGAIN || poll(&(struct pollfd){ relay->output, POLLOUT, 0 }, 1, -1) < 0)
            break;
    }
    return true;
}

/*
 * Whether the command waits for input. A line editor changes the settings and then polls. Other programs block in a
 * read, and meanwhile Linux refuses a second reader, even one that asks for no bytes.
 */
static bool relay_input_is_wanted(const struct relay *relay)
{
    char none;

    if (relay->is_pipe || poll(&(struct pollfd){ relay->slave, POLLIN, 0 }, 1, 0) != 0)
        return false;
    return (relay->is_changed && !(relay->wanted.c_lflag & ICANON)) ||
           (read(relay->slave, &none, 0) < 0 && errno == EAGAIN);
}

static void relay_pass_input(const struct relay *relay)
{
    uint8_t bytes[INPUT_BYTES];

    ssize_t length = read(relay->input, bytes, sizeof bytes);
    if (length > 0)
        (void)!write(relay->master, bytes, (size_t)length);
    else if (length == 0 || errno != EAGAIN)
        (void)!write(relay->master, &relay->wanted.c_cc[VEOF], 1);
    explicit_bzero(bytes, sizeof bytes);
}

/* -- signals ------------------------------------------------------------------------------------------------------ */

/* Lets a blocked signal have its usual effect on this process. */
static void relay_suffer(int number)
{
    sigset_t one;

    (void)sigemptyset(&one);
    (void)sigaddset(&one, number);
    (void)raise(number);
    (void)sigprocmask(SIG_UNBLOCK, &one, NULL);
    (void)sigprocmask(SIG_BLOCK, &one, NULL);
}

static void relay_pass_signal(struct relay *relay)
{
    struct signalfd_siginfo info;

    if (read(relay->signals, &info, sizeof info) != sizeof info || info.ssi_signo == SIGCHLD)
        return;
    if (info.ssi_signo == SIGWINCH) {
        relay_copy_size(relay);
    } else if (info.ssi_signo == SIGTSTP) {
        (void)kill(-relay->command, SIGSTOP);
        relay_restore_settings(relay);
        relay_suffer(SIGTSTP);
        relay_copy_settings(relay);
        (void)kill(-relay->command, SIGCONT);
    } else if (info.ssi_code != SI_KERNEL || kill(-relay->command, (int)info.ssi_signo) < 0) {
        /* Only a signal of the terminal, such as Ctrl-C, is meant for the programs of the command too. */
        (void)kill(relay->command, (int)info.ssi_signo);
    }
}

/* -- the two processes -------------------------------------------------------------------------------------------- */

static _Noreturn void relay_end(struct relay *relay, int status)
{
    for (int i = 0; i < LAST_READS_MAX && relay_pass_output(relay); i++)
        continue;
    relay_restore_settings(relay);
    if (WIFSIGNALED(status)) {
        (void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
        (void)signal(WTERMSIG(status), SIG_DFL);
        relay_suffer(WTERMSIG(status));
    }
    _exit(WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_FAILURE);
}

static _Noreturn void relay_run(struct relay *relay)
{
    bool is_held = false; /* input waits, and the command has not asked for it */
    int status = 0;

    while (waitpid(relay->command, &status, WNOHANG) == 0) {
        struct pollfd watched[] = { { relay->master, POLLIN, 0 },
                                    { relay->signals, POLLIN, 0 },
                                    { is_held ? -1 : relay->input, POLLIN, 0 } };
        (void)poll(watched, ARRAY_LEN(watched), is_held ? ASK_EVERY_MS : -1);
        if (watched[0].revents)
            (void)relay_pass_output(relay);
        if (watched[1].revents)
            relay_pass_signal(relay);
        is_held = watched[2].revents != 0;
        if (is_held && !watched[1].revents && relay_input_is_wanted(relay))
            relay_pass_input(relay);
    }
    relay_end(relay, status);
}

/* Returns the command's descriptor. If the host has no pseudo-terminal left, the command can still print, by a pipe. */
static int relay_open(struct relay *relay)
{
    char name[64];
    int ends[2];
    struct termios settings = relay->original;

    relay->master = posix_openpt(O_RDWR | O_NOCTTY | O_NONBLOCK | O_CLOEXEC);
    if (relay->master < 0 || grantpt(relay->master) < 0 || unlockpt(relay->master) < 0 ||
        ptsname_r(relay->master, name, sizeof name) != 0) {
        file_close(&relay->master);
        if (pipe2(ends, O_CLOEXEC) < 0 || fcntl(ends[0], F_SETFL, O_NONBLOCK) < 0)
            return -1;
        relay->is_pipe = true;
        relay->master = ends[0];
        relay->slave = ends[1];
        return fcntl(relay->slave, F_DUPFD_CLOEXEC, STANDARD_STREAMS);
    }
    settings.c_oflag &= ~(tcflag_t)OPOST;
    settings.c_lflag |= EXTPROC;
    relay->slave = open(name, O_RDWR | O_NOCTTY | O_NONBLOCK | O_CLOEXEC);
    if (relay->slave < 0 || tcsetattr(relay->slave, TCSANOW, &settings) < 0 ||
        ioctl(relay->master, TIOCPKT, &(int){ 1 }) < 0)
        return -1;
    relay_copy_size(relay);
    return open(name, O_RDWR | O_NOCTTY | O_CLOEXEC);
}

static int relay_enter(const struct relay *relay, int own, const bool *is_terminal, struct err *err)
{
    bool entered = setsid() >= 0 && (relay->is_pipe || ioctl(own, TIOCSCTTY, 0) == 0);

    for (int fd = 0; fd < STANDARD_STREAMS; fd++)
        entered = entered && (!is_terminal[fd] || dup2(own, fd) >= 0);
    int failed = entered ? 0 : err_set_errno(err, errno, "could not use a pseudo-terminal");
    file_close(&relay->master);
    file_close(&relay->slave);
    file_close(&relay->signals);
    command_pid = getpid();
    terminal_stay_tied();
    return failed;
}

int terminal_replace(struct err *err)
{
    static const int passed[] = { SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGTSTP, SIGWINCH, SIGCHLD };
    const bool is_terminal[STANDARD_STREAMS] = { isatty(STDIN_FILENO), isatty(STDOUT_FILENO), isatty(STDERR_FILENO) };
    AUTO_FD controlling = open("/dev/tty", O_RDWR | O_NOCTTY | O_CLOEXEC);
    struct relay relay = { .output = is_terminal[STDOUT_FILENO]   ? STDOUT_FILENO
                                     : is_terminal[STDERR_FILENO] ? STDERR_FILENO
                                                                  : controlling };
    sigset_t blocked;
    sigset_t before;

    relay.input = is_terminal[STDIN_FILENO] ? STDIN_FILENO : controlling >= 0 ? controlling : relay.output;
    if (relay.input < 0)
        return 0;
    relay.output = relay.output >= 0 ? relay.output : relay.input;
    (void)tcgetattr(relay.input, &relay.original);
    relay.wanted = relay.original;
    (void)sigemptyset(&blocked);
    for (size_t i = 0; i < ARRAY_LEN(passed); i++)
        (void)sigaddset(&blocked, passed[i]);
    AUTO_FD own = relay_open(&relay);
    relay.signals = own < 0 ? -1 : signalfd(-1, &blocked, SFD_CLOEXEC);
    if (relay.signals < 0)
        return err_set_errno(err, errno, "could not make a pseudo-terminal");
    (void)sigprocmask(SIG_BLOCK, &blocked, &before);
    relay_pid = getpid();
    relay.command = fork();
    if (relay.command > 0)
        relay_run(&relay);
    int failed = relay.command < 0 ? err_set_errno(err, errno, "could not start a process")
                                   : relay_enter(&relay, own, is_terminal, err);
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    return failed;
}
