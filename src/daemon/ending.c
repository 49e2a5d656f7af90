/* ending.c - how raftmgrd ends: it fails, or says farewell, and closes its parts. See daemon.h. */
#include "daemon/daemon.h"

#include "base/clock.h"
#include "daemon/common/event_log.h"
#include "daemon/failure_note.h"
#include "daemon/restart.h"
#include "daemon/run.h"

#include <signal.h>
#include <unistd.h>

#define FAREWELL_MS 1000 /* limit for handing leadership over before the daemon ends */
#define FLUSH_MS 50      /* limit for sending the last messages */
#define CLOSE_MS 5000    /* limit for closing everything */

void daemon_fail(struct daemon *daemon, const struct err *err)
{
    if (daemon->closing)
        return;
    event_log(EVENT_DAEMON_FAILED, "error=%s", log_quoted(err->text).text);
    daemon->exit_status = err_exit_status(err->code);
    failure_note_leave(&daemon->settings, err);
    daemon_close(daemon);
}

/* The Raft log cannot be used. again: a new start may help, so the daemon makes one (restart.h). */
static void daemon_fail_log(struct daemon *daemon, const char *problem, bool again)
{
    struct err err;

    if (daemon->closing)
        return;
    daemon->again = again && restart_after_life(daemon->restart_count, clock_boot_us() - daemon->begun_us);
    (void)err_set(&err, ERR_CORRUPT, "%s", problem);
    daemon_fail(daemon, &err);
}

bool daemon_end_if_broken(struct daemon *daemon)
{
    struct consensus_status status;
    struct err err;

    consensus_status(daemon->consensus, &status);
    if (status.role == CONSENSUS_DOWN) {
        daemon_fail_log(daemon, status.problem, !status.outdated);
    } else if (daemon->guard_keeper.taken) {
        (void)err_set(&err, ERR_STALE, "another raftmgrd controls the guard of '%s' now",
                      daemon->settings.data_directory);
        daemon_fail(daemon, &err);
    }
    return daemon->closing;
}

/* -- closing ------------------------------------------------------------------------------------------------------ */

static void close_overdue(uv_timer_t *timer)
{
    uv_stop(timer->loop);
}

static void signals_close(struct daemon *daemon)
{
    uv_signal_t *signals[] = { &daemon->sigterm, &daemon->sigint, &daemon->sighup, &daemon->sigpwr };

    for (size_t i = 0; i < ARRAY_LEN(signals); i++)
        if (!uv_is_closing((uv_handle_t *)signals[i]))
            uv_close((uv_handle_t *)signals[i], NULL);
    /* A daemon that ends needs no reload. SIGHUP must not kill one that executes itself again (restart.h). */
    (void)signal(SIGHUP, SIG_IGN);
}

/* What is left when PostgreSQL, Raft and the network are closed may last, and is not waited for: a name lookup. */
static void part_closed(void *ctx)
{
    struct daemon *daemon = ctx;

    if (--daemon->open_parts == 0)
        uv_timer_start(&daemon->timer, close_overdue, 0, 0);
}

static void net_closed(void *ctx)
{
    struct daemon *daemon = ctx;

    daemon->net = NULL;
    part_closed(daemon);
}

static void consensus_closed(void *ctx)
{
    struct daemon *daemon = ctx;

    daemon->consensus = NULL;
    if (daemon->net)
        net_close(daemon->net, net_closed, daemon);
    else
        part_closed(daemon);
}

void daemon_close(struct daemon *daemon)
{
    if (daemon->closing)
        return;
    daemon->closing = true;
    join_stop(&daemon->join);
    admission_end(&daemon->admission);
    control_socket_close(daemon->control_socket);
    control_socket_close(daemon->status_socket);
    daemon->control_socket = daemon->status_socket = NULL;
    http_keeper_close(&daemon->http_keeper);
    proxy_keeper_close(&daemon->proxy_keeper);
    knocker_close(&daemon->knocker);
    password_keeper_close(&daemon->password_keeper);
    protection_keeper_end(&daemon->protection_keeper);
    hook_close(daemon->hook);
    daemon->hook = NULL;
    job_runner_close(&daemon->job_runner);
    work_keeper_close(&daemon->work_keeper);
    warm_keeper_close(&daemon->warm_keeper);
    backup_keeper_close(&daemon->backup_keeper);
    relays_close(&daemon->relays);
    post_promote_close(daemon->post_promote);
    daemon->post_promote = NULL;
    role_change_close(daemon->role_change);
    daemon->role_change = NULL;
    preparation_close(daemon->preparation);
    daemon->preparation = NULL;
    guard_keeper_stop(&daemon->guard_keeper);
    departure_close(&daemon->departure);
    uv_close((uv_handle_t *)&daemon->prepare, NULL);
    /* Limits the time for closing, since an operator may be waiting. The timer does not keep the loop running. */
    uv_timer_start(&daemon->timer, close_overdue, CLOSE_MS, 0);
    uv_unref((uv_handle_t *)&daemon->timer);
    signals_close(daemon);
    daemon->open_parts = 2; /* PostgreSQL, and Raft with the network */
    manager_logins(daemon->manager, NULL);
    if (daemon->pg)
        pg_close(daemon->pg, part_closed, daemon);
    else
        part_closed(daemon);
    daemon->pg = NULL;
    if (daemon->consensus)
        consensus_close(daemon->consensus, consensus_closed, daemon);
    else
        consensus_closed(daemon);
}

static void farewell_over(uv_timer_t *timer)
{
    daemon_close(timer->data);
}

static void farewell_check(uv_prepare_t *prepare)
{
    struct daemon *daemon = prepare->data;
    struct consensus_status status;

    if (daemon_end_if_broken(daemon))
        return;
    consensus_status(daemon->consensus, &status);
    if (status.role != CONSENSUS_LEADER && status.leader_id != 0 && status.leader_id != daemon->identity.raft_id)
        daemon_close(daemon);
}

void daemon_stop(struct daemon *daemon)
{
    if (daemon->closing || daemon->stopping)
        return;
    daemon->stopping = true;
    daemon->admission.ending = true;
    event_log(EVENT_DAEMON_STOP, "node=%d", daemon->settings.node_id);
    if (!daemon->consensus) {
        daemon_close(daemon);
        return;
    }
    manager_farewell(daemon->manager, clock_boot_us());
    bool leads =
        manager_snapshot(daemon->manager).raft->leader && manager_snapshot(daemon->manager).raft->server_count > 1;
    uv_prepare_stop(&daemon->prepare);
    if (leads && consensus_transfer(daemon->consensus, 0, NULL) == 0) {
        uv_prepare_start(&daemon->prepare, farewell_check);
        uv_timer_start(&daemon->timer, farewell_over, FAREWELL_MS, 0);
    } else {
        uv_timer_start(&daemon->timer, farewell_over, FLUSH_MS, 0);
    }
}

void daemon_end_process(int status)
{
    log_flush();
    (void)fflush(NULL);
    _exit(status);
}
