/*
 * primary.c - the active primary (R8, R16).
 *
 * A server becomes writable only with a valid lease and an armed guard under the current token. A start as primary also
 * needs an ELECT or RESTART that is newer than the last time the server was seen not running.
 */
#include "core/node/facts/facts.h"
#include "core/node/facts/high_water.h"
#include "core/node/facts/permission.h"
#include "core/node/roles/roles.h"
#include "core/node/steps/conf.h"
#include "core/node/steps/guard.h"
#include "core/node/steps/steps.h"

static bool conf_current(const struct pg_status *pg, const struct pg_conf *conf)
{
    return pg->conf_present && pg->conf.upstream == conf->upstream && token_is(pg->conf.token, conf->token) &&
           pg->conf.requirement_version == conf->requirement_version && pg->conf.agent_only == conf->agent_only &&
           pg->conf.sync_count == conf->sync_count && pg->conf.sync_name_count == conf->sync_name_count &&
           memcmp(pg->conf.sync_names, conf->sync_names, sizeof conf->sync_names) == 0 &&
           strcmp(pg->conf.awaited_slots, conf->awaited_slots) == 0;
}

/* Puts the settings of the newest requirement in force on a primary that may go on. */
static void keep_primary(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    struct pg_conf conf;

    if (view->pg.conf_present && sync_set_names_former(turn->cluster, &view->pg)) {
        /* With the new settings, the former server would confirm commits under the node's name (R7). */
        turn->care.chore = CHORE_FORMER_SLOT;
        node_because(turn, WHY_PRIMARY_SLOTS, "the former server of a readmitted node is still connected: stop it");
        return;
    }
    node_conf_primary(turn, &conf);
    if (node_rescues_commits(turn, &conf))
        return;
    if (!view->pg.conf_present) {
        (void)node_want(turn, ACT_ADOPT, START_TIMEOUT_US, &conf);
        node_because(turn, WHY_PRIMARY_ADOPT, NULL);
    } else if (!conf_current(&view->pg, &conf) || !view->pg.conf_loaded) {
        (void)node_want(turn, ACT_CONFIGURE, RELOAD_TIMEOUT_US, &conf);
        node_because(turn, WHY_PRIMARY_CONFIGURE, NULL);
    } else {
        turn->care.chore = CHORE_PRIMARY;
        node_because(turn, WHY_PRIMARY, NULL);
    }
}

/* A pause is a lease without end. After the pause this holds until the guard is armed again (R17). */
static bool lease_without_end(const struct node_turn *turn)
{
    enum pause_state pause = turn->cluster->pause;

    return pause == PAUSE_ON ||
           (pause == PAUSE_ENDING && turn->view->guard_alive && turn->view->guard_mode == WISH_PAUSED);
}

/*
 * No majority renews the lease, so the server stops before the lease ends. A fast shutdown would end the waits of
 * commits that no standby has confirmed. Other sessions could read their rows for some milliseconds, and the failover
 * may lose them. An immediate shutdown never shows them (R47).
 */
static void give_up(struct node_turn *turn)
{
    int64_t left_us = lease_kill_at_us(&turn->view->lease) + node_module_grace_us(turn->view) - turn->now_us;

    turn->plan->trouble = TROUBLE_GIVING_UP;
    if (node_commits_may_wait(turn->cluster, &turn->view->pg)) {
        node_kill(turn, WHY_PRIMARY_GIVE_UP);
        return;
    }
    node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL)->stop_fast_us = left_us > 0 ? left_us : 0;
    node_because(turn, WHY_PRIMARY_GIVE_UP, NULL);
}

static void primary_running(struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    if (view->pg.timeline.no != 0 && view->pg.timeline.no != turn->cluster->primary.timeline.no) {
        node_kill(turn, WHY_UNPERMITTED_PRIMARY);
        return;
    }
    if (high_water_check(view).is_short) {
        node_kill(turn, WHY_WAL_DAMAGED); /* its crash recovery has ended earlier than pg_waldump did */
        return;
    }
    if (lease_without_end(turn)) {
        keep_primary(turn);
        return;
    }
    if (node_lease_missed(turn)) {
        turn->plan->trouble = TROUBLE_GIVING_UP;
        node_kill(turn, WHY_PRIMARY_NO_LEASE);
        return;
    }
    int64_t give_up_us = lease_give_up_at_us(&view->lease) + node_module_grace_us(view);
    if (view->lease.end_us != 0 && turn->now_us >= give_up_us) {
        give_up(turn);
        return;
    }
    if (view->lease.end_us != 0 && give_up_us < turn->plan->wake_at_us)
        turn->plan->wake_at_us = give_up_us;
    turn->care.trouble = TELLS_ALL;
    if (turn->cluster->pause == PAUSE_ENDING && node_guard_armed(turn) && !turn->view->pause_noted)
        node_propose(turn, COMMAND_PAUSE)->pause = (struct command_pause){
            .state = PAUSE_OFF,
            .pause_version = turn->cluster->pause_version,
            .token = turn->cluster->token,
        };
    keep_primary(turn);
    node_module_shorten_lease(turn);
    turn->plan->module_closed = node_module_is_closed(turn);
}

static void primary_down(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    struct pg_conf conf;

    if (node_acts(view, ACT_START_PRIMARY)) {
        /* The start is under way, or no status query has shown its result yet. This is no trouble. */
        node_because(turn, WHY_PRIMARY_RESTART, NULL);
        return;
    }
    /* The leader starts a server in place that is only down. After a crash it prefers a standby. */
    turn->plan->trouble = view->stop_watched && view->restart != RESTART_START ? TROUBLE_STOPPED : TROUBLE_DOWN;
    if (turn->cluster->primary.permitted_at <= view->stopped_at) {
        if (view->acting == ACT_NONE)
            turn->plan->guard = WISH_STANDBY;
        node_because(turn, WHY_PRIMARY_DOWN, NULL);
        return;
    }
    turn->plan->trouble = TROUBLE_NONE;
    node_conf_detached(turn, &conf);
    conf.agent_only = conf.sync_count > 0;
    if (!directory_is(view->directory, turn->cluster->primary.directory))
        node_because(turn, WHY_DIRECTORY, "its data directory is not the one that the cluster knows");
    else if (!node_may_start_in_place(turn))
        return;
    else if (!node_lease_valid(turn))
        node_because(turn, WHY_ELECTED_LEASE, NULL);
    else if (!node_guard_armed(turn))
        node_await_guard(turn);
    else {
        struct pg_action *start = node_want(turn, ACT_START_PRIMARY, node_limit_us(turn, WAIT_PRIMARY_RECOVERS), &conf);
        start->confirm_us = RELOAD_TIMEOUT_US;
        if (node_replayed_own_wal(view, turn->cluster))
            start->timeline = view->pg.timeline;
        node_because(turn, WHY_PRIMARY_RESTART, NULL);
    }
}

void node_primary(struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    assert(cluster_is_primary(turn->cluster, view->node_id) && turn->cluster->primary.phase == PRIMARY_ACTIVE);
    turn->plan->lease = true;
    node_arm_guard(turn);
    switch (view->pg.state) {
    case PG_PRIMARY:
        primary_running(turn);
        break;
    case PG_ORPHANS:
        if (view->acting == ACT_START_PRIMARY && view->acted_at_us == 0) {
            node_because(turn, WHY_PRIMARY_RESTART, NULL); /* a try has failed, and the action may have another one */
            break;
        }
        /* The last processes of a server that stops for a restart end a moment later. That is no crash. */
        turn->plan->trouble = view->restart == RESTART_START ? TROUBLE_NONE : TROUBLE_STOPPED;
        node_kill(turn, WHY_PRIMARY_DOWN);
        break;
    case PG_STOPPED:
        primary_down(turn);
        break;
    case PG_STANDBY:
        /*
         * Another program started the server, and standby.signal made it a standby. It needs a new permission to start
         * as primary.
         */
        if (view->acting == ACT_NONE) {
            turn->plan->trouble = TROUBLE_STOPPED;
            node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL)->stop_fast_us = 5000000;
        }
        node_because(turn, WHY_PRIMARY_DOWN, "its PostgreSQL runs as a standby");
        break;
    case PG_ABSENT:
        turn->plan->trouble = TROUBLE_STOPPED;
        node_because_no_data(turn);
        break;
    case PG_STARTING:
    case PG_UNKNOWN:
        node_because(turn, WHY_PRIMARY_RESTART, NULL);
        break;
    }
}
