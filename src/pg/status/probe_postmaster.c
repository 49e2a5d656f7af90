/* probe_postmaster.c - finds the postmaster, and notices its end at once. See probe.h. */
#include "pg/status/probe_postmaster.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/linux.h"
#include "guard/process.h"
#include "pg/connections/postmaster.h"
#include "pg/status/crash_watch.h"
#include "pg/status/health.h"
#include "pg/status/status.h"
#include "pg/status/wal_end.h"

#define LOGGER_US (1 * INT64_C(1000000)) /* so long the logging collector may outlive its postmaster */

static void probe_death_closed(uv_handle_t *handle)
{
    struct probe *probe = handle->data;

    free(handle);
    pool_remove(probe->pool);
}

void probe_release_postmaster(struct probe *probe)
{
    struct postmaster_process *postmaster = &probe->postmaster;

    if (postmaster->death) {
        (void)uv_poll_stop(postmaster->death);
        uv_close((uv_handle_t *)postmaster->death, probe_death_closed);
    }
    if (postmaster->alive) {
        uv_close((uv_handle_t *)postmaster->alive, probe_death_closed);
        (void)close(postmaster->alive_fd);
    }
    if (postmaster->pidfd >= 0)
        (void)close(postmaster->pidfd);
    *postmaster = (struct postmaster_process){ .pidfd = -1 };
}

void probe_drop_connections(struct probe *probe)
{
    conn_drop(probe->conn);
    conn_drop(probe->new_conn);
    conn_drop(probe->slow_conn);
    probe->conn = probe->new_conn = probe->slow_conn = NULL;
    health_forget(probe);
    rest_end(&probe->rest);
}

/* This process may have started the postmaster before it executed itself anew. In that case libuv does not wait for the
 * postmaster's end. */
static void probe_reap_postmaster(struct probe *probe)
{
    if (probe->unreaped != 0 && waitpid(probe->unreaped, NULL, WNOHANG) != 0)
        probe->unreaped = 0;
}

static void probe_postmaster_died(uv_poll_t *handle, int status, int events)
{
    struct probe *probe = handle->data;

    (void)status;
    (void)events;
    crash_watch_note_end(probe);
    if (probe->ending_until_us != 0)
        probe->ending_until_us = clock_boot_us() + LOGGER_US;
    if (probe->child != probe->postmaster.pid)
        probe->unreaped = probe->postmaster.pid;
    probe_reap_postmaster(probe);
    probe_release_postmaster(probe);
    probe_drop_connections(probe);
    probe_check_server(probe);
}

/* The pipe is only a hint. A process that has given up its memory no longer belongs to the instance. */
static void probe_alive_pipe_closed(uv_poll_t *handle, int status, int events)
{
    struct probe *probe = handle->data;

    (void)uv_poll_stop(handle);
    if (!instance_has(&probe->instance, probe->postmaster.pid))
        probe_postmaster_died(handle, status, events);
}

void probe_watch_alive_pipe(struct probe *probe)
{
    struct postmaster_process *postmaster = &probe->postmaster;
    int fd = postmaster->pid && !postmaster->alive ? postmaster_open_alive_pipe(postmaster->pid) : -1;

    if (fd < 0)
        return;
    uv_poll_t *alive = calloc(1, sizeof *alive);
    if (!alive || uv_poll_init(probe->pool->loop, alive, fd) != 0) {
        free(alive);
        (void)close(fd);
        return;
    }
    alive->data = probe;
    pool_add(probe->pool);
    postmaster->alive = alive;
    postmaster->alive_fd = fd;
    (void)uv_poll_start(alive, UV_READABLE, probe_alive_pipe_closed);
}

static bool probe_take_postmaster(struct probe *probe, pid_t pid)
{
    struct postmaster_process *postmaster = &probe->postmaster;
    struct process process;

    if (!process_look(pid, &process))
        return false;
    int pidfd = process_open(pid, process.started);
    if (pidfd < 0)
        return false;
    uv_poll_t *death = calloc(1, sizeof *death);
    if (!death || !instance_has(&probe->instance, pid) || uv_poll_init(probe->pool->loop, death, pidfd) != 0) {
        free(death);
        (void)close(pidfd);
        return false;
    }
    death->data = probe;
    pool_add(probe->pool);
    *postmaster = (struct postmaster_process){ .pid = pid, .pidfd = pidfd, .death = death };
    (void)uv_poll_start(death, UV_READABLE, probe_postmaster_died);
    probe->launching = false;
    probe->ending_until_us = 0;
    probe->status.system_identifier = 0;
    probe->status.replayed.at = 0;
    probe->status.stored = (struct stored_wal){ 0 };
    pg_status_find_system(probe);
    probe->answer = (struct status_answer){ 0 };
    probe->newest_timeline.no = probe->asked_for.no = 0;
    probe->wal_end.end.at = 0;
    probe->wal_end.stopped_at = (struct timespec){ 0 };
    wal_end_forget(&probe->stored_end);
    probe->settings_loaded = 0;
    probe->tried_at_us = 0;
    probe->commit_owed = false;
    probe->refused = 0;
    return true;
}

bool probe_find_postmaster(struct probe *probe)
{
    probe_reap_postmaster(probe);
    if (probe->postmaster.pid)
        return true;
    pid_t pid = instance_postmaster_pid(&probe->instance);
    return pid > 0 && probe_take_postmaster(probe, pid);
}

bool probe_server_is_up(const struct probe *probe)
{
    struct postmaster_file file;

    return probe->postmaster.pid && postmaster_read(probe->config->data_directory, &file) &&
           (file.status == POSTMASTER_READY || probe->postmaster.unopened);
}

bool probe_signal_postmaster(struct probe *probe, int signal)
{
    return probe->postmaster.pid && pidfd_send_signal(probe->postmaster.pidfd, signal, NULL, 0) == 0;
}

void probe_let_server_end(struct probe *probe)
{
    probe->postmaster.role_known = false;
    probe->ending_until_us = INT64_MAX;
    probe_drop_connections(probe);
}

bool probe_server_is_ending(struct probe *probe)
{
    if (probe->ending_until_us != 0 && !probe->postmaster.pid &&
        (clock_boot_us() >= probe->ending_until_us || instance_has_any(&probe->instance, NULL) == 0))
        probe->ending_until_us = 0;
    return probe->ending_until_us != 0;
}
