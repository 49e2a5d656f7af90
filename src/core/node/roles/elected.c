/*
 * elected.c - the elected node until its promotion (G1.7, G3.19; R8, R16).
 *
 * Its server is promoted only with the settings of the new token, the elected position, a valid lease and an armed
 * guard. If the promotion fails or takes too long, the leader fences the node and elects again.
 */
#include "core/node/facts/bridge.h"
#include "core/node/facts/facts.h"
#include "core/node/facts/high_water.h"
#include "core/node/facts/permission.h"
#include "core/node/facts/tail.h"
#include "core/node/roles/roles.h"
#include "core/node/steps/conf.h"
#include "core/node/steps/guard.h"
#include "core/node/steps/steps.h"
#include "core/words/units.h"

#define REPLAY_TOLD_BYTES (16u << 20)

static bool on_position(const struct node_turn *turn)
{
    const struct primary *primary = &turn->cluster->primary;
    const struct pg_status *pg = &turn->view->pg;

    return pg->end_final && pg->timeline.no == primary->from_timeline.no && pg->end.at >= primary->position.at &&
           directory_is(turn->view->directory, primary->directory);
}

/* The elected position may be only a lower bound, so the high-water mark counts too, unless a loss was accepted. */
static bool elected_lacks_wal(const struct node_turn *turn)
{
    const struct wal_check check = high_water_check(turn->view);

    return check.broken || (check.is_short && !turn->cluster->operation.overrides.accepted);
}

static void elected_fail(struct node_turn *turn)
{
    turn->plan->trouble = TROUBLE_FAILED;
    node_because(turn, WHY_ELECTED_FAILED, "its WAL on disk is not what it was elected with");
}

/* PostgreSQL first replays all WAL that it has received. This may take long, and people should know why. */
static void elected_because_promote(struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;
    char text[64] = "";

    if (pg->replayed.at != 0 && pg->end.at > pg->replayed.at + REPLAY_TOLD_BYTES) {
        (void)text_print(text, sizeof text, "it still has to replay %s of WAL",
                         bytes_text((int64_t)(pg->end.at - pg->replayed.at)).text);
    }
    node_because(turn, WHY_ELECTED_PROMOTE, text);
}

/* The server has its settings and the position. It becomes the primary with a lease and an armed guard. */
static void elected_promote(struct node_turn *turn, const struct pg_conf *conf, bool stopped)
{
    const struct primary *primary = &turn->cluster->primary;

    if (turn->view->taken.no == primary->timeline.no) {
        node_propose(turn, COMMAND_RESERVE)->reserve = (struct command_reserve){ primary->timeline, primary->token };
        node_because(turn, WHY_ELECTED_PROMOTE, "the archive has its timeline already, so it asks for the next one");
    } else if (!node_lease_valid(turn)) {
        node_because(turn, WHY_ELECTED_LEASE, NULL);
    } else if (!node_guard_armed(turn)) {
        node_await_guard(turn);
    } else {
        struct pg_action *promote =
            node_want(turn, ACT_PROMOTE, stopped ? node_limit_us(turn, WAIT_PRIMARY_RECOVERS) : START_TIMEOUT_US, conf);
        promote->timeline = primary->timeline;
        promote->position = primary->position;
        promote->bridge_below = elected_find_bridge_limit(turn->view, turn->cluster);
        promote->stopped = stopped;
        promote->tail = node_find_tail(turn);
        elected_because_promote(turn);
    }
}

/*
 * No session can confirm the settings of the elected server, or its end of WAL. That is read from disk. A start puts
 * the settings in force, and the WAL stays as it is.
 */
static void elected_closed(struct node_turn *turn, const struct pg_conf *conf)
{
    if (!node_read_stopped(turn, WHY_ELECTED_CONFIGURE))
        return;
    if (on_position(turn))
        elected_promote(turn, conf, true);
    else
        elected_fail(turn);
}

/*
 * Promotes the elected standby. Before that it needs, in this order: no upstream, its settings, the position, a lease,
 * and an armed guard.
 */
static void elected_standby(struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;
    struct pg_conf conf;

    node_conf_detached(turn, &conf);
    bool detached = pg->conf_present && pg->conf.upstream == 0 && !pg->receiver;
    bool configured =
        detached && pg->conf.requirement_version == conf.requirement_version && token_is(pg->conf.token, conf.token) &&
        pg->conf_loaded &&
        (pg->torn_end.at == 0 || memcmp(pg->conf.sync_names, conf.sync_names, sizeof conf.sync_names) == 0);
    /* PostgreSQL would end the server instead of promoting it. */
    if (!node_acts(turn->view, ACT_PROMOTE) && node_restart_for_parameters(turn))
        return;
    /* A server writes the first record of its new timeline before it stops answering as a standby. */
    bool on_its_way = node_acts(turn->view, ACT_PROMOTE) && pg->timeline.no == turn->cluster->primary.timeline.no;
    if (pg->timeline.no > turn->cluster->primary.from_timeline.no && !on_its_way) {
        /*
         * The server was promoted, by raftmgr or by hand, and died before this was reported. Its data is no longer what
         * was elected.
         */
        turn->plan->trouble = TROUBLE_FAILED;
        node_because(turn, WHY_ELECTED_FAILED, NULL);
    } else if (node_acts(turn->view, ACT_PROMOTE)) {
        elected_because_promote(turn); /* no session may tell more before its end */
    } else if (configured ? pg->end_hidden && !on_position(turn) : node_closed(turn)) {
        elected_closed(turn, &conf);
    } else if (!configured) {
        (void)node_want(turn, detached ? ACT_CONFIGURE : ACT_DETACH, CONFIRM_TIMEOUT_US, &conf);
        node_because(turn, WHY_ELECTED_CONFIGURE, NULL);
    } else if (!on_position(turn)) {
        turn->plan->query_status = true;
        node_because(turn, WHY_ELECTED_POSITION, NULL);
    } else {
        elected_promote(turn, &conf, false);
    }
}

static void elected_promoted(struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;

    if ((pg->timeline.no != 0 && pg->timeline.no != turn->cluster->primary.timeline.no) || node_promoted_early(turn)) {
        turn->plan->trouble = TROUBLE_FAILED;
        node_kill(turn, WHY_ELECTED_FAILED);
        return;
    }
    /*
     * The daemon enforces the deadline too, since the guard may just have died. After a restart of the daemon, the
     * deadline is the one on the guard's page (R10).
     */
    bool valid = node_lease_valid(turn);
    bool vouched = valid || (!node_lease_missed(turn) && node_guard_armed(turn));
    int64_t kill_at_us = valid ? lease_kill_at_us(&turn->view->lease) : turn->view->guard_kill_at_us;
    if (!vouched || turn->now_us >= kill_at_us) {
        node_kill(turn, WHY_PRIMARY_NO_LEASE);
        return;
    }
    if (kill_at_us < turn->plan->wake_at_us)
        turn->plan->wake_at_us = kill_at_us;
    node_because(turn, WHY_PROMOTED, NULL);
    if (pg->history.count == 0) {
        /*
         * The history says where the new timeline begins, and standbys are compared with it. A restarted daemon does
         * not know the history before PostgreSQL has answered.
         */
        turn->plan->query_status = true;
        return;
    }
    node_propose(turn, COMMAND_PROMOTED)->promoted = (struct command_promoted){
        .token = turn->cluster->token,
        .timeline = pg->timeline,
        .begin = pg->history.rows[pg->history.count - 1].end,
        .stamp = pg->history.rows[pg->history.count - 1].stamp,
    };
}

void node_elected(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    struct pg_conf conf;

    assert(cluster_is_primary(turn->cluster, view->node_id) && turn->cluster->primary.phase == PRIMARY_ELECTED);
    turn->plan->lease = true;
    /* The report under the fence is kept: members that compare their WAL with it may still need it. */
    turn->plan->fence = view->fence;
    node_arm_guard(turn);
    node_conf_detached(turn, &conf);
    /* Other data has come up in place of the elected one. The standbys follow already, and would take its WAL. */
    bool replaced = (view->pg.state == PG_STOPPED || view->pg.state == PG_STANDBY) &&
                    !directory_is(view->directory, turn->cluster->primary.directory);
    if (replaced || token_is(view->promote_failed, turn->cluster->token)) {
        turn->plan->trouble = TROUBLE_FAILED;
        turn->plan->lease = false;
        /* A promotion cannot be taken back: a server that is still a standby may become writable at any moment. */
        if (node_pg_runs(&view->pg))
            node_kill(turn, WHY_ELECTED_FAILED);
        else
            node_because(turn, WHY_ELECTED_FAILED, NULL);
        return;
    }
    if (elected_lacks_wal(turn) && !node_may_become_primary(view)) {
        elected_fail(turn);
        return;
    }
    switch (view->pg.state) {
    case PG_PRIMARY:
        elected_promoted(turn);
        break;
    case PG_STANDBY:
        elected_standby(turn);
        break;
    case PG_STOPPED:
        if (view->pg.timeline.no == turn->cluster->primary.timeline.no) {
            /* The server was promoted and then died. It cannot be started under this election again. */
            turn->plan->trouble = TROUBLE_FAILED;
            node_because(turn, WHY_ELECTED_FAILED, NULL);
            break;
        }
        if (node_closed(turn)) {
            elected_closed(turn, &conf);
            break;
        }
        /* An old primary that is elected again starts as a standby too, since it needs a new timeline (R32). */
        node_want(turn, ACT_START_STANDBY, node_limit_us(turn, WAIT_STANDBY_STARTS), &conf)->confirm_us =
            CONFIRM_TIMEOUT_US;
        node_because(turn, WHY_ELECTED_START, NULL);
        break;
    case PG_ORPHANS:
        node_kill(turn, WHY_ELECTED_START);
        break;
    case PG_ABSENT:
        turn->plan->trouble = TROUBLE_FAILED;
        node_because_no_data(turn);
        break;
    case PG_STARTING:
    case PG_UNKNOWN:
        node_because(turn, WHY_ELECTED_START, NULL);
        break;
    }
}
