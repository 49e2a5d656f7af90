/*
 * main.c - raftmgr-proxy: one local address that leads to the primary, and one for reads. See raftmgr-proxy(8).
 *
 * This file has the command line, and the two ways in which a new run takes the sessions over (handover.h).
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "base/no_core.h"
#include "base/notify.h"
#include "base/utf8.h"
#include "core/proxy/defaults.h"
#include "proxy/handover.h"
#include "proxy/proxy.h"

#define PARCEL_VARIABLE "RAFTMGR_PROXY_SESSIONS"
#define STORE_NAME "FDNAME=sessions"
#define SYSTEMD_FIRST_FD 3 /* sd_listen_fds(3) */
#define OWN_FDS 128        /* for listeners, links, lookups and files */
#define FDS_WANTED (2 * RELAY_SESSIONS_MAX + OWN_FDS)

static struct proxy proxy;
static char program[PATH_SIZE]; /* its path, where an update puts the next one */
static char **arguments;

static void signals_block(int how)
{
    sigset_t signals;

    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, SIGHUP);
    (void)sigaddset(&signals, SIGTERM);
    (void)sigaddset(&signals, SIGINT);
    (void)sigprocmask(how, &signals, NULL);
}

/* A mistake in the file, or a program that cannot start, leaves this run as it is. */
static void begin_anew(uv_signal_t *handle, int number)
{
    static struct proxy_config checked;
    struct err err;

    (void)handle;
    (void)number;
    AUTO_FD parcel =
        config_load(arguments[2], &checked, &err) < 0 ? -1 : handover_pack(&proxy.listeners, &proxy.relay, &err);
    if (parcel >= 0) {
        signals_block(SIG_BLOCK);
        if (fcntl(parcel, F_SETFD, 0) == 0 && setenv(PARCEL_VARIABLE, label_of("%d", parcel).text, 1) == 0)
            (void)execv(program, arguments);
        (void)err_set_errno(&err, errno, "could not run '%s'", program);
        signals_block(SIG_UNBLOCK);
    }
    log_line(LOG_ERROR, "proxy.reload_failed", "error=%s", log_quoted(err.text).text);
}

/* systemd keeps its store through a restart, and closes it after a stop. */
static void end(uv_signal_t *handle, int number)
{
    struct err err;

    (void)handle;
    (void)number;
    const int parcel = getenv("NOTIFY_SOCKET") ? handover_pack(&proxy.listeners, &proxy.relay, &err) : INT32_MAX;
    if (parcel < 0)
        log_line(LOG_WARN, "proxy.handover_failed", "error=%s", log_quoted(err.text).text);
    else
        (void)notify_send("FDSTORE=1\nFDPOLL=0\n" STORE_NAME, parcel);
    (void)file_drop(path_in(proxy.config.state_directory, PROXY_FILE_READY).text, NULL);
    log_line(LOG_INFO, "proxy.stop", "sessions=%" PRIu32, proxy.relay.count);
    _exit(0); /* exit() would wait for a lookup */
}

static int find_parcel(void)
{
    const char *inherited = getenv(PARCEL_VARIABLE);
    const char *listener = getenv("LISTEN_PID");
    const bool stored = listener && strtol(listener, NULL, 10) == getpid();
    const int parcel = inherited ? (int)strtol(inherited, NULL, 10) : stored ? SYSTEMD_FIRST_FD : -1;

    (void)unsetenv(PARCEL_VARIABLE);
    (void)unsetenv("LISTEN_PID");
    return parcel;
}

/* Returns the number of sessions for which the process has descriptors. */
static uint32_t raise_limit(void)
{
    struct rlimit limit = { 0 };

    (void)getrlimit(RLIMIT_NOFILE, &limit);
    limit.rlim_cur = limit.rlim_max < FDS_WANTED ? limit.rlim_max : FDS_WANTED;
    (void)setrlimit(RLIMIT_NOFILE, &limit);
    return limit.rlim_cur > OWN_FDS ? (uint32_t)(limit.rlim_cur - OWN_FDS) / 2 : 0;
}

static int serve(struct err *err)
{
    static uv_signal_t hangup, terminate, interrupt;
    size_t size = sizeof program;

    const int parcel = find_parcel();
    if (uv_exepath(program, &size) < 0 || uv_loop_init(&proxy.loop) < 0)
        return err_set(err, ERR_SYSTEM, "could not find this program, or could not start its loop");
    const int failed = proxy_open(&proxy, parcel, raise_limit(), err);
    if (failed)
        return failed;
    (void)uv_signal_init(&proxy.loop, &hangup);
    (void)uv_signal_init(&proxy.loop, &terminate);
    (void)uv_signal_init(&proxy.loop, &interrupt);
    (void)uv_signal_start(&hangup, begin_anew, SIGHUP);
    (void)uv_signal_start(&terminate, end, SIGTERM);
    (void)uv_signal_start(&interrupt, end, SIGINT);
    signals_block(SIG_UNBLOCK);
    (void)notify_send("FDSTOREREMOVE=1\n" STORE_NAME, -1);
    (void)notify_send("READY=1", -1);
    return uv_run(&proxy.loop, UV_RUN_DEFAULT);
}

int main(int argc, char **argv)
{
    const bool pgbouncer = argc == 4 && strcmp(argv[3], "--pgbouncer") == 0;
    struct err err = { 0 };

    if (argc != 3 + pgbouncer || strcmp(argv[1], "-f") != 0) {
        (void)fputs("usage: raftmgr-proxy -f FILE [--pgbouncer]\n", stderr);
        return err_exit_status(ERR_USAGE);
    }
    arguments = argv;
    int failed = config_load(argv[2], &proxy.config, &err);
    if (!failed)
        failed = file_make_directory(proxy.config.state_directory, 0700, &err);
    if (!failed && pgbouncer) {
        failed = pooler_execute(&proxy.config, &err);
    } else if (!failed) {
        no_core_begin(); /* its memory has the bytes of clients */
        signals_block(SIG_BLOCK);
        failed = serve(&err);
    }
    /* The sessions of the last run would hang in systemd's store until the mistake is corrected. */
    (void)notify_send("FDSTOREREMOVE=1\n" STORE_NAME, -1);
    utf8_make_printable(err.text, "");
    (void)fprintf(stderr, "raftmgr-proxy: %s\n", err.text);
    return failed ? err_exit_status(err.code) : 0;
}
