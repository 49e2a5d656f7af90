/*
 * standby.c - a member that is not the primary: start, compare, follow, rewind, clone (G3, G7).
 *
 * A standby is pointed at a primary only once its own end of WAL lies on that primary's history. PostgreSQL compares
 * bare LSNs, so a diverged standby would confirm commits that it does not have (R6). The settings file names the
 * primary and the token under which the standby was pointed at it. While that token is current, the histories are not
 * compared again, since streaming only extends the WAL. Its last record is compared before each start (comparison.h).
 */
#include "core/node/facts/facts.h"
#include "core/node/facts/lineage.h"
#include "core/node/facts/repair.h"
#include "core/node/roles/rejoin.h"
#include "core/node/roles/roles.h"
#include "core/node/steps/await.h"
#include "core/node/steps/conf.h"
#include "core/node/steps/keep.h"
#include "core/node/steps/steps.h"

#define PROMOTION_FIRST_US 1500000 /* from the election */

/* What an operator can do about a server that ends in recovery. This depends on the repairs that `rejoin` allows. */
static const char *standby_advise_repair(const struct node_view *view)
{
    if (view->repair.tried == ACT_CLONE)
        return "its recovery fails at each start, even after a clone: see the server's log";
    if (view->rejoin == REJOIN_FOLLOW)
        return "its recovery fails at each start, and rejoin=follow allows no repair: see the server's log";
    return "its recovery fails at each start, and rejoin=rewind allows no automatic clone: see the server's log";
}

static void standby_explain_start(struct node_turn *turn)
{
    bool broken = repair_due(&turn->view->repair);

    if (broken)
        node_because(turn, WHY_STANDBY_BROKEN, standby_advise_repair(turn->view));
    else if (turn->view->failed_kind == ACT_START_STANDBY && turn->view->failed_count > REPAIR_TRIES)
        node_because(turn, WHY_STANDBY_START, "its server fails at each start, with the error that status shows");
    else
        node_because(turn, WHY_STANDBY_START, NULL);
}

/*
 * The data directory was rewound, cloned or restored, and the log or the primary does not know its new identity yet. If
 * the standby attached now, the primary would count its confirmations for the old directory, which no longer exists
 * (R37).
 */
static bool standby_awaits_identity(struct node_turn *turn)
{
    const struct report *primary = node_primary_report(turn);
    uint64_t known_at = turn->view->directory_at;

    /* A directory that is marked as an unpermitted primary's is never announced, and never attached. */
    if (directory_is_unpermitted(turn->view->directory))
        return false;
    if (directory_is(turn->view->directory, turn->self->directory) &&
        (known_at <= turn->cluster->primary.permitted_at || known_at == turn->view->directory_told_at ||
         (primary && primary->applied >= known_at)))
        return false;
    node_because(turn, WHY_STANDBY_COMPARE, "its data directory is new, and the primary does not know it yet");
    return true;
}

/* To read the WAL of a crashed primary is much faster than to replay it, and before a rewind the replay is in vain. */
static bool standby_reads_first(const struct node_view *view)
{
    return view->pg.was_primary && !view->pg.end_final && !view->pg.unstarted_copy && view->failed_count == 0 &&
           !node_acts(view, ACT_START_STANDBY);
}

/*
 * The old primary lets its successor go first, for a moment. Its start would compete with the promotion and the tail,
 * and is in vain if the new history asks for a rewind. But the first commits may need this node.
 */
static bool standby_awaits_promotion(const struct node_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct requirement *newest = cluster_requirement(cluster);

    return cluster->operation.kind != OPERATION_NONE && cluster->operation.from == turn->view->node_id &&
           turn->view->pg.was_primary && newest && (newest->k == 0 || newest->count > newest->k) &&
           (turn->view->elected_since_us == 0 || turn->now_us - turn->view->elected_since_us < PROMOTION_FIRST_US);
}

static void standby_start_server(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    struct pg_conf conf;
    enum comparison comparison = standby_is_attached(turn) ? COMPARE_FOLLOW : standby_compare_wal(turn);

    /* Data that is kept is started without an upstream, so that an operator can read it. */
    if (comparison == COMPARE_DIVERGED && (!node_keeps_data(turn) || view->pg.needs_wal || node_closed(turn))) {
        standby_rejoin_diverged(turn);
        return;
    }
    if (standby_repair_recovery(turn) || standby_awaits_identity(turn))
        return;
    /* A crashed primary waits for this end of WAL (in_place.c), and a replay would take longer to find it. */
    if (view->pg.stored.reading && view->primary && view->primary->pg_state == PG_STOPPED) {
        node_because(turn, WHY_STANDBY_START, "reads the end of its WAL from disk first");
        return;
    }
    if (standby_awaits_promotion(turn)) {
        node_because(turn, WHY_STANDBY_COMPARE, "waits for the promotion of the new primary");
        return;
    }
    bool rewound =
        token_is(view->rewound_under, turn->cluster->primary.token) && !directory_is_unpermitted(view->directory);
    bool follow = comparison == COMPARE_FOLLOW || (rewound && comparison != COMPARE_DIVERGED);
    if (!follow && view->pg.needs_wal) {
        node_because(turn, WHY_STANDBY_COMPARE, "needs WAL from a primary after its rewind");
        return;
    }
    if (follow && (node_awaits_replay(turn) || node_awaits_comparison(turn)))
        return;
    if (follow) {
        node_conf_follow(turn, &conf);
        struct pg_action *start = node_want(turn, ACT_START_STANDBY, node_limit_us(turn, WAIT_STANDBY_STARTS), &conf);
        start->timeline = turn->cluster->primary.timeline;
        start->cut_wal = view->pg.needs_wal && !standby_is_attached(turn);
        /* A server that takes no login may need WAL that is gone. So the action ends, and a clone can follow. */
        start->confirm_us = RELOAD_TIMEOUT_US;
    } else if (node_closed(turn)) {
        if (node_read_stopped(turn, WHY_STANDBY_COMPARE))
            node_because(turn, WHY_STANDBY_COMPARE, NULL);
        return;
    } else if (standby_reads_first(view)) {
        (void)node_read_stopped(turn, WHY_STANDBY_COMPARE);
        node_because(turn, WHY_STANDBY_COMPARE, "reads the WAL of its crashed server from disk");
        return;
    } else {
        node_conf_detached(turn, &conf);
        node_want(turn, ACT_START_STANDBY, node_limit_us(turn, WAIT_STANDBY_STARTS), &conf)->confirm_us =
            CONFIRM_TIMEOUT_US;
    }
    standby_explain_start(turn);
}

/*
 * After a rewind the server needs WAL before it accepts connections. It was started without an upstream, under a fence,
 * or for a former primary. So it would wait for ever: it is started again, or rewound again.
 */
static void standby_await_start(struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    if (view->pg.state != PG_STARTING || !view->pg.needs_wal || standby_is_attached(turn) ||
        standby_compare_wal(turn) == COMPARE_UNKNOWN) {
        standby_explain_start(turn);
        return;
    }
    node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL)->stop_fast_us = 10000000;
    node_because(turn, WHY_STANDBY_START, "starts again, with a connection to the present primary");
}

static void follow_or_rework(struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;
    struct pg_conf conf;

    switch (node_follows_predecessor(turn) ? COMPARE_FOLLOW : standby_compare_wal(turn)) {
    case COMPARE_FOLLOW:
        if (standby_awaits_identity(turn) || node_awaits_replay(turn) || node_awaits_comparison(turn))
            break;
        turn->care.chore = CHORE_STAGGER;
        node_conf_follow(turn, &conf);
        (void)node_want(turn, ACT_CONFIGURE, RELOAD_TIMEOUT_US, &conf);
        node_because(turn, WHY_STANDBY_FOLLOW, NULL);
        break;
    case COMPARE_DIVERGED:
        standby_rejoin_diverged(turn);
        break;
    case COMPARE_UNKNOWN:
        node_conf_detached(turn, &conf);
        /* If the settings are not loaded, the server has read the file before it was last written. */
        bool detached = pg->conf_present && pg->conf.upstream == 0 && pg->conf_loaded && !pg->receiver;
        if ((!detached || pg->end_hidden) && node_closed(turn)) {
            (void)node_read_stopped(turn, WHY_STANDBY_COMPARE);
            break;
        }
        if (!detached)
            (void)node_want(turn, ACT_DETACH, CONFIRM_TIMEOUT_US, &conf);
        turn->plan->query_status = true;
        node_because(turn, WHY_STANDBY_COMPARE, NULL);
        break;
    }
}

/* Its WAL lies on the primary's history, but for a part of a record. The next start follows the primary. */
static bool standby_drops_torn_record(struct node_turn *turn)
{
    const struct report *primary = node_primary_report(turn);
    struct pg_conf conf;

    if (turn->view->pg.torn_end.at == 0 || !primary || repair_due(&turn->view->repair) ||
        !(standby_is_attached(turn) || standby_compare_wal(turn) == COMPARE_FOLLOW))
        return false;
    node_conf_follow(turn, &conf);
    return standby_awaits_identity(turn) || (turn->view->pg.state == PG_STOPPED && node_awaits_comparison(turn)) ||
           node_drops_torn_record(turn, &primary->history, &conf);
}

void node_standby(struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    assert(!cluster_fenced(turn->cluster) && turn->cluster->primary.node_id != view->node_id);
    /* The report under this election's fence is kept: compared_by_election() still needs it. */
    if (token_is(view->fence.token, turn->cluster->primary.token))
        turn->plan->fence = view->fence;
    if (node_may_become_primary(view)) {
        node_kill(turn, WHY_UNPERMITTED_PRIMARY);
        return;
    }
    bool rewinding = view->acting == ACT_REWIND;
    bool unknown =
        view->pg.state == PG_STARTING && view->acting != ACT_START_STANDBY && !rewinding && !view->pg_started_standby;
    if (unknown) {
        node_kill(turn, WHY_STANDBY_START);
        node_because(turn, WHY_STANDBY_START, "stops a server that has not finished its start, and starts it again");
        return;
    }
    turn->plan->guard = WISH_STANDBY;
    turn->care.trouble = TELLS_FULL_DISK;
    if (rewinding && node_pg_runs(&view->pg)) {
        /*
         * The rewind itself runs this server. After an unclean stop, the server first finishes its crash recovery,
         * alone, as a standby or in single-user mode.
         */
        node_because(turn, WHY_STANDBY_REWIND, "finishes crash recovery before the rewind");
        return;
    }
    if (node_timeline_unknown(turn->cluster, &view->pg)) {
        if (cluster_may_reserve(turn->cluster, view->pg.timeline))
            node_because(turn, WHY_TIMELINE_UNKNOWN, NULL);
        else
            node_because_of(turn, WHY_TIMELINE_UNKNOWN, PROBLEM_STANDBY_DIVERGED,
                            "its timeline does not belong to the cluster");
        return;
    }
    if (node_replaces_damaged(turn) || (!standby_may_be_twin(turn) && node_keeps_own_wal(turn)) ||
        standby_replace_data(turn) || standby_drops_torn_record(turn))
        return;
    switch (view->pg.state) {
    case PG_ABSENT:
        standby_rejoin_absent(turn);
        break;
    case PG_STOPPED:
        standby_start_server(turn);
        break;
    case PG_ORPHANS:
        node_end_orphans(turn, WHY_STANDBY_START);
        break;
    case PG_STANDBY:
        if (node_restart_for_parameters(turn))
            break;
        if (!standby_is_attached(turn))
            follow_or_rework(turn);
        else if (!node_restarts_stuck(turn))
            turn->care.chore = CHORE_STANDBY;
        break;
    case PG_STARTING:
    case PG_PRIMARY:
    case PG_UNKNOWN:
        standby_await_start(turn);
        turn->care.chore = CHORE_START;
        break;
    }
    turn->care.catches_up = true;
}
