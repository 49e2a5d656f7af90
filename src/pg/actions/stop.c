/*
 * stop.c - ACT_STOP and ACT_KILL: end the server and every process of it.
 *
 * "Stopped" means that no process of the instance is left. The end of the postmaster alone is not enough: orphaned
 * backends go on committing (R40).
 *
 * A stop is bound to the server that it has signaled. If another program has started the next one, as "pg_ctl restart"
 * does, the action ends and leaves that server to the next plan. A kill ends whatever runs.
 */
#include <signal.h>

#include "base/clock.h"
#include "pg/actions/hurry.h"
#include "pg/actions/idle_sessions.h"
#include "pg/actions/procedures.h"
#include "pg/actions/read_end.h"
#include "pg/connections/postmaster.h"

#define CHECK_EVERY_MS 3
#define PASS_REST 3 /* a pause is so many times the last pass over all processes: they need the processors to end */
#define REST_MAX_MS 30
#define LOGINS_US (200 * INT64_C(1000))     /* STOP: between two looks for silent logins */
#define IMMEDIATE_US (2 * INT64_C(1000000)) /* STOP: from SIGQUIT to SIGKILL */
#define KILL_GRACE_US (100 * INT64_C(1000)) /* KILL: from SIGQUIT to SIGKILL */

struct stop {
    struct idle_sessions idle;
    int64_t logins_at_us; /* when silent logins were last looked for, within the step */
    bool signaled;        /* the postmaster has got SIGINT */
    pid_t postmaster;     /* that one; 0: none ran */
    bool replaced;        /* it has ended, and another one runs */
    bool ended;           /* no process of it is left */
    bool ran;             /* the control file did not say "shut down" at the beginning */
    bool orderly;         /* after the fast shutdown */
    bool hands_over;      /* for a switchover, and the server was a running primary */
    struct buf decoders;  /* as the last status has shown them */
    struct hurry hurry;
};

static void stop_release(void *state)
{
    struct stop *stop = state;

    buf_release(&stop->decoders);
    buf_release(&stop->idle.before.young);
}

static bool stop_has_processes(const struct action *action)
{
    const struct stop *stop = action->state;
    return !stop->ended;
}

/* Notes whether processes are left. True when the step may end: no process is left, or its time is over. */
static bool stop_check_processes(struct action *action, bool out_of_time)
{
    struct stop *stop = action->state;
    struct err err = { 0 };

    stop->ended = instance_has_any(&action->probe->instance, &err) == 0;
    return stop->ended || out_of_time;
}

static bool stop_postmaster_lives(struct action *action)
{
    return probe_signal_postmaster(action->probe, 0);
}

/* PostgreSQL starts only when no process uses the shared memory of the previous server any more. */
static bool stop_is_overtaken(struct action *action)
{
    const struct stop *stop = action->state;

    return probe_find_postmaster(action->probe) && action->probe->postmaster.pid != stop->postmaster;
}

static bool stop_control_says(const struct action *action, enum control_state state)
{
    struct control control;

    return control_read(action->config->data_directory, &control, NULL) == 0 && control.state == state;
}

/* Before PostgreSQL 18, a client that connects during the shutdown and then says nothing keeps the postmaster alive for
 * authentication_timeout. The postmaster answers nobody meanwhile, and would count as hung. */
static void stop_end_silent_logins(struct action *action)
{
    struct stop *stop = action->state;

    if (!action->probe->postmaster.pid || action_step_us(action) < stop->logins_at_us + LOGINS_US)
        return;
    stop->logins_at_us = action_step_us(action);
    if (stop_control_says(action, CONTROL_SHUT_DOWN) || stop_control_says(action, CONTROL_SHUT_DOWN_IN_RECOVERY))
        postmaster_end_silent_logins(action->probe->postmaster.pid);
}

/*
 * The shutdown checkpoint is on disk, and the server can write no more WAL (G5.2). It still removes old segments, waits
 * for the standbys' answers, and gives its shared memory back, which takes a third of a second for each gigabyte. A
 * switchover waits for none of that: the leader sees for itself when the target has the checkpoint. But other
 * replication clients and an archiver at work are waited for.
 */
static bool stop_is_as_good_as_done(const struct action *action)
{
    const struct stop *stop = action->state;
    pid_t postmaster = action->probe->postmaster.pid;
    pid_t spared[MEMBERS_MAX + 1];
    size_t count = 0;

    if (!stop->hands_over || !stop_control_says(action, CONTROL_SHUT_DOWN))
        return false;
    for (uint32_t i = 0; i < stop->hurry.sender_count && count < MEMBERS_MAX; i++)
        if (stop->hurry.senders[i].slot_node > 0)
            spared[count++] = stop->hurry.senders[i].pid;
    if (action->what.rest_archiver)
        spared[count++] = postmaster_find_idle_archiver(postmaster);
    return postmaster_has_only(postmaster, spared, count);
}

/* The postmaster ends its processes itself, so they are not counted while it lives. */
static int stop_await_shutdown(struct action *action, struct err *err)
{
    struct stop *stop = action->state;
    bool out_of_time = clock_boot_us() - action->begun_us >= action->what.stop_fast_us;

    (void)err;
    if (stop_is_overtaken(action)) {
        /* The control file is the new server's now, so no crash is known. */
        action->result.clean = stop->replaced = stop->ended = true;
        return 0;
    }
    if (!hurry_turn(&stop->hurry, action->probe->postmaster.pid, action->result.held_by))
        out_of_time = true;
    stop_end_silent_logins(action);
    if (stop_postmaster_lives(action) && stop_is_as_good_as_done(action)) {
        probe_let_server_end(action->probe);
        stop->orderly = stop->ended = true;
        return 0;
    }
    if (stop_postmaster_lives(action) ? !out_of_time : !stop_check_processes(action, out_of_time))
        return action_later(action, CHECK_EVERY_MS, stop_await_shutdown);
    stop->orderly = stop->ended;
    return 0;
}

static int stop_shut_down(struct action *action, struct err *err)
{
    struct stop *stop = action->state;

    stop->ran = stop_control_says(action, CONTROL_IN_PRODUCTION) || stop_control_says(action, CONTROL_ARCHIVE_RECOVERY);
    stop->hands_over = action->what.hands_over && stop_control_says(action, CONTROL_IN_PRODUCTION);
    hurry_begin(&stop->hurry, action->config->data_directory, &action->what, &action->probe->status);
    buf_init(&stop->decoders, action->probe->decoders.length);
    if (action->probe->status.walsender_count > 0 && action->probe->decoders.length > 0)
        buf_put(&stop->decoders, action->probe->decoders.bytes, action->probe->decoders.length);
    hurry_watch_decoders(&stop->hurry, &stop->decoders);
    if (probe_find_postmaster(action->probe) && action->what.rest_archiver)
        postmaster_rest_archiver(action->probe->postmaster.pid);
    (void)probe_signal_postmaster(action->probe, SIGINT);
    stop->signaled = true;
    stop->postmaster = action->probe->postmaster.pid;
    return stop_await_shutdown(action, err);
}

bool stop_has_signaled(const struct action *action)
{
    const struct stop *stop = action->state; /* NULL: the action is about to end */

    return !stop || stop->signaled;
}

static int stop_await_quit(struct action *action, struct err *err)
{
    int64_t grace_us = action->what.kind == ACT_KILL ? KILL_GRACE_US : IMMEDIATE_US;

    (void)err;
    if (action_step_us(action) >= grace_us || !stop_postmaster_lives(action))
        return 0;
    return action_later(action, CHECK_EVERY_MS, stop_await_quit);
}

/* Orphans have nobody who would clean up after them, so they get SIGKILL at once. */
static int stop_quit(struct action *action, struct err *err)
{
    (void)err;
    if (!probe_find_postmaster(action->probe) || !probe_signal_postmaster(action->probe, SIGQUIT))
        return 0;
    return action_later(action, 1, stop_await_quit);
}

/* Only two passes in a row that find nothing prove that nothing is left: see pass_search() in guard/instance.c. */
static int stop_kill(struct action *action, struct err *err)
{
    int64_t begun_us = clock_boot_us();
    int empty = 0;

    while (empty < 2 && instance_signal(&action->probe->instance, INSTANCE_ALL, SIGKILL, NULL, err) == 0)
        empty++;
    if (empty == 2)
        return 0;
    int64_t rest_ms = CHECK_EVERY_MS + (clock_boot_us() - begun_us) * PASS_REST / 1000;
    return action_later(action, rest_ms < REST_MAX_MS ? (unsigned)rest_ms : REST_MAX_MS, stop_kill);
}

static bool stop_leaves_files_at_rest(const struct action *action)
{
    const struct stop *stop = action->state;
    return !stop->replaced;
}

static int stop_read_end(struct action *action, struct err *err)
{
    const struct stop *stop = action->state;
    struct pg_result *result = &action->result;
    const char *data_directory = action->config->data_directory;
    struct control control;

    (void)err;
    if (control_read(data_directory, &control, NULL) < 0)
        return 0;
    /* A server that was stopped at once after its shutdown checkpoint needs no recovery. */
    result->clean = (stop->orderly || stop->ran) &&
                    (control.state == CONTROL_SHUT_DOWN || control.state == CONTROL_SHUT_DOWN_IN_RECOVERY);
    if (result->clean && control.state == CONTROL_SHUT_DOWN)
        (void)control_end(data_directory, &control, &result->end, NULL); /* 0: unknown */
    if (action->what.decoders_us != 0 && stop->orderly && stop->ran && result->end.at != 0)
        hurry_note_drained(&stop->hurry, action->config->state_directory, result->end, action->begun_us);
    return 0;
}

static bool stop_is_asked_for_end(const struct action *action)
{
    return action->what.read_end && stop_leaves_files_at_rest(action) &&
           !(action->what.hands_over && action->result.clean);
}

static const struct step stop_steps[] = {
    { "letting short sessions end", short_sessions_await, short_sessions_may_end },
    { "ending idle sessions", idle_sessions_end, idle_sessions_may_be_many },
    { "writing the last checkpoint", idle_sessions_checkpoint, idle_sessions_took_long },
    { "shutting the server down", stop_shut_down, ALWAYS },
    { "ending the server at once", stop_quit, stop_has_processes },
    { "killing what is left of the server", stop_kill, stop_has_processes },
    { "reading the control file", stop_read_end, stop_leaves_files_at_rest },
    { "finding the end of the WAL on disk", step_read_end, stop_is_asked_for_end },
};

const struct procedure stop_procedure = { stop_steps, ARRAY_LEN(stop_steps), sizeof(struct stop), stop_release };
const struct procedure kill_procedure = { stop_steps + 4, ARRAY_LEN(stop_steps) - 4, sizeof(struct stop), NULL };
