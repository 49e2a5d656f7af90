/* program.c - see program.h. */
#include "base/program.h"
#include "base/discreet.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/linux.h"

#define TICK_MS 1000
#define POLL_MS 10 /* where Linux has no pidfd */
#define LOG_TAIL_BYTES 16384
#define STATUS_NOT_STARTED 127
#define STATUS_OF_SIGNALS 128

/* What a program has said so far. */
struct said {
    char line[ERR_TEXT_MAX];
    size_t length;
    char reason[ERR_TEXT_MAX];
    bool named;  /* the reason names an error: later lines only report its consequences */
    bool enough; /* the caller has heard what it needs */
};

bool program_names_error(const char *line, size_t length)
{
    return memmem(line, length, ": error: ", 9) || memmem(line, length, ": fatal: ", 9) ||
           memmem(line, length, "ERROR: [", 8); /* pgBackRest */
}

/* program: whose `line` gets them, or NULL. */
static void program_hear(const struct program *program, struct said *said, const char *bytes, size_t length)
{
    for (const char *at = bytes; at < bytes + length; at++) {
        bool ends = *at == '\n' || *at == '\r';
        if (!ends && said->length < sizeof said->line - 1)
            said->line[said->length++] = *at;
        if (!ends || said->length == 0)
            continue;
        said->line[said->length] = '\0';
        if (!said->named)
            (void)text_copy(said->reason, sizeof said->reason, said->line);
        said->named = said->named || program_names_error(said->line, said->length);
        if (program && program->line && !said->enough)
            said->enough = !program->line(program->ctx, said->line);
        said->length = 0;
    }
}

static void program_become(const struct program *program, int output, int log)
{
    int input = program->tied || program->alone ? open("/dev/null", O_RDONLY | O_CLOEXEC) : -1;

    if (program->tied)
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (program->alone) {
        (void)file_write("/proc/self/oom_score_adj", "0", 1, 0, NULL);
        (void)setsid();
        (void)clearenv();
    }
    (void)signal(SIGPIPE, SIG_DFL);
    if (program->english)
        (void)setenv("LC_ALL", "C", 1);
    for (const char *const *variable = program->env; variable && *variable; variable++)
        (void)putenv((char *)*variable);
    (void)dup2(input, STDIN_FILENO);
    (void)dup2(program->merged ? output : log, STDERR_FILENO);
    if (!program->in_place)
        (void)dup2(output >= 0 ? output : STDERR_FILENO, STDOUT_FILENO);
    if (!program->directory || chdir(program->directory) == 0)
        (void)execvp(program->argv[0], (char *const *)program->argv);
    (void)dprintf(STDERR_FILENO, "error: could not run '%s': %s\n", program->argv[0], strerror(errno));
    _exit(STATUS_NOT_STARTED);
}

static pid_t program_fork(const struct program *program, int output, struct err *err)
{
    AUTO_FD log = program->log ? file_open(program->log, 0600 | FILE_APPEND, err) : -1;

    assert(program->argv && program->argv[0] && (output >= 0 || !program->merged));
    if (program->log && log < 0)
        return log;
    (void)fflush(NULL);
    pid_t pid = fork();
    if (pid == 0)
        program_become(program, output, log);
    return pid < 0 ? err_set_errno(err, errno, "could not start %s", program->argv[0]) : pid;
}

pid_t program_start(const struct program *program, struct err *err)
{
    assert(!program->output && !program->line);
    return program_fork(program, -1, err);
}

/* A server that the program has started may keep the pipe open. So the end of the process counts, not the pipe's. */
static int program_await(const struct program *program, pid_t pid, int output, struct said *said)
{
    AUTO_FD process = pidfd_open(pid, 0);
    struct pollfd watched[] = { { output, POLLIN, 0 }, { process, POLLIN, 0 } };
    int tick_ms = program->tick_ms ? program->tick_ms : TICK_MS;
    int64_t tick_at_us = clock_boot_us() + tick_ms * INT64_C(1000);
    char bytes[4096];
    int status = 0;

    for (bool ended = false, more = true; !ended || more;) {
        ended = ended || waitpid(pid, &status, WNOHANG) != 0;
        (void)poll(watched, ARRAY_LEN(watched), ended ? 0 : process >= 0 ? tick_ms : POLL_MS);
        ssize_t length = watched[0].revents ? read(output, bytes, sizeof bytes) : -1;
        more = length > 0;
        if (more && program->output)
            buf_put(program->output, bytes, (size_t)length);
        if (more && (program->line || program->merged))
            program_hear(program, said, bytes, (size_t)length);
        if (said->enough && !ended)
            (void)kill(pid, SIGKILL);
        if (length == 0)
            watched[0].fd = -1;
        if (program->tick && clock_boot_us() >= tick_at_us) {
            program->tick(program->ctx);
            tick_at_us = clock_boot_us() + tick_ms * INT64_C(1000);
        }
    }
    program_hear(program, said, "\n", 1);
    return said->enough ? 0 : status;
}

/* The last lines of a program that was killed only report its progress. */
static int program_explain(const struct program *program, int status, int64_t log_from, struct said *said,
                           struct err *err)
{
    char tail[LOG_TAIL_BYTES];

    if (program->log && !program->merged && file_read_end(program->log, log_from, tail, sizeof tail) > 0) {
        program_hear(NULL, said, tail, strlen(tail));
        program_hear(NULL, said, "\n", 1);
    }
    const char *name = program->name ? program->name : path_name(program->argv[0]);
    if (WIFSIGNALED(status) && !said->named)
        return err_set(err, ERR_COMMAND, "%s was killed by signal %d", name, WTERMSIG(status));
    if (program->discreet && said->reason[0]) {
        char reason[ERR_TEXT_MAX];
        discreet_output(said->reason, reason, sizeof reason);
        const bool logged = program->log && (!program->merged || file_write(program->log, said->reason,
                                                                            strlen(said->reason), 0600, NULL) == 0);
        return err_set(err, ERR_COMMAND, "%s failed: %s%s%s", name,
                       reason[0] ? reason : label_of("exit status %d", WEXITSTATUS(status)).text,
                       logged ? "; see " : "", logged ? program->log : "");
    }
    return err_set(err, ERR_COMMAND, "%s failed: %s", name, said->reason[0] ? said->reason : "it gave no reason");
}

int program_run(const struct program *program, struct err *err)
{
    int64_t log_from = program->log && file_exists(program->log) ? file_size(program->log) : 0;
    struct said said = { 0 };
    int ends[2] = { -1, -1 };

    bool piped = !(program->output || program->line || program->merged) || pipe2(ends, O_CLOEXEC) == 0;
    pid_t pid = piped ? program_fork(program, ends[1], err) : err_set_errno(err, errno, "could not make a pipe");
    file_close(&ends[1]);
    int status = pid < 0 ? W_EXITCODE(STATUS_NOT_STARTED, 0) : program_await(program, pid, ends[0], &said);
    file_close(&ends[0]);
    if (program->ret_status)
        *program->ret_status = WIFSIGNALED(status) ? STATUS_OF_SIGNALS + WTERMSIG(status) : WEXITSTATUS(status);
    int failed = pid < 0 ? pid : status != 0 ? program_explain(program, status, log_from, &said, err) : 0;
    if (!program->output)
        return failed;
    buf_put_u8(program->output, 0);
    if (program->output->failed)
        return failed ? failed : err_set(err, ERR_TOO_BIG, "%s has written too much", path_name(program->argv[0]));
    program->output->length--;
    return failed;
}
