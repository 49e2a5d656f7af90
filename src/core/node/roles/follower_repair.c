/*
 * follower_repair.c - when a node of a standby cluster may give up WAL, and the settings with which it then follows.
 *
 * The source must not be able to erase the copy. So a rewind is automatic only after what looks like a failover of the
 * source, and only one node at a time is rewound or cloned (G11.3, G11.4).
 */
#include "core/node/facts/facts.h"
#include "core/node/facts/keeping.h"
#include "core/node/facts/slots.h"
#include "core/node/facts/source_watch.h"
#include "core/node/roles/follower.h"
#include "core/node/steps/conf.h"
#include "core/node/steps/keep.h"
#include "core/node/steps/steps.h"

#define REWIND_TRIES 3
#define STREAM_SEEN_LATE_US INT64_C(12000000) /* a receiver notices a dead source only after its timeout */

void follower_because(struct node_turn *turn, enum source_state state)
{
    static const enum why reasons[] = {
        [FOLLOW_STARTING] = WHY_FOLLOWER_CONNECTS,  [FOLLOW_STREAMING] = WHY_FOLLOWS_SOURCE,
        [FOLLOW_ARCHIVE] = WHY_FOLLOWS_SOURCE,      [FOLLOW_UNREACHED] = WHY_SOURCE_UNREACHED,
        [FOLLOW_REFUSED] = WHY_SOURCE_REFUSES,      [FOLLOW_NO_PRIMARY] = WHY_SOURCE_UNREACHED,
        [FOLLOW_OTHER_SYSTEM] = WHY_SOURCE_DIFFERS, [FOLLOW_DIVERGED] = WHY_SOURCE_DIFFERS,
        [FOLLOW_DIFFERENT] = WHY_SOURCE_DIFFERS,    [FOLLOW_WAL_GONE] = WHY_SOURCE_LACKS_WAL,
        [FOLLOW_UNCOMPARED] = WHY_SOURCE_LACKS_WAL, [FOLLOW_STALLED] = WHY_SOURCE_REFUSES,
        [FOLLOW_UNUSABLE] = WHY_FOLLOWER_UNUSABLE,  [FOLLOW_REPAIRING] = WHY_FOLLOWER_REPAIRS,
        [FOLLOW_HELD] = WHY_FOLLOWER_HELD,
    };

    turn->plan->source = state;
    node_because(turn, reasons[state], NULL);
}

static uint64_t follower_hash_host(const struct node_turn *turn)
{
    return node_mix_text(NODE_MIX_BEGIN, turn->view->source.look.host);
}

bool follower_used_host(const struct node_turn *turn)
{
    return turn->view->pg.conf.source - follower_hash_host(turn) <= 1;
}

/* One more marks a connection that demands the host's proof (core/trust/protection.h). */
static uint64_t follower_hash_login(const struct node_turn *turn)
{
    return follower_hash_host(turn) + (strstr(turn->view->source.look.conninfo, "channel_binding=require") != NULL);
}

bool follower_used_login(const struct node_turn *turn)
{
    return turn->view->pg.conf.source == follower_hash_login(turn);
}

void follower_conf(const struct node_turn *turn, struct pg_conf *conf)
{
    const struct source_link *link = &turn->cluster->following.link;

    node_conf_detached(turn, conf);
    conf->source = follower_hash_login(turn);
    if (link->archive[0]) {
        conf->upstream = UPSTREAM_ARCHIVE;
        (void)text_copy(conf->upstream_conninfo, sizeof conf->upstream_conninfo, link->archive);
        return;
    }
    conf->upstream = UPSTREAM_SOURCE;
    conf->no_archive = true;
    conf->connects_once = !turn->view->pg.needs_wal;
    (void)text_copy(conf->upstream_conninfo, sizeof conf->upstream_conninfo, turn->view->source.look.conninfo);
    (void)text_copy(conf->slot, sizeof conf->slot, source_slot(link->tag, turn->view->node_id).text);
    (void)text_copy(conf->name, sizeof conf->name, conf->slot);
}

bool follower_has_source(const struct node_turn *turn)
{
    const struct source_look *look = source_recent_look(turn->view, turn->cluster, turn->now_us);

    return look && look->answer == ANSWER_GIVEN && look->conninfo[0] && cluster_is_at_rest(turn->cluster) &&
           look->system_identifier == turn->cluster->system_identifier;
}

static void follower_propose(struct node_turn *turn, enum follow_step step)
{
    struct command_follow *follow = &node_propose(turn, COMMAND_FOLLOW)->follow;

    follow->step = step;
    follow->token = turn->cluster->token;
    follow->based_on = turn->cluster->following.repairing_at;
}

/* Counts the other data nodes, or only those that have reported consistent data since this cluster version. */
static uint32_t follower_count_others(const struct node_turn *turn, bool usable, uint64_t since)
{
    const struct cluster *cluster = turn->cluster;
    uint32_t count = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *other = &cluster->members[i];
        const struct report *report = turn->view->reports[i];
        if (other == turn->self || other->kind != NODE_DATA || !other->registered || other->being_removed)
            continue;
        count += !usable || (report && report->source.usable && report->pg_state == PG_STANDBY &&
                             !report_hangs(report) && report->applied >= since);
    }
    return count;
}

bool follower_may_replace_data(struct node_turn *turn)
{
    const int32_t repairing = turn->cluster->following.repairing;

    if (source_data_is_usable(turn->view, turn->cluster) && follower_count_others(turn, false, 0) > 0 &&
        follower_count_others(turn, true, turn->cluster->following.repairing_at) == 0) {
        /* This has become the last copy, so the others have to be repaired first. */
        if (repairing == turn->view->node_id && follower_count_others(turn, true, 0) == 0)
            follower_propose(turn, STEP_RELEASE);
        return false;
    }
    if (repairing == 0)
        follower_propose(turn, STEP_CLAIM);
    return repairing == turn->view->node_id && turn->view->source.inquiry.question.prepares_copy;
}

void follower_end_repair(struct node_turn *turn)
{
    const enum source_state state = turn->plan->source;

    if (turn->cluster->following.repairing == turn->view->node_id && state != FOLLOW_REPAIRING &&
        state != FOLLOW_STARTING && !reinit_clones(&turn->self->reinit))
        follower_propose(turn, STEP_RELEASE);
}

void follower_want_copy(struct node_turn *turn, enum act_kind kind)
{
    const struct source_look *look = &turn->view->source.look;
    struct pg_conf conf;

    follower_conf(turn, &conf);
    struct pg_action *action = node_want(turn, kind, node_limit_us(turn, WAIT_STANDBY_COPIES), &conf);
    action->no_backup = turn->view->from_backup;
    action->last_try = true;
    action->source_history = look->history;
    (void)text_copy(action->source_conninfo, sizeof action->source_conninfo, look->conninfo);
    turn->plan->forget_directory = turn->view->acting == ACT_NONE;
}

/*
 * Returns whether the fork looks like a restore. In a failover, a server that was running as a standby is promoted.
 * A restored one was started since, and either has lost WAL that it had sent, or ends where a backup does.
 */
static bool follower_suspects_restore(const struct node_turn *turn)
{
    const struct source_memory *memory = &turn->view->source;
    const int64_t started_us = memory->looked_at_us - (int64_t)memory->look.uptime_ms * 1000;
    const bool restarted = memory->streamed_us == 0 || started_us > memory->streamed_us - STREAM_SEEN_LATE_US;

    return memory->look.recovered_to_target ||
           (restarted && (follower_used_host(turn) || memory->look.forks_at_segment));
}

static bool follower_rewinds_unasked(const struct node_turn *turn, struct lsn fork)
{
    const struct cluster *cluster = turn->cluster;
    const struct node_view *view = turn->view;
    const struct source_look *look = &view->source.look;
    const struct wal_point end = view->source.inquiry.question.end;
    const bool shallow = end.lsn.at - fork.at <= cluster->policy.maximum_lag_on_failover_bytes;
    const bool own = lsn_cmp(fork, cluster->following.demoted_at) <= 0;
    const bool shares_history = look->match == MATCH_SAME || view->pg.needs_wal;

    if (view->rejoin == REJOIN_FOLLOW)
        return false;
    /* The rewind would remove more WAL than a failover may lose, or WAL that this cluster wrote. */
    if (!shallow || own)
        return false;
    const bool source_failed_over =
        shares_history && look->end.timeline.no > end.timeline.no && !follower_suspects_restore(turn);
    if (!source_failed_over)
        return false;
    const bool another_copy_remains =
        follower_count_others(turn, false, 0) > 0 && !node_is_last_copy(turn, GIVE_UP_WAL);
    return another_copy_remains;
}

static bool follower_rewind_fails(const struct node_turn *turn)
{
    const struct source_memory *memory = &turn->view->source;

    return token_is(memory->rewinds_under, turn->cluster->token) && memory->failed_rewinds >= REWIND_TRIES;
}

/* A shutdown makes a restartpoint, so ACT_SLOTS first has to tell the server to keep its WAL. */
static bool follower_awaits_keeping(const struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    return slots_are_known(&view->pg) && view->pg.answering && !view->slots_failed &&
           (!view->keeps_wal || view->acting == ACT_SLOTS);
}

bool follower_rewinds(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const struct source_look *look = &view->source.look;
    const struct lsn fork = source_find_fork(&view->source.inquiry.question, look).at;

    if (!source_allows_rewind(view) || follower_rewind_fails(turn) || reinit_clones(&turn->self->reinit) ||
        !(cluster_lets_rewind(turn->cluster, turn->self, look->end.timeline) || follower_rewinds_unasked(turn, fork)))
        return false;
    turn->plan->source = FOLLOW_REPAIRING;
    if (!follower_may_replace_data(turn) || !look->checkpointed || follower_awaits_keeping(turn))
        return false;
    if (view->pg.needs_wal || node_read_stopped(turn, WHY_FOLLOWER_REPAIRS)) {
        follower_want_copy(turn, ACT_REWIND);
        turn->plan->action.fork = fork;
    }
    return true;
}

bool follower_completes_data(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const bool resumes = view->pg.can_rewind_again && view->source.look.primary && !follower_rewind_fails(turn);
    const bool clones = view->rejoin == REJOIN_CLONE && view->pg.volumes == VOLUMES_COMPLETE && !turn->other_system;

    if (!follower_has_source(turn) || reinit_clones(&turn->self->reinit) || !(resumes || clones) ||
        node_refuses_copy(turn, resumes ? ACT_REWIND : ACT_CLONE))
        return false;
    if (follower_may_replace_data(turn) && (!resumes || view->source.look.checkpointed))
        follower_want_copy(turn, resumes ? ACT_REWIND : ACT_CLONE);
    return true;
}
