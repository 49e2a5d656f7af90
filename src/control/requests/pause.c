/*
 * pause.c - pauses failover, ends the pause, and notes that the primary is detached in it.
 *
 * The request answers only after the primary's daemon has applied the pause. From then on, the guard does not stop the
 * server.
 */
#include "control/request.h"

#define ARMED_PATIENCE_US 2000000 /* how long the end of a pause waits for the primary's guard */

struct pause {
    bool dry_run;
    bool begun;
    bool changed;           /* this request has changed the state */
    uint64_t pause_version; /* the version that the command is based on */
    int64_t ending_since_us;
};

static const struct argument pause_arguments[] = {
    { ARGUMENT(pause, dry_run, FLAG) },
    { .name = NULL },
};

static void pause_answer(struct request *request, bool paused)
{
    const struct pause *pause = request->task;

    request_answer(request, json_pack("{s:b, s:b}", "paused", paused, "changed", pause->changed));
}

/* The primary's daemon has applied the newest change, and has sent the new order to its guard. */
static bool pause_is_known_to_primary(const struct request *request)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);
    int64_t age_us;

    if (!primary)
        return true;
    const struct status_facts facts = request_facts(request);
    const struct report *report = status_report(&facts, primary, &age_us);
    return report && report->applied >= cluster->version;
}

static void pause_propose(struct request *request, enum pause_state state)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    struct pause *pause = request->task;

    if (!pause->begun)
        pause->pause_version = cluster->pause_version;
    pause->begun = true;
    if (cluster->pause_version != pause->pause_version) {
        request_refuse(request, ERR_REFUSED, "look at \"rmctl status\", then try again",
                       "another request paused or unpaused the cluster at the same time");
        return;
    }
    struct command command = { .kind = COMMAND_PAUSE,
                               .pause = { .state = state, .pause_version = pause->pause_version } };
    if (pause->dry_run) {
        request_wait(request, "a Raft leader, which needs a majority of the members");
        if (request_try(request, &command) && manager_snapshot(request->control->manager).leaderless_since_us == 0)
            pause_answer(request, cluster->pause == PAUSE_ON);
        return;
    }
    pause->changed = true;
    request_wait(request, state == PAUSE_ON ? "the pause to be committed" : "the end of the pause to be committed");
    (void)request_propose(request, &command);
}

static void pause_step(struct request *request)
{
    if (!request_knows_cluster(request))
        return;
    if (manager_snapshot(request->control->manager).cluster->pause != PAUSE_ON)
        pause_propose(request, PAUSE_ON);
    else if (pause_is_known_to_primary(request))
        pause_answer(request, true);
    else
        request_wait(request, "the primary's guard to stand by");
}

static void unpause_step(struct request *request)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    struct pause *pause = request->task;

    if (!request_knows_cluster(request))
        return;
    if (cluster->pause == PAUSE_OFF) {
        pause_answer(request, false);
    } else if (cluster->pause == PAUSE_ON) {
        pause_propose(request, PAUSE_ENDING);
    } else {
        /* The pause is ending. The primary's guard will be armed again soon, unless the primary is lost. */
        pause->ending_since_us = pause->ending_since_us ? pause->ending_since_us : request->now_us;
        request_wait(request, "the primary's guard to be armed");
        if (request->now_us - pause->ending_since_us >= ARMED_PATIENCE_US)
            pause_answer(request, false);
    }
}

static void detach_step(struct request *request)
{
    const struct manager_snapshot seen = manager_snapshot(request->control->manager);
    struct command command = { .kind = COMMAND_DETACH };

    if (!request_knows_cluster(request))
        return;
    const struct member *self = cluster_member_by_raft(seen.cluster, seen.node->raft_id);
    if (self && self->detached && seen.cluster->pause == PAUSE_ON) {
        request_answer(request, json_pack("{s:b}", "committed", 1));
        return;
    }
    request_wait(request, "the members to note that this node is detached");
    (void)request_propose(request, &command);
}

const struct request_kind requests_pause[] = {
    { .name = "detach", .timeout_ms = REQUEST_QUICK_MS / 2, .step = detach_step },
    { .name = "pause",
      .needs_primary = true,
      .timeout_ms = REQUEST_QUICK_MS,
      .arguments = pause_arguments,
      .task_size = sizeof(struct pause),
      .step = pause_step },
    { .name = "unpause",
      .timeout_ms = REQUEST_QUICK_MS,
      .arguments = pause_arguments,
      .task_size = sizeof(struct pause),
      .step = unpause_step },
    { .name = NULL },
};
