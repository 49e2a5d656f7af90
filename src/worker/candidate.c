/* candidate.c - starts and stops the candidate. See candidate.h. */
#include "worker/candidate.h"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/discreet.h"
#include "base/file.h"
#include "pg/connections/environment.h"
#include "pg/connections/postmaster.h"
#include "pg/connections/server_signal.h"
#include "pg/files/control.h"
#include "pg/files/settings_file.h"
#include "pg/files/signal_files.h"
#include "pg/files/wal.h"
#include "worker/layout.h"

#define POLL_US 5000
#define TELL_EVERY_US INT64_C(1000000)
#define STALL_US (300 * INT64_C(1000000)) /* for one segment */
#define UNOPENED_LOOKS 2
#define STOP_US (600 * INT64_C(1000000))
#define QUIT_US (5 * INT64_C(1000000))
#define KILL_US (60 * INT64_C(1000000))
#define LOG_TAIL_BYTES 16384

struct path candidate_log(const struct places *places)
{
    return path_of("%s/log", places->config.text);
}

/* True when no process is left. */
static bool candidate_signal(const char *directory, int signal, int64_t limit_us)
{
    int64_t until_us = clock_boot_us() + limit_us;

    for (int now = signal; server_signal(directory, now, NULL) != 0; now = signal == SIGKILL ? signal : 0) {
        if (clock_boot_us() > until_us)
            return false;
        (void)usleep(POLL_US);
    }
    return true;
}

int candidate_end_servers(const char *directory, struct err *err)
{
    if (!file_exists(directory) || candidate_signal(directory, SIGQUIT, QUIT_US) ||
        candidate_signal(directory, SIGKILL, KILL_US))
        return 0;
    return err_set(err, ERR_TIMEOUT, "the PostgreSQL processes in '%s' do not end", directory);
}

int candidate_stop(struct work *work, const struct places *places, struct err *err)
{
    (void)work;
    /* Without a postmaster there is nobody to stop the others in good order. */
    if (server_postmaster(places->data.text) == 0)
        return candidate_end_servers(places->data.text, err);
    if (candidate_signal(places->data.text, SIGINT, STOP_US))
        return 0;
    return err_set(err, ERR_TIMEOUT, "the candidate in '%s' does not stop", places->data.text);
}

int candidate_explain(const struct places *places, const char *what, struct err *err)
{
    const struct path kept = path_of("%s.log", places->config.text);
    char log[LOG_TAIL_BYTES] = "";
    const char *reason = "its log is empty";

    /* Keeps the end of the log, because a failed candidate is removed with its directory. */
    (void)file_read_end(candidate_log(places).text, 0, log, sizeof log);
    (void)file_write(kept.text, log, strlen(log), 0600, NULL);
    for (char *rest = log, *line; (line = strsep(&rest, "\n"));) {
        const char *fatal = strstr(line, "FATAL:  ");
        fatal = fatal ? fatal : strstr(line, "PANIC:  ");
        if (line[0]) /* the output of its restore_command is there too */
            reason = strstr(line, "LOG:  ") || strstr(line, "postgres: ") == line ? line : "its log names no reason";
        if (fatal && !strstr(fatal, "the database system is")) {
            reason = fatal + strlen("FATAL:  ");
            break;
        }
    }
    char shown[ERR_TEXT_MAX];
    discreet_log_line(reason, shown, sizeof shown);
    return err_set(err, ERR_COMMAND, "the candidate %s: %s (see '%s')", what, shown, kept.text);
}

/* opened: the settings of a server that ends its recovery. NULL: it is a standby. */
static int candidate_launch(struct work *work, const struct places *places, const struct parameters *required,
                            const char *const *opened, pid_t *ret_pid, struct err *err)
{
    const struct path sockets = candidate_socket_directory(work);
    const struct path first[] = { path_of("%s/postgres", places->bindir.text), text_of("-D"), places->data };
    struct words arguments = { 0 };
    AUTO(environment) environment = { 0 };

    int failed = candidate_end_servers(places->data.text, err);
    for (size_t i = 0; i < ARRAY_LEN(first) && !failed; i++)
        failed = words_add(&arguments, first[i].text, err);
    if (!failed)
        failed = candidate_write_config(work, places, required, &arguments, err);
    for (const char *const *at = opened; at && *at && !failed; at++)
        failed = words_add(&arguments, *at, err);
    if (!failed)
        failed = file_make_directory(sockets.text, 0700, err);
    if (!failed && opened)
        failed = signal_files_remove_standby(places->data.text, err);
    else if (!failed && !signal_files_has_standby(places->data.text))
        failed = signal_files_make_standby(places->data.text, err);
    if (failed)
        return failed;
    /* Another process may have the number in them by now. */
    (void)file_drop(path_of("%s/postmaster.pid", places->data.text).text, NULL);
    (void)file_drop(path_of("%s/.s.PGSQL." CANDIDATE_PORT ".lock", sockets.text).text, NULL);
    const struct pg_config source = places_config_source(work, layout_storage());
    environment_of_server(&environment, settings_file_environment_path(&source).text, places->data.text);
    const struct path log = candidate_log(places);
    const struct program server = { .argv = arguments.items,
                                    .env = (const char *const *)environment.pairs,
                                    .directory = places->data.text,
                                    .log = log.text,
                                    .alone = true };
    failed = file_write(log.text, "", 0, 0600, err);
    *ret_pid = failed ? failed : program_start(&server, err);
    return *ret_pid < 0 ? err_wrap(err, "could not start the candidate") : 0;
}

static struct path candidate_lines(const struct places *places)
{
    return path_of("%s/lines.conf", places->config.text);
}

/* It is consistent, and waits for WAL without a source. See pg/status/unopened.h. */
static bool candidate_has_read_all(const struct places *places, pid_t pid, const char *log)
{
    return !file_exists(candidate_lines(places).text) && strstr(log, "consistent recovery state reached") &&
           postmaster_startup_sleeps(pid);
}

/* A standby waits for missing WAL for ever. Before it replays, it may sync its files for a long time. */
static int candidate_await(const struct places *places, pid_t pid, bool child, struct err *err)
{
    int64_t moved_at_us = clock_boot_us();
    int64_t tell_at_us = moved_at_us + TELL_EVERY_US;
    char segment[WAL_NAME_SIZE] = "";
    char before[WAL_NAME_SIZE] = "";
    char log[LOG_TAIL_BYTES] = "";
    struct postmaster_file file;
    unsigned idle_looks = 0;

    while (!postmaster_read(places->data.text, &file) || file.pid != pid || file.status != POSTMASTER_READY) {
        if (child ? waitpid(pid, NULL, WNOHANG) != 0 : server_postmaster(places->data.text) != pid)
            return candidate_explain(places, "has ended", err);
        (void)usleep(POLL_US);
        int64_t now_us = clock_boot_us();
        if (now_us < tell_at_us)
            continue;
        tell_at_us = now_us + TELL_EVERY_US;
        (void)postmaster_read_segment(postmaster_find_startup(pid), segment, sizeof segment);
        /* Before the replay begins, the title of the process ends with another word. */
        if (segment[0] && !segment[strspn(segment, "0123456789ABCDEF")])
            work_progress("replaying WAL segment %s", segment);
        else
            work_progress("starting a server on the new data");
        (void)file_read_end(candidate_log(places).text, 0, log, sizeof log);
        idle_looks = candidate_has_read_all(places, pid, log) ? idle_looks + 1 : 0;
        if (idle_looks == UNOPENED_LOOKS)
            return 0;
        if (strcmp(segment, before) != 0 || (!segment[0] && !strstr(log, "entering standby mode")))
            moved_at_us = now_us;
        (void)text_copy(before, sizeof before, segment);
        if (now_us - moved_at_us > STALL_US)
            return candidate_explain(places, "lacks WAL to become consistent", err);
    }
    return 0;
}

/* WAL may ask for higher limits than the backup's pg_control has. The server notes them there before it ends. */
int candidate_resume(struct work *work, const struct places *places, struct err *err)
{
    struct parameters given = { { 0 } };
    struct control control;
    pid_t pid = server_postmaster(places->data.text);

    if (pid != 0 && candidate_await(places, pid, false, err) == 0)
        return 0;
    int failed = control_read_whole(places->data.text, &control, err);
    for (bool again = !failed; again;) {
        given = control.required;
        failed = candidate_launch(work, places, &given, NULL, &pid, err);
        if (!failed)
            failed = candidate_await(places, pid, true, err);
        again = failed && control_read_whole(places->data.text, &control, NULL) == 0 &&
                parameters_find_low(&given, &control.required);
    }
    if (failed)
        (void)candidate_end_servers(places->data.text, NULL);
    return failed;
}

int candidate_start(struct work *work, const struct places *places, const char *lines, struct err *err)
{
    const struct path path = candidate_lines(places);

    int failed = file_make_directory(places->config.text, 0700, err);
    if (!failed && lines)
        failed = file_replace(path.text, lines, strlen(lines), 0600, err);
    else if (!failed && file_exists(path.text))
        failed = file_remove(path.text, err);
    return failed ? failed : candidate_resume(work, places, err);
}

int candidate_open(struct work *work, const struct places *places, const char *const *settings, struct err *err)
{
    struct control control;
    pid_t pid = 0;

    int failed = control_read_whole(places->data.text, &control, err);
    if (!failed)
        failed = candidate_launch(work, places, &control.required, settings, &pid, err);
    if (failed)
        return failed;
    return candidate_await(places, pid, true, err) < 0 ? candidate_explain(places, "does not open", err) : 0;
}
