/* departure.c - hands the primary's role over and stops PostgreSQL when the host shuts down. See departure.h. */
#include "daemon/departure.h"

#include <signal.h>
#include <unistd.h>

#include "base/clock.h"
#include "control/switchover.h"
#include "daemon/common/event_log.h"
#include "member/sight.h"

#define SYSTEMD_RUNS "/run/systemd/system" /* exists where systemd is the init system: sd_booted(3) */
#define ASK_MS 1000
#define STOP_EXPECTED_US 30000000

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

static bool departure_has_standby(const struct departure *departure)
{
    const struct manager_snapshot seen = manager_snapshot(departure->manager);

    return seen.node->pg.state == PG_STANDBY && seen.cluster->primary.node_id != departure->settings->node_id;
}

static void departure_take_answer(struct departure *departure, bool host_stops)
{
    if (departure->step != DEPARTURE_ASK)
        return;
    if (!host_stops && clock_boot_us() < departure->stop_until_us && departure_has_standby(departure)) {
        departure_next(departure, DEPARTURE_STAND_DOWN);
        return;
    }
    if (!host_stops) {
        manager_leave(departure->manager, departure->settings->daemon_restart_time, clock_boot_us());
        departure_next(departure, DEPARTURE_LEASE);
        return;
    }
    event_log(EVENT_HOST_STOP, "node=%d", departure->settings->node_id);
    departure_next(departure, DEPARTURE_LISTEN);
}

static void departure_question_ended(void *ctx, const struct child_end *end)
{
    struct departure *departure = ctx;

    departure->question = NULL;
    departure_take_answer(departure, end->status == 0);
}

/* The exit status says whether systemd is stopping the host. Returns false if there is nothing to ask. */
static bool departure_ask(struct departure *departure)
{
    const char *const argv[] = { "/bin/sh", "-c", "test \"$(systemctl is-system-running)\" = stopping", NULL };

    if (access(SYSTEMD_RUNS, F_OK) < 0)
        return false;
    departure->pool.loop = departure->loop;
    departure->question = child_run(&departure->pool, &(struct child_spec){ .argv = argv, .timeout_ms = ASK_MS },
                                    departure_question_ended, departure);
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

void departure_expect_stop(struct departure *departure, bool expected, int64_t now_us)
{
    departure->stop_until_us = expected ? now_us + STOP_EXPECTED_US : 0;
}

static bool departure_waits(const struct departure *departure, int64_t now_us)
{
    const struct sight sight = manager_sight(departure->manager, now_us);

    return shutdown_waits(&sight, departure->step, now_us - departure->since_us);
}

static void departure_begin_hand_over(struct departure *departure, int64_t now_us)
{
    bool hands_over = departure->settings->shutdown_switchover &&
                      switchover_begin_in_hurry(&departure->request, SHUTDOWN_SWITCHOVER_MS, now_us);

    departure_next(departure, hands_over ? DEPARTURE_HAND_OVER : DEPARTURE_STOP);
}

static void departure_hand_over(struct departure *departure, int64_t now_us)
{
    if (departure_waits(departure, now_us))
        request_turn(&departure->request, now_us);
    if (departure_waits(departure, now_us) && departure->request.open)
        return;
    request_release(&departure->request);
    departure_next(departure, DEPARTURE_STOP);
}

void departure_turn(struct departure *departure, int64_t now_us)
{
    if (departure->step == DEPARTURE_LEASE && manager_may_end(departure->manager, now_us))
        departure_finish(departure);
    if (departure->step == DEPARTURE_LISTEN && !departure_waits(departure, now_us))
        departure_begin_hand_over(departure, now_us);
    if (departure->step == DEPARTURE_HAND_OVER)
        departure_hand_over(departure, now_us);
    if (departure->step == DEPARTURE_STAND_DOWN && !departure_waits(departure, now_us))
        departure_finish(departure);
    if (departure->step == DEPARTURE_STOP || departure->step == DEPARTURE_STAND_DOWN)
        manager_host_stops(departure->manager);
    if (departure->step == DEPARTURE_STOP && !departure_waits(departure, now_us))
        departure_next(departure, DEPARTURE_VOTE);
    if (departure->step == DEPARTURE_VOTE && !departure_waits(departure, now_us))
        departure_next(departure, DEPARTURE_RELEASE);
    if (departure->step == DEPARTURE_RELEASE && !departure_waits(departure, now_us)) {
        guard_keeper_dismiss(departure->guard_keeper);
        departure_finish(departure);
    }
}

void departure_close(struct departure *departure)
{
    request_release(&departure->request);
    if (departure->question)
        child_abandon(departure->question);
    departure->question = NULL;
}
