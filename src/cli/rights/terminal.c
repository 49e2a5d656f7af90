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
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/file.h"

#define INPUT_BYTES 2048 /* half of the kernel's queue, which drops what does not fit */
#define OUTPUT_BYTES 4096
#define LAST_READS_MAX 64 /* more than the kernel buffers; a process that was left behind may write for ever */
#define ASK_EVERY_MS 20

/* -- the settings of the terminal --------------------------------------------------------------------------------- */

static bool terminal_settings_are_same(const struct termios *left, const struct termios *right)
{
    return left->c_iflag == right->c_iflag && left->c_lflag == right->c_lflag &&
           memcmp(left->c_cc, right->c_cc, sizeof left->c_cc) == 0;
}

void terminal_restore_settings(struct terminal *terminal)
{
    if (terminal->is_changed)
        (void)tcsetattr(terminal->input, TCSANOW, &terminal->original);
    terminal->is_changed = false;
    terminal->wanted = terminal->original;
}

void terminal_copy_settings(struct terminal *terminal)
{
    struct termios now;

    if (terminal->slave < 0 || tcgetattr(terminal->slave, &now) < 0)
        return;
    now.c_lflag = (now.c_lflag & ~(tcflag_t)EXTPROC) | (terminal->original.c_lflag & EXTPROC);
    if (terminal_settings_are_same(&now, &terminal->wanted))
        return;
    terminal->wanted.c_iflag = now.c_iflag;
    terminal->wanted.c_lflag = now.c_lflag;
    memcpy(terminal->wanted.c_cc, now.c_cc, sizeof now.c_cc);
    terminal->is_changed = !terminal_settings_are_same(&terminal->wanted, &terminal->original);
    (void)tcsetattr(terminal->input, TCSANOW, &terminal->wanted);
}

void terminal_copy_size(const struct terminal *terminal)
{
    struct winsize size;

    if (terminal->slave >= 0 && ioctl(terminal->output.to, TIOCGWINSZ, &size) == 0)
        (void)ioctl(terminal->output.from, TIOCSWINSZ, &size);
}

/* -- output and input --------------------------------------------------------------------------------------------- */

static bool terminal_can_read(int fd)
{
    return poll(&(struct pollfd){ fd, POLLIN, 0 }, 1, 0) > 0;
}

/* Returns false if there was nothing to read. Output for a terminal that has hung up is dropped. */
static bool terminal_pass_output(struct terminal *terminal, struct terminal_channel *channel)
{
    uint8_t bytes[OUTPUT_BYTES];
    AUTO(buf) shown = { .max = OUTPUT_BYTES + TERMINAL_SEQUENCE_SIZE };
    /* TIOCPKT, which also reports each change of the settings, ahead of all output that waits. */
    size_t header = channel == &terminal->output && terminal->slave >= 0;

    ssize_t length = channel->from < 0 ? 0 : read(channel->from, bytes, sizeof bytes);
    if (length <= 0)
        return false;
    terminal_copy_settings(terminal);
    if (header && bytes[0] & TIOCPKT_FLUSHREAD) /* a prompt for a password discards what was typed ahead */
        (void)tcflush(terminal->input, TCIFLUSH);
    terminal_filter_put(&channel->filter, bytes + header, (size_t)length - header, &shown);
    for (size_t at = 0; at < shown.length;) {
        ssize_t written = write(channel->to, shown.bytes + at, shown.length - at);
        if (written >= 0)
            at += (size_t)written;
        else if (errno != EAGAIN || poll(&(struct pollfd){ channel->to, POLLOUT, 0 }, 1, -1) < 0)
            break;
    }
    return true;
}

/*
 * Whether the command waits for input. A line editor changes the settings and then polls. Other programs block in a
 * read, and meanwhile Linux refuses a second reader, even one that asks for no bytes.
 */
static bool terminal_input_is_wanted(const struct terminal *terminal)
{
    char none;

    if (terminal->slave < 0 || terminal_can_read(terminal->slave))
        return false;
    return (terminal->is_changed && !(terminal->wanted.c_lflag & ICANON)) ||
           (read(terminal->slave, &none, 0) < 0 && errno == EAGAIN);
}

static void terminal_pass_input(struct terminal *terminal)
{
    uint8_t bytes[INPUT_BYTES];

    /* The command may have asked to discard this input just before it began to wait. */
    (void)terminal_pass_output(terminal, &terminal->output);
    if (!terminal_can_read(terminal->input))
        return;
    ssize_t length = read(terminal->input, bytes, sizeof bytes);
    if (length > 0)
        (void)!write(terminal->output.from, bytes, (size_t)length);
    else if (length == 0 || errno != EAGAIN)
        (void)!write(terminal->output.from, &terminal->wanted.c_cc[VEOF], 1);
    explicit_bzero(bytes, sizeof bytes);
}

bool terminal_relay(struct terminal *terminal, int other)
{
    struct pollfd watched[] = { { other, POLLIN, 0 },
                                { terminal->output.from, POLLIN, 0 },
                                { terminal->errors.from, POLLIN, 0 },
                                { terminal->is_held ? -1 : terminal->input, POLLIN, 0 } };

    (void)poll(watched, ARRAY_LEN(watched), terminal->is_held ? ASK_EVERY_MS : -1);
    if (watched[1].revents)
        (void)terminal_pass_output(terminal, &terminal->output);
    if (watched[2].revents)
        (void)terminal_pass_output(terminal, &terminal->errors);
    terminal->is_held = watched[3].revents != 0;
    if (terminal->is_held && !watched[0].revents && terminal_input_is_wanted(terminal))
        terminal_pass_input(terminal);
    return watched[0].revents != 0;
}

void terminal_end(struct terminal *terminal)
{
    for (int i = 0; i < LAST_READS_MAX && terminal_pass_output(terminal, &terminal->output); i++)
        continue;
    for (int i = 0; i < LAST_READS_MAX && terminal_pass_output(terminal, &terminal->errors); i++)
        continue;
    terminal_restore_settings(terminal);
}

/* -- the beginning ------------------------------------------------------------------------------------------------ */

/* Returns the command's end. */
static int terminal_open_pipe(struct terminal_channel *channel)
{
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) < 0 || fcntl(ends[0], F_SETFL, O_NONBLOCK) < 0)
        return -1;
    channel->from = ends[0];
    return ends[1];
}

/* Returns the command's descriptor. If the host has no pseudo-terminal left, the command can still print, by a pipe. */
static int terminal_open_pseudo(struct terminal *terminal)
{
    char name[64];
    struct termios settings = terminal->original;

    int master = posix_openpt(O_RDWR | O_NOCTTY | O_NONBLOCK | O_CLOEXEC);
    if (master < 0 || grantpt(master) < 0 || unlockpt(master) < 0 || ptsname_r(master, name, sizeof name) != 0) {
        file_close(&master);
        return terminal_open_pipe(&terminal->output);
    }
    settings.c_oflag &= ~(tcflag_t)OPOST;
    settings.c_lflag |= EXTPROC;
    terminal->output.from = master;
    terminal->slave = open(name, O_RDWR | O_NOCTTY | O_NONBLOCK | O_CLOEXEC);
    if (terminal->slave < 0 || tcsetattr(terminal->slave, TCSANOW, &settings) < 0 ||
        ioctl(master, TIOCPKT, &(int){ 1 }) < 0)
        return -1;
    terminal_copy_size(terminal);
    return open(name, O_RDWR | O_NOCTTY | O_CLOEXEC);
}

/* Unlike fstat(), this looks behind /dev/tty. */
static bool terminal_are_different(int one, int other)
{
    unsigned devices[2];

    return ioctl(one, TIOCGDEV, &devices[0]) == 0 && ioctl(other, TIOCGDEV, &devices[1]) == 0 &&
           devices[0] != devices[1];
}

int terminal_open(struct terminal *ret, struct err *err)
{
    const int controlling = open("/dev/tty", O_RDWR | O_NOCTTY | O_CLOEXEC);

    *ret = (struct terminal){ .controlling = controlling,
                              .output = { .from = -1 },
                              .errors = { .from = -1, .to = STDERR_FILENO },
                              .slave = -1,
                              .own = -1,
                              .own_errors = -1,
                              .replaces = { isatty(STDIN_FILENO), isatty(STDOUT_FILENO), isatty(STDERR_FILENO) } };
    const int output = ret->replaces[STDOUT_FILENO]   ? STDOUT_FILENO
                       : ret->replaces[STDERR_FILENO] ? STDERR_FILENO
                                                      : controlling;
    ret->input = ret->replaces[STDIN_FILENO] ? STDIN_FILENO : controlling >= 0 ? controlling : output;
    if (ret->input < 0)
        return 0;
    ret->output.to = output >= 0 ? output : ret->input;
    (void)tcgetattr(ret->input, &ret->original);
    ret->wanted = ret->original;
    ret->own = terminal_open_pseudo(ret);
    const bool errors_apart = ret->replaces[STDERR_FILENO] && terminal_are_different(ret->output.to, STDERR_FILENO);
    if (ret->own < 0 || (errors_apart && (ret->own_errors = terminal_open_pipe(&ret->errors)) < 0))
        return err_set_errno(err, errno, "could not make a pseudo-terminal");
    return 1;
}

int terminal_enter(struct terminal *terminal, struct err *err)
{
    int *const opened[] = { &terminal->controlling, &terminal->output.from, &terminal->errors.from,
                            &terminal->slave,       &terminal->own,         &terminal->own_errors };

    if (terminal->own < 0)
        return 0;
    bool entered = setsid() >= 0 && (terminal->slave < 0 || ioctl(terminal->own, TIOCSCTTY, 0) == 0);
    for (int fd = 0; fd < TERMINAL_STREAMS; fd++) {
        int own = fd == STDERR_FILENO && terminal->own_errors >= 0 ? terminal->own_errors : terminal->own;
        entered = entered && (!terminal->replaces[fd] || dup2(own, fd) >= 0);
    }
    int failed = entered ? 0 : err_set_errno(err, errno, "could not use a pseudo-terminal");
    for (size_t i = 0; i < ARRAY_LEN(opened); i++)
        file_close(opened[i]);
    return failed;
}
