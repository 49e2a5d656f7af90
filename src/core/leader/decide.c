/*
 * decide.c - what the Raft leader proposes: leader_decide(), and its rules while no operation is open.
 *
 * The leader uses a report only while it is recent and comes from the present start of the sender's daemon. A decision
 * takes effect only as a committed command that cluster_apply() accepts. The leader proposes one decision at a time.
 * Then it waits until the applied state shows the decision, or PROPOSAL_PATIENCE_US has passed.
 */
#include "core/assess/sync_set.h"
#include "core/leader/leader.h"
#include "core/leader/upgrade.h"

#define ATTACH_EACH_US 200000 /* for each standby to confirm commits of a new primary */
#define PROPOSAL_PATIENCE_US 1000000

void leader_because(struct leader_turn *turn, enum why why, const char *detail)
{
    turn->plan->why = why;
    (void)text_copy(turn->plan->waiting, sizeof turn->plan->waiting, detail ? detail : "");
}

bool leader_wait(struct leader_turn *turn, struct wait wait)
{
    if (turn->now_us >= wait.until_us)
        return false;
    turn->plan->wait = wait;
    if (wait.until_us < turn->plan->wake_at_us)
        turn->plan->wake_at_us = wait.until_us;
    return true;
}

struct command *leader_propose(struct leader_turn *turn, enum command_kind kind)
{
    struct command *command = &turn->plan->commands[turn->plan->command_count];

    assert(turn->plan->command_count < LEADER_COMMANDS);
    turn->plan->command_count++;
    memset(command, 0, sizeof *command);
    command->kind = kind;
    return command;
}

int64_t leader_failure_us(const struct leader_turn *turn)
{
    return assess_current_us(turn->cluster);
}

const struct report *leader_report(const struct leader_turn *turn, int32_t node_id)
{
    return assessment_report(&turn->plan->members, node_id);
}

void leader_fence(struct leader_turn *turn, enum why why, const char *reason)
{
    struct command_fence *fence = &leader_propose(turn, COMMAND_FENCE)->fence;

    fence->token = turn->cluster->primary.token;
    (void)text_copy(fence->reason, sizeof fence->reason, reason);
    leader_because(turn, why, reason);
}

/*
 * Could a standby be elected if a FENCE came now? The reachable standbys together must hold all acknowledged commits.
 */
bool leader_can_replace(const struct leader_turn *turn)
{
    const struct assessment *members = &turn->plan->members;
    struct directory_id reachable[MEMBERS_MAX];
    uint32_t count = 0;
    bool electable = false;

    for (uint32_t i = 0; i < members->count; i++) {
        if (members->members[i].primary || !members->members[i].holds_data)
            continue;
        reachable[count++] = members->members[i].member->directory;
        electable = electable || members->members[i].verdict == VERDICT_READY;
    }
    return electable && (cluster_is_async(turn->cluster) || requirements_met(turn->cluster, reachable, count));
}

/* Otherwise two nodes with the same fault would replace each other for ever. */
static bool standby_is_better(const struct leader_turn *turn, const struct report *primary)
{
    for (uint32_t i = 0; i < turn->plan->members.count; i++)
        if (leader_finds_better(primary, &turn->plan->members.members[i]))
            return true;
    return false;
}

/*
 * Returns whether this standby's disk fails, as when shared storage pauses. One that has only just recovered still
 * counts, because the primary's recovery may be reported a moment later.
 */
static bool standby_hangs(const struct assessed *row)
{
    const struct report *report = row->report;

    return row->lacks_log || report->service.hindered & (HINDERED(DISK) | HINDERED(OWN_FILES)) ||
           (report->service.unsure && report->pg_state == PG_STANDBY);
}

bool leader_standbys_hang(const struct leader_turn *turn)
{
    const struct assessment *members = &turn->plan->members;

    for (const struct assessed *row = members->members; row < members->members + members->count; row++)
        if (row->verdict == VERDICT_READY && row->report && !standby_hangs(row))
            return false;
    return true;
}

static const char *trouble_text(const struct report *report)
{
    static const char *const texts[] = {
        [TROUBLE_NONE] = "no problem",
        [TROUBLE_STOPPED] = "its PostgreSQL has stopped",
        [TROUBLE_DOWN] = "its PostgreSQL is down",
        [TROUBLE_HUNG] = "its PostgreSQL hangs",
        [TROUBLE_READ_ONLY] = "its PostgreSQL cannot write",
        [TROUBLE_GIVING_UP] = "no majority renews its lease",
        [TROUBLE_FAILED] = "its promotion failed",
        [TROUBLE_NO_SPACE] = "its disk is full or failing",
        [TROUBLE_NO_XIDS] = "its transaction IDs are about to wrap around",
        [TROUBLE_UNHEARD] = "a fault of its host keeps clients from committing",
    };

    assert((size_t)report->trouble < ARRAY_LEN(texts));
    return report->host_stops ? "its host is shutting down" : texts[report->trouble];
}

static void restart_in_place(struct leader_turn *turn, const struct report *report)
{
    const struct primary *primary = &turn->cluster->primary;
    struct command_restart *restart = &leader_propose(turn, COMMAND_RESTART)->restart;

    restart->node_id = primary->node_id;
    restart->directory = primary->directory;
    restart->token = primary->token;
    restart->permitted_at = primary->permitted_at;
    restart->start_no = report->start_no;
    (void)text_copy(restart->reason, sizeof restart->reason,
                    !report->restarts         ? trouble_text(report)
                    : report->service.repairs ? "no new client could use its PostgreSQL"
                                              : "an operator has requested a restart");
    leader_because(turn, WHY_RESTART_IN_PLACE, NULL);
}

/*
 * Why the primary cannot be started in place; NULL: it can. Otherwise an election is needed, which may choose it again.
 */
static const char *not_in_place(const struct leader_turn *turn, const struct report *report)
{
    if (report->pg_state == PG_ABSENT)
        return "its data directory is missing or incomplete";
    if (report->pg_state == PG_STOPPED && !report->pg_was_primary)
        return "its PostgreSQL last ran as a standby";
    if (report->pg_state == PG_STOPPED && !directory_is(report->directory, turn->cluster->primary.directory))
        return "its data directory was replaced";
    return NULL;
}

/* primary_start_timeout has passed since the trouble began. */
static bool restart_overdue(const struct leader_turn *turn)
{
    return turn->view->trouble_since_us != 0 &&
           turn->now_us - turn->view->trouble_since_us > (int64_t)turn->cluster->policy.primary_start_timeout_ms * 1000;
}

/* Each permission to start is a sign of life, so starts that fail again and again need a limit of their own. */
static struct wait restart_find_wait(const struct leader_turn *turn)
{
    const struct leader_view *view = turn->view;
    int64_t since_us = view->down_since_us != 0 ? view->down_since_us : turn->now_us;

    if (since_us < view->leader_since_us)
        since_us = view->leader_since_us;
    return wait_since(WAIT_PRIMARY_STARTS, &turn->cluster->policy, since_us);
}

/* Handles a problem that the primary itself reports. True if this decides the turn. */
static bool primary_in_trouble(struct leader_turn *turn, const struct report *report)
{
    bool down = report->trouble == TROUBLE_STOPPED || report->trouble == TROUBLE_DOWN;
    bool stopped = down && report->pg_state == PG_STOPPED && !not_in_place(turn, report);

    /* Every standby would refuse writes too, and a failover would end the VACUUM that helps. */
    if (report->trouble == TROUBLE_NO_XIDS)
        return false;
    /* A report from before the last permission to start does not show the result of that start. */
    if (report->trouble == TROUBLE_NONE || !token_is(report->token, turn->cluster->token) ||
        report->applied < turn->cluster->primary.permitted_at)
        return false;
    if (report->trouble == TROUBLE_FAILED) {
        leader_fence(turn, WHY_SUSPECT_REPORT, report->waiting);
        return true;
    }
    /*
     * At a cold start the primary is started in place. After a crash of a running server, a failover comes first if a
     * standby can be elected, unless primary_start_timeout allows a restart.
     */
    bool prefer_restart = report->trouble == TROUBLE_DOWN || turn->cluster->policy.primary_start_timeout_ms > 0;
    bool in_time =
        report->trouble == TROUBLE_DOWN ? turn->now_us < restart_find_wait(turn).until_us : !restart_overdue(turn);
    if (stopped && prefer_restart && in_time) {
        restart_in_place(turn, report);
        return true;
    }
    bool works = report->trouble == TROUBLE_NO_SPACE || report->trouble == TROUBLE_UNHEARD;
    bool futile =
        works ? !standby_is_better(turn, report) : report->trouble == TROUBLE_HUNG && leader_standbys_hang(turn);
    if (leader_can_replace(turn) && !futile) {
        leader_fence(turn, WHY_SUSPECT_REPORT, trouble_text(report));
        return true;
    }
    /* Such a server still answers some queries, and may recover in its place. That is better than no primary. */
    if (works)
        return false;
    if (stopped) {
        restart_in_place(turn, report);
        return true;
    }
    if (down && not_in_place(turn, report)) {
        /*
         * The FENCE stops no writing server. While the failover waits, rmctl status names the missing nodes, and an
         * operator can use an override (G6).
         */
        leader_fence(turn, WHY_SUSPECT_REPORT, not_in_place(turn, report));
        return true;
    }
    leader_because(turn, WHY_NO_STANDBY_READY, trouble_text(report));
    return true;
}

/* Checks that the primary is alive, reachable and healthy. True if this decides the turn. */
static bool watch_primary(struct leader_turn *turn)
{
    const struct report *report = leader_report(turn, turn->cluster->primary.node_id);
    /* A report may have waited to be read. Only a server that has ended cannot have recovered since. */
    bool counts =
        report && (!leader_was_away(turn) || report->trouble == TROUBLE_STOPPED || report->trouble == TROUBLE_DOWN);
    bool decided = (counts && (primary_in_trouble(turn, report) || leader_hand_over(turn, report))) ||
                   leader_watch_signs(turn, report);

    if (report && report->pg_state != PG_PRIMARY && report->pg_state != PG_UNKNOWN &&
        !leader_wait(turn, restart_find_wait(turn)))
        turn->plan->wait =
            (struct wait){ .kind = report->pg_state == PG_STARTING ? WAIT_PRIMARY_RECOVERS : WAIT_NO_SUCCESSOR };
    return decided;
}

/* The primary misses a standby of S, which may only have shared this leader's absence. Or the primary has just started,
 * and a lower k would show commits that no standby has (R22). */
static bool standby_is_excused(const struct leader_turn *turn)
{
    const struct assessment *members = &turn->plan->members;

    for (const struct assessed *row = members->members; row < members->members + members->count; row++) {
        bool may_stream = row->report ? row->report->pg_state == PG_STANDBY : leader_was_away(turn);
        bool was_away = row->detached_us > 0 && turn->now_us < turn->view->silence.streams_due_us;
        bool reconnects = row->report && turn->now_us < turn->view->reconnect_until_us;
        if (requirement_names(cluster_requirement(turn->cluster), row->member->directory) && may_stream &&
            (was_away || reconnects))
            return true;
    }
    return false;
}

/*
 * Returns whether enough standbys are just switching to the timeline of a new primary. Their streams pause for that.
 * A change of the synchronous set would compete with the first commits, or let them go on without a standby.
 * A standby that has reported its WAL in this failover counts too, because it may wait its turn (node/stagger.c).
 */
static bool standbys_are_attaching(const struct leader_turn *turn, const struct requirement *newest, int64_t at_us)
{
    uint32_t following = 0;

    for (uint32_t i = 0; i < turn->cluster->member_count; i++) {
        const struct report *report = turn->plan->members.members[i].report;
        if (report && report->pg_state == PG_STANDBY && requirement_names(newest, report->directory))
            following +=
                report->following || (report->fence.data && token_is(report->fence.token, turn->cluster->token));
    }
    return following >= newest->k && turn->view->promoted_at_us != 0 &&
           at_us - turn->view->promoted_at_us < (int64_t)following * ATTACH_EACH_US;
}

/*
 * After a failover, many standbys attach one by one, and each change makes all servers load their settings. So a set
 * that has more standbys than commits need gathers its newcomers. One that is lost leaves at once: the next failover
 * would wait for it. But k falls only for a primary that has outlived the loss. If both have failed together, a lower k
 * would only keep the standby from being elected when it is back. For the same reason, a new primary must have reported
 * since its standbys were due.
 */
static bool requirement_can_wait(const struct leader_turn *turn, const struct requirement *wanted)
{
    const struct requirement *newest = cluster_requirement(turn->cluster);
    const struct member *primary = cluster_member(turn->cluster, turn->cluster->primary.node_id);
    const int64_t reported_at_us = turn->now_us - turn->view->peers[primary - turn->cluster->members].age_us;
    uint32_t kept = 0;

    if (wanted->k < newest->k)
        return standbys_are_attaching(turn, newest, reported_at_us) ||
               sync_set_awaits_primary(turn->cluster, &turn->plan->members) || standby_is_excused(turn);
    if (wanted->k == newest->k && standbys_are_attaching(turn, newest, turn->now_us))
        return true;
    for (uint32_t i = 0; i < wanted->count; i++)
        kept += requirement_names(newest, wanted->directories[i]);
    return turn->cluster->policy.durability == DURABILITY_QUORUM && wanted->k == newest->k && kept > wanted->k &&
           kept == newest->count && turn->now_us - turn->view->requirement_since_us < leader_failure_us(turn);
}

static bool keep_requirements(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct report *primary = leader_report(turn, cluster->primary.node_id);
    struct requirement wanted;

    if (!primary || !token_is(primary->token, cluster->token) || primary->pg_state != PG_PRIMARY)
        return false;
    if (sync_set_wanted(cluster, &turn->plan->members, &wanted) && !requirement_can_wait(turn, &wanted)) {
        /* A commit without a standby would be on no disk, until the primary has written its checkpoint (G3.23). */
        if (primary->comparison.unrecoverable && wanted.k < cluster_requirement(cluster)->k &&
            cluster->policy.durability != DURABILITY_ASYNC)
            return false;
        if (leader_keeps_standby(turn, primary, &wanted))
            return turn->plan->command_count > 0;
        leader_propose(turn, COMMAND_ADD)->add = (struct command_add){ cluster->token, wanted };
        leader_because(turn, WHY_REQUIREMENT_ADD, NULL);
        return true;
    }
    if (cluster->requirement_count < REQUIREMENTS_MAX)
        return false;
    if (primary->requirement_settled == cluster->requirement_version) {
        leader_propose(turn, COMMAND_END)->end = (struct command_end){ cluster->token, cluster->requirement_version };
        leader_because(turn, WHY_REQUIREMENT_END, NULL);
        return true;
    }
    leader_because(turn, WHY_REQUIREMENT_SETTLING, NULL);
    return true;
}

/*
 * This member could lead too: it is a voter, it reports, it has kept up with the log, and it sees signs of the primary.
 */
static bool may_lead_too(const struct leader_turn *turn, uint32_t index)
{
    const struct member *member = &turn->cluster->members[index];
    const struct report *report = turn->plan->members.members[index].report;

    return report && member_may_lead(member) && !member->being_removed && member->node_id != turn->view->node_id &&
           report->hello && report->primary_seen_us >= 0 && report->primary_seen_us <= leader_failure_us(turn) &&
           report->applied + 16 >= turn->cluster->version;
}

/*
 * Moves the leadership away from the primary's host, so that losing this host does not cost a Raft election as well.
 * The best leader is a witness: its host never becomes the primary's, and has no PostgreSQL to run.
 */
static bool hand_over(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct member *own = cluster_member(cluster, turn->view->node_id);
    bool on_primary = cluster->primary.node_id == turn->view->node_id;
    uint64_t witness = 0, other = 0;

    /* With an even number of voters, a change of the voters is under way. */
    if (!own || own->kind == NODE_WITNESS || turn->view->raft.changing || cluster_voters(cluster) % 2 == 0 ||
        turn->now_us - turn->view->transfer_at_us < (3 * leader_failure_us(turn) << turn->view->transfers))
        return false;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        uint64_t *best = member->kind == NODE_WITNESS ? &witness : &other;
        if (*best == 0 && may_lead_too(turn, i))
            *best = member->raft_id;
    }
    if (witness == 0 && (other == 0 || !on_primary))
        return false;
    turn->plan->transfer_to = witness != 0 ? witness : other;
    leader_because(turn, WHY_HAND_OVER, NULL);
    return true;
}

/* Lowers lease_max when the primary has renewed by the shorter lease for as long as the longer one lasts (R12). */
static bool lower_lease_max(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct report *primary = leader_report(turn, cluster->primary.node_id);
    int64_t ttl_us = (int64_t)cluster->policy.lease_ttl_ms * 1000;

    if (cluster->lease_max_ms <= cluster->policy.lease_ttl_ms || !primary || !primary->lease_valid ||
        primary->lease_length_us > ttl_us || turn->view->shorter_since_us == 0 ||
        turn->now_us - turn->view->shorter_since_us < (int64_t)cluster->lease_max_ms * 1000)
        return false;
    leader_propose(turn, COMMAND_LEASE_MAX)->lease_max =
        (struct command_lease_max){ cluster->policy.lease_ttl_ms, cluster->policy_version };
    leader_because(turn, WHY_LEASE_MAX, NULL);
    return true;
}

bool leader_raise_format(struct leader_turn *turn)
{
    const struct leader_view *view = turn->view;

    if (turn->cluster->format >= upgrade_useful_format(turn->cluster, &view->releases.own))
        return false;
    uint32_t next = upgrade_assess(turn->cluster, &turn->plan->members, &view->releases, view->raft_id).next;
    if (next == 0)
        return false;
    leader_propose(turn, COMMAND_FORMAT)->format = next;
    leader_because(turn, WHY_FORMAT, NULL);
    return true;
}

/*
 * During a pause the primary is not replaced. If its server has stopped, it may be started in place. From format 6 on,
 * the node itself judges a server that another program has started as a standby meanwhile (node/in_place.c).
 */
static bool paused_restart(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct report *report = leader_report(turn, cluster->primary.node_id);

    if (!report)
        return false;
    const bool is_current = token_is(report->token, cluster->token) && report->applied >= cluster->primary.permitted_at;
    const bool has_stopped =
        report->pg_state == PG_STOPPED && (report->trouble == TROUBLE_STOPPED || report->trouble == TROUBLE_DOWN);
    const bool has_same_data = directory_is(report->directory, cluster->primary.directory);
    const bool role_permits_start = report->pg_was_primary || cluster->format >= 6;

    if (!is_current || !has_stopped || !has_same_data || !role_permits_start)
        return false;
    restart_in_place(turn, report);
    return true;
}

/* Makes an event of a standby that is lost or back. All decisions come first. A short restart makes none. */
static void leader_record_connections(struct leader_turn *turn)
{
    const struct leader_view *view = turn->view;

    for (uint32_t i = 0; i < turn->cluster->member_count && turn->plan->command_count == 0; i++) {
        const struct member *member = &turn->cluster->members[i];
        if (view->disconnect_after_us == 0 || view->changed_since_us[i] == 0 || member->kind != NODE_DATA ||
            !member->registered || member->being_removed)
            continue;
        if (member->disconnected || turn->now_us - view->changed_since_us[i] >= view->disconnect_after_us)
            leader_propose(turn, COMMAND_CONNECTION)->connection =
                (struct command_connection){ member->node_id, !member->disconnected, turn->cluster->record_count };
    }
}

static void leader_idle(struct leader_turn *turn)
{
    assert(turn->cluster->operation.kind == OPERATION_NONE && !cluster_fenced(turn->cluster));
    if (turn->cluster->pause == PAUSE_ON) {
        if (!paused_restart(turn) && !leader_remove_members(turn) && !leader_keep_members(turn) &&
            !keep_requirements(turn) && !leader_raise_format(turn))
            leader_because(turn, WHY_PAUSED, NULL);
        return;
    }
    if (watch_primary(turn) || leader_remove_members(turn) || leader_keep_members(turn) || lower_lease_max(turn) ||
        keep_requirements(turn) || leader_raise_format(turn) || hand_over(turn))
        return;
    leader_because(turn, leader_explain_signs(turn), NULL);
}

static void leader_operate(struct leader_turn *turn)
{
    if (turn->cluster->operation.kind == OPERATION_FAILOVER)
        leader_failover(turn);
    else if (turn->cluster->operation.kind == OPERATION_SWITCHOVER)
        leader_switchover(turn);
    else if (cluster_follows(turn->cluster))
        leader_follow(turn);
    else
        leader_idle(turn);
    if (wait_of_why(turn->plan->why) == WAIT_SWITCHOVER)
        (void)leader_wait(
            turn, wait_since(WAIT_SWITCHOVER, &turn->cluster->policy,
                             turn->view->operation_since_us + turn->cluster->operation.timeout_ms * INT64_C(1000)));
}

/*
 * Hands the leadership over if this leader may not decide: it was admitted again under another raft id, or its HELLO is
 * not committed. Otherwise its heartbeats would keep the other members from leading for ever (G6). A node that is no
 * member receives no reports. Without reports, one voter after the other is tried.
 */
static void give_away(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct leader_view *view = turn->view;
    bool member = cluster_member_by_raft(cluster, view->raft_id) != NULL;
    uint64_t next = 0;

    leader_because(turn, member ? WHY_STARTING : WHY_LEADER_NOT_MEMBER, NULL);
    if ((member && turn->now_us - view->leader_since_us <= leader_failure_us(turn)) || view->raft.changing ||
        turn->now_us - view->transfer_at_us < leader_failure_us(turn))
        return;
    uint32_t first = (uint32_t)((uint64_t)turn->now_us / (uint64_t)leader_failure_us(turn) % cluster->member_count);
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        uint32_t index = (first + i) % cluster->member_count;
        const struct member *other = &cluster->members[index];
        if (!member_may_lead(other) || other->raft_id == view->raft_id ||
            leader_raft_role(turn, other->raft_id) != RAFT_ROLE_VOTER)
            continue;
        if (next == 0 || turn->plan->members.members[index].report)
            next = other->raft_id;
        if (turn->plan->members.members[index].report)
            break;
    }
    turn->plan->transfer_to = next;
}

/*
 * The state does not show the last proposal yet, and its time is not over. A refused proposal changes the version, too.
 * After one refusal the next proposal is made at once. After several refusals of one kind the leader waits, so that it
 * does not repeat them at the speed of the log.
 */
static bool proposal_open(const struct leader_turn *turn)
{
    const struct leader_view *view = turn->view;
    bool again =
        view->refused > 1 && turn->plan->command_count > 0 && turn->plan->commands[0].kind == view->proposed_kind;

    return view->proposed_at_us != 0 && (view->proposed_version == turn->cluster->version || again) &&
           turn->now_us - view->proposed_at_us < PROPOSAL_PATIENCE_US;
}

void leader_decide(const struct cluster *cluster, const struct leader_view *view, int64_t now_us,
                   struct leader_plan *plan)
{
    struct leader_turn turn = { .cluster = cluster, .view = view, .now_us = now_us, .plan = plan };

    memset(plan, 0, offsetof(struct leader_plan, commands));
    plan->wake_at_us = now_us + 1000000;
    assess(cluster, view->peers, &plan->members);
    if (!view->raft.leader) {
        leader_because(&turn, WHY_FOLLOWER, NULL);
        return;
    }
    if (cluster->cluster_id == 0) {
        leader_because(&turn, WHY_NOT_FOUNDED, NULL);
        return;
    }
    if (!view->hello || (cluster_distrusts(cluster, view->raft_id) && !view->imagines)) {
        give_away(&turn);
        return;
    }
    if (alone_must_wait(&view->alone, cluster, view->node_id, now_us)) {
        const struct member *missing = alone_find_missing(&view->alone, cluster, view->node_id, view->peers, now_us);
        /* The other node may have lost its log. It can only report once Raft has a server for it. */
        leader_keep_servers(&turn);
        leader_because(&turn, WHY_ALONE, missing ? missing->name : NULL);
        return;
    }
    plan->replaceable = leader_can_replace(&turn);
    /* A node that has joined again during this failover can only report once Raft has a server for it. */
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].start_no == 0 && cluster_readmits_in_failover(cluster, &cluster->members[i]))
            leader_keep_servers(&turn);
    if (!leader_change(&turn))
        leader_operate(&turn);
    /* A member that has left the Raft group never reports again, and a node with the only vote may wait for it. */
    if (cluster->operation.kind != OPERATION_NONE && plan->command_count == 0)
        (void)leader_finish_removals(&turn);
    if (cluster->operation.kind == OPERATION_NONE)
        leader_record_connections(&turn);
    if (proposal_open(&turn)) {
        /* A standby that copied WAL beyond the elected position would need a rewind (see also G3.16). */
        if (view->proposed_kind == COMMAND_ELECT)
            plan->fetch = (struct fetch){ 0 };
        plan->command_count = 0;
        plan->wake_at_us = view->proposed_at_us + PROPOSAL_PATIENCE_US;
    }
}
