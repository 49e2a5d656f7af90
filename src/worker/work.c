/* work.c - progress, notes, and the programs that a task runs. See work.h. */
#include "worker/work.h"

#include "base/clock.h"
#include "base/text.h"
#include "pg/connections/child.h"
#include "pg/files/named_paths.h"
#include "pg/files/settings_text.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define TICK_MS 1000
#define LOG_TAIL_BYTES 16384

void work_progress(const char *format, ...)
{
    char text[TEXT_SIZE];
    va_list args;

    va_start(args, format);
    (void)text_vprint(text, sizeof text, format, args);
    va_end(args);
    (void)printf("progress=%.*s\n", (int)strcspn(text, "\n"), text);
    (void)fflush(stdout);
}

void work_note(struct work *work, const char *format, ...)
{
    char text[2 * TEXT_SIZE];
    va_list args;

    va_start(args, format);
    (void)text_vprint(text, sizeof text, format, args);
    va_end(args);
    (void)text_append(work->result.notes, sizeof work->result.notes, text);
    (void)text_append(work->result.notes, sizeof work->result.notes, "\n");
}

void work_refuse(struct work *work, const char *format, ...)
{
    char text[2 * TEXT_SIZE];
    va_list args;

    va_start(args, format);
    (void)text_vprint(text, sizeof text, format, args);
    va_end(args);
    const struct path line = path_of("%.*s\n", (int)strcspn(text, "\n"), text);
    if (work->result.refusals[0] && !work->order.all_compare) /* such a daemon shows only the first one */
        work_note(work, "Also: %s", text);
    if (!strstr(work->result.refusals, line.text))
        (void)text_append(work->result.refusals, sizeof work->result.refusals, line.text);
}

int work_verdict(struct work *work, int failed, struct err *err)
{
    const char *refusals = work->result.refusals;

    if (!refusals[0])
        return failed;
    if (failed)
        work_refuse(work, "%s", err->text);
    return err_set(err, ERR_REFUSED, "%.*s", (int)strcspn(refusals, "\n"), refusals);
}

struct wanted {
    const char *name;
    struct path value;
};

/* raftmgr's own file has what belongs to the server's role, such as an empty restore_command. */
static void work_take_setting(void *ctx, const char *file, const char *name, const char *value)
{
    struct wanted *wanted = ctx;

    if (strcmp(name, wanted->name) == 0 && strcmp(path_name(file), SETTINGS_FILE) != 0)
        wanted->value = path_of("%s", value);
}

struct path work_setting(const struct pg_config *config, const char *name)
{
    struct wanted wanted = { .name = name };

    named_paths_each_setting(config, work_take_setting, &wanted);
    return wanted.value;
}

bool work_setting_is_on(const struct pg_config *config, const char *name)
{
    static const char *const words[] = { "on", "true", "yes", "1", "t", "y", "always" };
    const struct path value = work_setting(config, name);

    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        if (text_is_same(value.text, words[i]))
            return true;
    return false;
}

static void run_in_child(const struct work *work, const struct work_run *run, int output, int log)
{
    int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);

    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)signal(SIGPIPE, SIG_DFL);
    (void)setenv("LC_ALL", "C", 1);
    for (const char *const *variable = run->env; variable && *variable; variable++)
        (void)putenv((char *)*variable);
    if (dup2(nothing, STDIN_FILENO) >= 0 && dup2(output, STDOUT_FILENO) >= 0 && dup2(log, STDERR_FILENO) >= 0 &&
        chdir(run->directory ? run->directory : work->home.text) == 0)
        (void)execvp(run->argv[0], (char *const *)run->argv);
    (void)dprintf(STDERR_FILENO, "error: could not start it: %s\n", strerror(errno));
    _exit(127);
}

/* A server that the program has started may keep the pipe open. So the end of the process counts, not that of the pipe.
 */
static int run_await(const struct work_run *run, pid_t pid, int output)
{
    struct pollfd watched[] = { { output, POLLIN, 0 }, { (int)syscall(SYS_pidfd_open, pid, 0), POLLIN, 0 } };
    int tick_ms = run->tick_ms ? run->tick_ms : TICK_MS;
    int64_t tick_at_us = clock_boot_us() + tick_ms * INT64_C(1000);
    char bytes[4096];
    int status = 0;

    for (bool ended = false, more = true; !ended || more;) {
        ended = ended || waitpid(pid, &status, WNOHANG) != 0;
        (void)poll(watched, ARRAY_LEN(watched), ended ? 0 : watched[1].fd >= 0 ? tick_ms : 10);
        ssize_t length = watched[0].revents ? read(output, bytes, sizeof bytes) : -1;
        more = length > 0;
        if (more && run->output)
            buf_put(run->output, bytes, (size_t)length);
        if (length == 0)
            watched[0].fd = -1;
        if (run->tick && clock_boot_us() >= tick_at_us) {
            run->tick(run->ctx);
            tick_at_us = clock_boot_us() + tick_ms * INT64_C(1000);
        }
    }
    if (watched[1].fd >= 0)
        (void)close(watched[1].fd);
    return status;
}

static int run_explain(const struct work_run *run, int status, int log, off_t begin, struct err *err)
{
    char text[LOG_TAIL_BYTES];
    off_t end = lseek(log, 0, SEEK_END);
    ssize_t length = pread(log, text, sizeof text - 1, end - begin < LOG_TAIL_BYTES ? begin : end - LOG_TAIL_BYTES + 1);
    const char *reason = WIFSIGNALED(status) ? strsignal(WTERMSIG(status)) : "it gave no reason";

    text[length > 0 ? length : 0] = '\0';
    for (char *rest = text, *line; (line = strsep(&rest, "\n"));) {
        reason = line[0] ? line : reason;
        if (child_names_error(line, strlen(line)))
            break;
    }
    return err_set(err, ERR_COMMAND, "%s failed: %s", run->name ? run->name : path_name(run->argv[0]), reason);
}

int work_run(const struct work *work, const struct work_run *run, struct err *err)
{
    const struct path path = path_of("%s/log", work->home.text);
    int ends[2] = { -1, -1 };
    int log = open(path.text, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0600);

    if (log < 0)
        return err_set_errno(err, errno, "could not open file '%s'", path.text);
    (void)dprintf(log, "-- %s: %s\n", work_name(work->order.task), run->argv[0]);
    off_t begin = lseek(log, 0, SEEK_END);
    pid_t pid = run->output && pipe2(ends, O_CLOEXEC) < 0 ? -1 : fork();
    if (pid == 0)
        run_in_child(work, run, run->output ? ends[1] : log, log);
    int failed = pid < 0 ? err_set_errno(err, errno, "could not start %s", run->argv[0]) : 0;
    if (ends[1] >= 0)
        (void)close(ends[1]);
    int status = failed ? 0 : run_await(run, pid, ends[0]);
    if (status != 0)
        failed = run_explain(run, status, log, begin, err);
    if (ends[0] >= 0)
        (void)close(ends[0]);
    (void)close(log);
    if (!run->output)
        return failed;
    buf_put_u8(run->output, 0);
    if (run->output->failed)
        return failed ? failed : err_set(err, ERR_TOO_BIG, "%s has written too much", path_name(run->argv[0]));
    run->output->length--;
    return failed;
}
