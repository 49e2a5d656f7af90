/*
 * primary.c - the elected node until its promotion, and the active primary (R8, R16).
 *
 * A server becomes writable only with a valid lease and an armed guard under the current token. A start as primary also
 * needs an ELECT or RESTART that is newer than the last time the server was seen not running.
 */
#include "core/node/node.h"

#include "base/text.h"
#include "core/log/generation.h"
#include "core/units.h"

#define REPLAY_TOLD_BYTES (16u << 20)
#define CLIENTS_FIRST_US 250000 /* after a promotion, the disk is for the first commits */

static void arm_guard(struct node_turn *turn)
{
    if (turn->cluster->pause == PAUSE_ON) {
        turn->plan->guard = WISH_PAUSED;
    } else if (node_lease_valid(turn)) {
        node_guard_by_lease(turn);
    }
}

/* A guard that runs is armed in this turn, which is a part of taking the lease. */
static void node_await_guard(struct node_turn *turn)
{
    node_because(turn, turn->view->guard_alive ? WHY_ELECTED_LEASE : WHY_PRIMARY_NO_GUARD, NULL);
}

static bool on_position(const struct node_turn *turn)
{
    const struct primary *primary = &turn->cluster->primary;
    const struct pg_status *pg = &turn->view->pg;

    return pg->end_final && pg->timeline.no == primary->from_timeline.no && pg->end.at >= primary->position.at &&
           directory_is(turn->view->directory, primary->directory);
}

bool node_promoted_early(const struct node_turn *turn)
{
    const struct primary *primary = &turn->cluster->primary;
    const struct history *history = &turn->view->pg.history;

    return turn->cluster->format >= 5 && turn->view->pg.timeline.no == primary->timeline.no && history->count > 0 &&
           lsn_cmp(history->rows[history->count - 1].end, primary->position) < 0;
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

/* Returns whether the winner got this number at its present position, as before a RESERVE. It has no WAL of it then. */
static bool elected_has_not_used(const struct primary *primary, const struct known_timeline *known)
{
    return known->node_id == primary->node_id && known->parent.no == primary->from_timeline.no &&
           known->begin.at == 0 && lsn_cmp(known->floor, primary->position) == 0;
}

/*
 * Returns a position up to which all skipped timelines have the winner's WAL: the lowest election since their common
 * ancestor. Before format 5 the log lacks these positions, and the node knows only those on its own timeline.
 * Returns UINT64_MAX if there was no other election.
 */
static struct lsn elected_find_common_end(const struct node_view *view, const struct cluster *cluster)
{
    const uint32_t from = cluster->primary.from_timeline.no;
    struct lsn end = view->rival.timeline.no == from ? view->rival.lsn : (struct lsn){ UINT64_MAX };
    uint32_t ancestor = from;

    for (uint32_t i = cluster->known_timeline_count; i-- > 0;) {
        const struct known_timeline *known = &cluster->known_timelines[i];
        if (known->timeline.no <= ancestor || known->parent.no == 0)
            break;
        if (elected_has_not_used(&cluster->primary, known))
            continue;
        if (known->parent.no < ancestor)
            ancestor = known->parent.no;
        if ((known->floor.at != 0 || ancestor != from) && lsn_cmp(known->floor, end) < 0)
            end = known->floor;
    }
    return end;
}

/*
 * Returns the position below which the new timeline must begin to get a bridge. pg_receivewal may have followed a lost
 * winner whose WAL forks off in an earlier segment. A bridge with that number would let it go on without the segments
 * between. Without one it fails, and status names the repair. The elected position cannot decide this, because the
 * promotion may replay more WAL, such as a tail.
 */
static struct lsn elected_find_bridge_limit(const struct node_view *view, const struct cluster *cluster)
{
    const struct wal_room *room = &view->pg.wal.room;
    const struct lsn end = elected_find_common_end(view, cluster);

    if (generation_begins(cluster))
        return (struct lsn){ 0 };
    if (room->segment_bytes == 0 || end.at == UINT64_MAX)
        return (struct lsn){ UINT64_MAX };
    return (struct lsn){ wal_segment_of(room, end).at + room->segment_bytes };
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
        promote->consecutive = turn->cluster->format >= 3;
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
        .stamp = turn->cluster->format >= 3 ? pg->history.rows[pg->history.count - 1].stamp : 0,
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
    arm_guard(turn);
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

bool node_guard_is_due(const struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    return view->guard_mode == WISH_PRIMARY && now_us >= view->guard_kill_at_us + view->guard_grace_us -
                                                             (int64_t)cluster->policy.guard_kill_time_ms * 1000 / 2;
}

bool node_keeps_lease(const struct cluster *cluster, const struct node_view *view, const struct node_plan *plan,
                      int64_t now_us)
{
    bool leased = lease_valid(&view->lease, cluster, now_us) || (view->guard_grace_us > 0 && !view->lease.refused);

    return plan->lease && cluster_is_primary(cluster, view->node_id) && leased && view->guard_alive &&
           view->guard_mode == WISH_PRIMARY && view->guard_kill_at_us + view->guard_grace_us > now_us;
}

bool node_lease_missed(const struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    int64_t module_us = node_module_grace_us(view);
    int64_t grace_us = (int64_t)turn->cluster->policy.lease_ttl_ms * 1000 / 2 + module_us;

    if (node_lease_valid(turn))
        return false;
    if (view->lease.end_us != 0 || view->lease.refused)
        return module_us == 0 || turn->now_us >= view->lease.end_us + module_us;
    /*
     * After a restart of the daemon, the guard keeps the deadline on its page until the first lease renewal is granted.
     */
    if (node_guard_armed(turn))
        return false;
    return view->primary_since_us != 0 && turn->now_us - view->primary_since_us > grace_us;
}

static bool conf_current(const struct pg_status *pg, const struct pg_conf *conf)
{
    return pg->conf_present && pg->conf.upstream == conf->upstream && token_is(pg->conf.token, conf->token) &&
           pg->conf.requirement_version == conf->requirement_version && pg->conf.agent_only == conf->agent_only &&
           pg->conf.sync_count == conf->sync_count && pg->conf.sync_name_count == conf->sync_name_count &&
           memcmp(pg->conf.sync_names, conf->sync_names, sizeof conf->sync_names) == 0 &&
           strcmp(pg->conf.awaited_slots, conf->awaited_slots) == 0;
}

/* The faults with which a server still answers are in service.c. */
enum trouble node_trouble(const struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;

    if (pg->write_failed)
        return TROUBLE_READ_ONLY;
    if (stall_is_overdue(turn->view, turn->cluster, turn->now_us))
        return TROUBLE_HUNG;
    return pg->no_xids ? TROUBLE_NO_XIDS : TROUBLE_NONE;
}

/* Until a checkpoint of the new timeline is in pg_control, pg_rewind takes this server to be on the old one. */
static bool first_checkpoint_is_due(struct node_turn *turn)
{
    int64_t due_us = turn->view->primary_since_us + CLIENTS_FIRST_US;

    if (token_is(turn->view->checkpointed_under, turn->cluster->token))
        return false;
    if (turn->now_us < due_us && due_us < turn->plan->wake_at_us)
        turn->plan->wake_at_us = due_us;
    return turn->now_us >= due_us;
}

/*
 * Returns where this primary's timeline begins, if the majority has fenced its predecessor, and otherwise 0. After a
 * restore, or a promotion without the majority, another cluster may have continued the earlier timeline.
 */
static struct lsn primary_elected_fork(const struct node_turn *turn)
{
    const struct primary *primary = &turn->cluster->primary;
    bool adjacent = primary->timeline.no == primary->from_timeline.no + 1 ||
                    history_may_bridge(primary->from_timeline, primary->timeline);

    return adjacent && !generation_begins(turn->cluster) ? primary->position : (struct lsn){ 0 };
}

/* Commits wait until this node reports that too: see sync_set_awaits_primary(). */
static bool primary_misses_a_stop(const struct node_view *view)
{
    for (uint32_t i = 0; i < view->pg.walsender_count; i++)
        for (uint32_t j = 0; j < MEMBERS_MAX && view->pg.walsenders[i].synchronous; j++)
            if (view->reports[j] && view->reports[j]->node_id == view->pg.walsenders[i].slot_node &&
                view->reports[j]->pg_state == PG_STOPPED)
                return true;
    return false;
}

void node_conf_primary(const struct node_turn *turn, struct pg_conf *conf)
{
    node_conf_detached(turn, conf);
    conf->agent_only = turn->view->in_place && conf->sync_count > 0;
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

void node_keep_primary(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    struct pg_conf conf;

    node_conf_primary(turn, &conf);
    if (listening_fault(&view->listening) != LISTENING_UNKNOWN) {
        node_because(turn, WHY_PRIMARY, "no connection to PostgreSQL is possible");
    } else if (view->sync.version == conf.requirement_version && view->sync.checkpoint_needed &&
               !view->sync.checkpoint_done) {
        (void)node_want(turn, ACT_CHECKPOINT, CHECKPOINT_TIMEOUT_US, &conf);
        node_because(turn, WHY_PRIMARY_CHECKPOINT, NULL);
    } else if (node_keep_slots(turn, WHY_PRIMARY_SLOTS)) {
        return;
    } else if (first_checkpoint_is_due(turn)) {
        node_want(turn, ACT_CHECKPOINT, CHECKPOINT_TIMEOUT_US, &conf)->position = primary_elected_fork(turn);
        node_because(turn, WHY_PRIMARY_CHECKPOINT, NULL);
    } else {
        turn->plan->query_status = view->sync.settled != conf.requirement_version || view->foreign_walsender.pid != 0 ||
                                   primary_misses_a_stop(view);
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

bool node_commits_may_wait(const struct cluster *cluster, const struct pg_status *pg)
{
    for (uint32_t i = 0; i < cluster->requirement_count; i++)
        if (cluster->requirements[i].k > 0)
            return true;
    return pg->conf.sync_count > 0;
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
    arm_guard(turn);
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
