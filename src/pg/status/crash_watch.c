/*
 * crash_watch.c - see crash_watch.h.
 *
 * The fence module leaves the reason in a file, and the kernel knows the signal that has ended the postmaster itself.
 * Both are read at once, so that the failover's event can name the reason. Without the module, the server's log is
 * searched in the background. Clients can write into that log, so only the number of a signal is taken from it.
 */
#include "pg/status/crash_watch.h"

#include <stdlib.h>
#include <sys/wait.h>

#include "base/background.h"
#include "base/clock.h"
#include "base/our_file.h"
#include "base/proc.h"
#include "base/text.h"
#include "pg/connections/postmaster.h"
#include "pg/status/client_errors.h"
#include "pg/status/server_log.h"

#define FIELD_EXIT_CODE 52 /* of /proc/PID/stat */
#define STAT_BYTES 2048
#define US_PER_S 1000000

struct crash_search {
    struct log_source source;
    int signal;
};

/* Returns the status as of waitpid(), which a process shows from the beginning of its exit. 0 if it is gone. */
static int crash_watch_read_status(pid_t pid)
{
    char text[STAT_BYTES];
    const char *at = proc_read(pid, "stat", text, sizeof text) > 0 ? strrchr(text, ')') : NULL;

    for (int field = 2; at && field < FIELD_EXIT_CODE; field++)
        at = strchr(at + 1, ' ');
    return at ? (int)strtol(at, NULL, 10) : 0;
}

static bool crash_watch_read_module(const struct probe *probe, char ret_reason[CLIENT_ERROR_TEXT_SIZE])
{
    const struct path path = our_file_path(OUR_FILE_FENCE_CRASH, probe->config->runtime_directory);
    char line[2 * TEXT_SIZE];
    char *at;

    if (file_read_start(AT_FDCWD, path.text, line, sizeof line) <= 0 || strtol(line, &at, 10) != probe->postmaster.pid)
        return false;
    const int os_error = (int)strtol(at, &at, 10);
    client_errors_describe(at + (*at == '\t'), os_error, "", ret_reason);
    return true;
}

/* Each exit of the postmaster removes this file, unless a signal ends it. */
static bool crash_watch_finds_lock_file(const struct probe *probe)
{
    struct postmaster_file file;

    return postmaster_read(probe->config->data_directory, &file) && file.pid == probe->postmaster.pid;
}

static void crash_watch_name_signal(struct crash *crash, const char *who, int signal)
{
    (void)text_print(crash->reason, sizeof crash->reason, "%s was terminated by signal %d: %s", who, signal,
                     strsignal(signal));
}

static void crash_watch_read_log(void *job)
{
    struct crash_search *search = job;

    search->signal = server_log_find_signal(&search->source.probe);
}

void crash_watch_note_end(struct probe *probe)
{
    struct crash *crash = &probe->status.crash;
    char reason[CLIENT_ERROR_TEXT_SIZE];

    /* A start that fails is reported by its action. */
    if (probe->ending_until_us != 0 || !(probe->postmaster.ready || probe->postmaster.role_known))
        return;
    const int status = crash_watch_read_status(probe->postmaster.pid);
    const bool is_explained = crash_watch_read_module(probe, reason);
    if (!is_explained && status == 0 && !crash_watch_finds_lock_file(probe))
        return;
    background_drop(probe->crash_search);
    probe->crash_search = NULL;
    crash->no++;
    crash->at_s = clock_wall_us() / US_PER_S;
    if (is_explained) {
        (void)text_print(crash->reason, sizeof crash->reason, "%s", reason);
    } else if (WIFSIGNALED(status)) {
        crash_watch_name_signal(crash, "the postmaster", WTERMSIG(status));
    } else if (status == 0) {
        (void)text_copy(crash->reason, sizeof crash->reason, "the postmaster was terminated by a signal");
    } else {
        (void)text_copy(crash->reason, sizeof crash->reason, "a process has failed, and the server's log says why");
        probe->crash_search = background_new(sizeof *probe->crash_search, NULL);
        server_log_copy_source(probe, &probe->crash_search->source);
        background_start(probe->crash_search, crash_watch_read_log);
    }
}

void crash_watch_take_log(struct probe *probe)
{
    if (!probe->crash_search || !background_await(probe->crash_search, 0))
        return;
    if (probe->crash_search->signal != 0)
        crash_watch_name_signal(&probe->status.crash, "a process", probe->crash_search->signal);
    background_drop(probe->crash_search);
    probe->crash_search = NULL;
}
