/* departure.c - hands the primary's role over and stops PostgreSQL when the host shuts down. See departure.h. */
#include "daemon/departure.h"

#include <signal.h>
#include <unistd.h>

#include "base/clock.h"
#include "daemon/common/event_log.h"
#include "view/survivor.h"

#define SYSTEMD_RUNS "/run/systemd/system" /* exists where systemd is the init system: sd_booted(3) */
#define ASK_MS 1000
#define STOP_MAX_US 60000000
#define VOTE_MAX_US 15000000
#define RELEASE_MAX_US 2000000
#define LEADERLESS_MAX_US 1000000 /* an election is usually over by then */

static void departure_next(struct departure *departure, enum departure_step step)
{
    departure->step = step;
    departure->since_us = clock_boot_us();
    crank_wake(departure->crank);
}

static void departure_finish(struct departure *departure)
{
    departure->step = DEPARTURE_DONE;
    departure->done(departure->ctx);
}

/* -- does the host shut down? ------------------------------------------------------------------------------------- */

static void departure_take_answer(struct departure *departure, bool host_stops)
{
    static const char switchover[] = "{\"command\": \"switchover\", \"hurry\": true, \"timeout_ms\": 20000}";

    if (departure->step != DEPARTURE_ASK)
        return;
    if (!host_stops) {
        departure_finish(departure);
        return;
    }
    event_log(EVENT_HOST_STOP, "node=%d", departure->settings->node_id);
    bool hands_over = departure->settings->shutdown_switchover &&
                      request_begin(&departure->request, switchover, strlen(switchover), clock_boot_us(), NULL) == 0;
    departure_next(departure, hands_over ? DEPARTURE_HAND_OVER : DEPARTURE_STOP);
}

static void departure_question_ended(uv_process_t *process, int64_t status, int signal)
{
    struct departure *departure = process->data;

    uv_close((uv_handle_t *)process, NULL);
    (void)uv_timer_stop(&departure->deadline);
    departure_take_answer(departure, status == 0 && signal == 0);
}

static void departure_question_overdue(uv_timer_t *timer)
{
    struct departure *departure = timer->data;

    (void)uv_process_kill(&departure->question, SIGKILL);
}

/* The exit status says whether systemd is stopping the host. Returns false if there is nothing to ask. */
static bool departure_ask(struct departure *departure)
{
    char *arguments[] = { "/bin/sh", "-c", "test \"$(systemctl is-system-running)\" = stopping", NULL };
    uv_process_options_t options = {
        .exit_cb = departure_question_ended,
        .file = arguments[0],
        .args = arguments,
    };

    if (access(SYSTEMD_RUNS, F_OK) < 0)
        return false;
    departure->question.data = departure->deadline.data = departure;
    if (uv_spawn(departure->loop, &departure->question, &options) < 0) {
        uv_close((uv_handle_t *)&departure->question, NULL);
        return false;
    }
    (void)uv_timer_init(departure->loop, &departure->deadline);
    (void)uv_timer_start(&departure->deadline, departure_question_overdue, ASK_MS, 0);
    return true;
}

/* -- steps -------------------------------------------------------------------------------------------------------- */

static void departure_drop_line(void *client, json_t *line)
{
    (void)client;
    json_decref(line);
}

void departure_begin(struct departure *departure, bool host_stops)
{
    /* A second order to end is for a person who does not want to wait. */
    if (departure->step != DEPARTURE_NONE) {
        departure_finish(departure);
        return;
    }
    departure->request.send = departure_drop_line;
    departure->step = DEPARTURE_ASK;
    if (departure->settings->node_kind == NODE_WITNESS)
        departure_finish(departure);
    else if (host_stops || !departure_ask(departure))
        departure_take_answer(departure, host_stops);
}

static bool departure_is_primary(const struct departure *departure)
{
    return cluster_is_primary(manager_snapshot(departure->manager).cluster, departure->settings->node_id);
}

/* All hosts may be shutting down. Then no node takes over, and the server has to stop before its lease ends. */
static bool departure_is_left_alone(const struct departure *departure, int64_t now_us)
{
    int64_t since_us = manager_snapshot(departure->manager).leaderless_since_us;

    return since_us != 0 && now_us - since_us >= LEADERLESS_MAX_US;
}

static void departure_hand_over(struct departure *departure, int64_t now_us)
{
    bool waits = departure_is_primary(departure) && !departure_is_left_alone(departure, now_us);

    if (waits)
        request_turn(&departure->request, now_us);
    if (waits && departure_is_primary(departure) && departure->request.open)
        return;
    request_release(&departure->request);
    departure_next(departure, DEPARTURE_STOP);
}

static void departure_stop(struct departure *departure, int64_t now_us)
{
    const struct node_view *node = manager_snapshot(departure->manager).node;
    bool stopped = node->pg.state == PG_STOPPED || node->pg.state == PG_ABSENT;

    manager_host_stops(departure->manager);
    if ((stopped && node->acting == ACT_NONE) || now_us - departure->since_us > STOP_MAX_US)
        departure_next(departure, DEPARTURE_VOTE);
}

/*
 * The new primary needs a majority for its lease. Of two data nodes only one votes: the new primary gets the vote a
 * moment after the switchover (core/leader/votes.h). If its daemon does not answer, there is nothing to wait for.
 */
static void departure_vote(struct departure *departure, int64_t now_us)
{
    const struct cluster *cluster = manager_snapshot(departure->manager).cluster;
    const struct status_facts facts = { .manager = departure->manager, .now_us = now_us };
    bool needed = !departure_is_primary(departure) &&
                  status_fresh(&facts, cluster_member(cluster, cluster->primary.node_id)) &&
                  !survivor_others_have_majority(&facts);

    if (!needed || now_us - departure->since_us > VOTE_MAX_US)
        departure_next(departure, DEPARTURE_RELEASE);
}

/*
 * While a durability requirement names this node, the primary's commits may wait for it. The daemon reports that the
 * server has stopped, so the requirement changes at once. Without that report it would take failure_timeout.
 */
static void departure_release(struct departure *departure, int64_t now_us)
{
    const struct cluster *cluster = manager_snapshot(departure->manager).cluster;
    const struct member *self = cluster_member(cluster, departure->settings->node_id);

    if (self && cluster_requires(cluster, self) && !departure_is_primary(departure) &&
        now_us - departure->since_us < RELEASE_MAX_US)
        return;
    guard_keeper_dismiss(departure->guard_keeper);
    departure_finish(departure);
}

void departure_turn(struct departure *departure, int64_t now_us)
{
    if (departure->step == DEPARTURE_HAND_OVER)
        departure_hand_over(departure, now_us);
    if (departure->step == DEPARTURE_STOP)
        departure_stop(departure, now_us);
    if (departure->step == DEPARTURE_VOTE)
        departure_vote(departure, now_us);
    if (departure->step == DEPARTURE_RELEASE)
        departure_release(departure, now_us);
}

void departure_close(struct departure *departure)
{
    uv_handle_t *handles[] = { (uv_handle_t *)&departure->question, (uv_handle_t *)&departure->deadline };

    request_release(&departure->request);
    for (size_t i = 0; i < ARRAY_LEN(handles); i++)
        if (handles[i]->loop && !uv_is_closing(handles[i]))
            uv_close(handles[i], NULL);
}
