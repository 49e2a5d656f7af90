/*
 * change.c - what the Raft leader proposes for an upgrade or a restore (log/change.h, G9).
 *
 * While the primary serves, the ordinary rules go on beside these. From SEAL on writes pause, so each wait has a limit,
 * unless the operator has asked for it.
 */
#include "core/assess/writer.h"
#include "core/leader/leader.h"
#include "core/log/generation.h"

#define SECOND_US INT64_C(1000000)
#define ABSENT_US (60 * SECOND_US)        /* a node that works for the change may boot */
#define ABSENT_SEALED_US (10 * SECOND_US) /* while writes pause, only its daemon may restart */
#define READY_US (60 * SECOND_US)         /* for the standbys to catch up, before the primary stops */
#define SEAL_US (10 * SECOND_US)          /* for them to receive its shutdown checkpoint */
#define QUIET_US (2 * SECOND_US)          /* for all old servers to stop */
#define COMMIT_US (30 * SECOND_US)        /* for enough of them */
#define PAUSE_US (600 * SECOND_US)        /* without --max-pause, beyond what the rehearsal expects */
#define FIRST_US (10 * SECOND_US)         /* for the preferred node and its synchronous standbys to report */
#define FIRST_ABSENT_US (3 * SECOND_US)   /* a daemon executes itself again after its switch */
#define WAY_BACK_US (3 * SECOND_US)       /* of --max-pause, for the old servers to start again; a quarter at most */
#define READY_LAG_BYTES (64u << 20)

static int64_t phase_us(const struct leader_turn *turn)
{
    return turn->now_us - turn->view->phase_since_us;
}

static bool is_absent(const struct leader_turn *turn, uint32_t index, int64_t for_us)
{
    return turn->view->absent_since_us[index] != 0 && turn->now_us - turn->view->absent_since_us[index] > for_us;
}

static struct command_advance *advance(struct leader_turn *turn, enum advance_step step)
{
    struct command_advance *command = &leader_propose(turn, COMMAND_ADVANCE)->advance;

    command->step = step;
    command->phase_at = turn->cluster->change.phase_at;
    command->token = turn->cluster->token;
    leader_because(turn, WHY_CHANGE_ADVANCES, NULL);
    return command;
}

/* Returns true, since it decides the turn. member: may be NULL. */
static bool give_up(struct leader_turn *turn, const struct member *member, const char *why)
{
    struct command_advance *command = advance(turn, ADVANCE_GIVE_UP);

    (void)text_print(command->reason, sizeof command->reason, "%s%s%s", member ? member->name : "", member ? " " : "",
                     why);
    return true;
}

/* A node that the change waits for is gone. The maker of a restore is waited for, unless the others need its parcel. */
static bool gives_up_on_absent(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct change *change = &cluster->change;
    const struct member *maker = cluster_member(cluster, change->maker);
    bool tries = change_only_tries(cluster, &change->wish);
    bool checks = change->phase == PHASE_CHECKING || tries;
    bool builds = (change->phase == PHASE_MAKING || change->phase == PHASE_BUILDING) && change_find_unbuilt(cluster);

    if (!maker || !part_takes_part(&maker->part) || change_count_parts(cluster) != change->part_count)
        return give_up(turn, NULL, "a node that took part was removed, or has joined again");
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        bool due =
            checks ? part_takes_part(&member->part)
                   : builds && change_needs(cluster, member) && (member->part.work != PART_BUILT || member == maker);
        if (due && is_absent(turn, i, change->sealed ? ABSENT_SEALED_US : ABSENT_US))
            return give_up(turn, member,
                           tries ? "does not answer: start it, or specify another node with --on"
                                 : "does not answer: start it, or leave it out with --without");
    }
    return false;
}

static bool gives_up_on_pause(struct leader_turn *turn)
{
    const struct change *change = &turn->cluster->change;
    int64_t most_us = change->wish.max_pause_ms * INT64_C(1000);
    int64_t back_us = most_us / 4 < WAY_BACK_US ? most_us / 4 : WAY_BACK_US;
    int64_t limit_us = most_us != 0 ? most_us - back_us : PAUSE_US + change->pause_ms * INT64_C(5000);

    return turn->view->paused_since_us != 0 && turn->now_us - turn->view->paused_since_us > limit_us &&
           give_up(turn, NULL, "writes have paused for as long as --max-pause allows");
}

/* A standby that would make the pause longer, or would miss the seal. */
static const struct member *find_unready(const struct leader_turn *turn)
{
    const struct report *primary = leader_report(turn, turn->cluster->primary.node_id);

    for (uint32_t i = 0; i < turn->cluster->member_count; i++) {
        const struct assessed *row = &turn->plan->members.members[i];
        if (!change_needs(turn->cluster, row->member))
            continue;
        if (row->primary ? !primary || primary->pg_state != PG_PRIMARY
                         : !row->streams || problems_find(&row->report->problems, PROBLEM_KIND_REPLAY_PAUSED) ||
                               (primary && row->report->replayed.at + READY_LAG_BYTES < primary->end.at))
            return row->member;
    }
    return NULL;
}

static bool stops_for_upgrade(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;

    if (!token_is(cluster->change.token, cluster->token))
        return give_up(turn, NULL, "the primary was replaced during the checks: run the command again");
    if (change_find_unchecked(cluster))
        return false;
    const struct member *unready = find_unready(turn);
    if (!unready && cluster->operation.kind == OPERATION_NONE && cluster->pause == PAUSE_OFF)
        return advance(turn, ADVANCE_STOP);
    if (phase_us(turn) < READY_US)
        return false;
    return give_up(turn, unready, unready ? "does not run, or lags: see \"rmctl status\"" : "failover is paused");
}

static bool stops_for_restore(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;

    if (change_find_unbuilt(cluster))
        return false;
    /* A standby has registered since the confirmation. Writes would pause in vain: see commit_when_quiet(). */
    if (cluster->policy.durability == DURABILITY_STRICT &&
        cluster->change.part_count <= cluster_requirement(cluster)->k &&
        cluster->change.part_count <= cluster->policy.synchronous_count)
        return give_up(turn, NULL,
                       "too few standbys take part for durability = strict: run \"rmctl restore --cancel\", and "
                       "begin again");
    if (cluster_fenced(cluster) || (cluster->operation.kind == OPERATION_NONE && cluster->pause == PAUSE_OFF))
        return advance(turn, ADVANCE_STOP);
    return cluster->pause == PAUSE_ON && give_up(turn, NULL, "failover is paused: run \"rmctl unpause\"");
}

void leader_seal(struct leader_turn *turn, const struct report *old)
{
    const struct cluster *cluster = turn->cluster;
    bool whole = old->fence.clean && old->fence.data;

    assert(change_stops_primary(cluster) && old->fence.stopped);
    turn->plan->writer_over = true;
    if (cluster->change.wish.kind == CHANGE_UPGRADE && !whole) {
        (void)give_up(turn, NULL, "the primary did not stop cleanly: see the log of its PostgreSQL");
        return;
    }
    for (uint32_t i = 0; i < cluster->member_count && cluster->change.wish.kind == CHANGE_UPGRADE; i++) {
        const struct assessed *row = &turn->plan->members.members[i];
        if (row->primary || !change_needs(cluster, row->member) ||
            (row->holds_data && row->report->timeline.no == old->fence.timeline.no &&
             lsn_cmp(row->report->end, old->fence.end) >= 0))
            continue;
        leader_because(turn, WHY_CHANGE_WAITS, "the standbys receive the last WAL of the primary");
        if (turn->view->writer_over_since_us != 0 && turn->now_us - turn->view->writer_over_since_us > SEAL_US)
            (void)give_up(turn, row->member, "has not received the last WAL of the primary");
        else
            (void)gives_up_on_pause(turn);
        return;
    }
    struct command_advance *seal = advance(turn, ADVANCE_SEAL);
    seal->stopped_start_no = old->start_no;
    seal->seal = whole ? (struct wal_point){ old->fence.timeline, old->fence.end } : (struct wal_point){ 0 };
}

/*
 * The member has its candidate, and its old server is down. That server has the member's name and slot, so it could
 * confirm commits of a restored primary into a directory that is about to be set aside (G9.3).
 */
static bool is_quiet(const struct leader_turn *turn, const struct assessed *row)
{
    return row->member->part.work == PART_BUILT && row->report && row->report->acting == ACT_NONE &&
           token_is(row->report->fence.token, turn->cluster->token) &&
           (row->report->pg_state == PG_STOPPED || row->report->pg_state == PG_ABSENT);
}

/* The old primary's node, if it can. Else the one that an election would prefer. */
static const struct member *find_first(const struct leader_turn *turn)
{
    const struct assessment *members = &turn->plan->members;
    uint32_t best = MEMBERS_MAX;

    for (uint32_t i = 0; i < members->count; i++) {
        const struct assessed *row = &members->members[i];
        if (!is_quiet(turn, row) || member_may_be_primary(row->member) != VERDICT_READY)
            continue;
        if (row->primary)
            return row->member;
        if (best == MEMBERS_MAX || ranking_prefers(turn->cluster, members, i, best))
            best = i;
    }
    return best < MEMBERS_MAX ? members->members[best].member : NULL;
}

static void commit_when_quiet(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct member *first = find_first(turn);
    bool strict = cluster->policy.durability == DURABILITY_STRICT;
    struct requirement requirement = { 0 };
    bool all = true;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct assessed *row = &turn->plan->members.members[i];
        all = all && (row->member->part.work != PART_BUILT || is_quiet(turn, row));
        if (row->member != first && is_quiet(turn, row) && (strict || member_may_confirm(row->member)))
            requirement.directories[requirement.count++] = change_directory(cluster, cluster->change.at, row->member);
    }
    requirement.k =
        cluster->policy.synchronous_count < requirement.count ? cluster->policy.synchronous_count : requirement.count;
    bool enough = first && (!strict || requirement.k >= cluster_requirement(cluster)->k ||
                            requirement.k == cluster->policy.synchronous_count);
    if (enough && (all || phase_us(turn) > QUIET_US)) {
        struct command_advance *commit = advance(turn, ADVANCE_COMMIT);
        commit->first = first->node_id;
        if (cluster->policy.durability != DURABILITY_ASYNC && requirement.k > 0)
            commit->requirement = requirement;
    } else if (phase_us(turn) > COMMIT_US) {
        (void)give_up(turn, NULL, "too few of the nodes that have the new data answer");
    } else {
        leader_because(turn, WHY_CHANGE_WAITS, "the old servers stop");
    }
}

static void lead_sealed(struct leader_turn *turn)
{
    assert(cluster_fenced(turn->cluster));
    turn->plan->writer_over = true;
    if (change_is_held(turn->cluster))
        leader_because(turn, WHY_CHANGE_HELD, NULL);
    else if (!change_find_unbuilt(turn->cluster))
        commit_when_quiet(turn);
    else if (!gives_up_on_pause(turn))
        leader_because(turn, WHY_CHANGE_WAITS, NULL);
}

bool leader_change(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct change *change = &cluster->change;

    if (!change_is_open(change))
        return false;
    if (gives_up_on_absent(turn))
        return true;
    if (change->sealed) {
        turn->plan->wake_at_us = turn->now_us + 100000;
        lead_sealed(turn);
        return true;
    }
    if (change->phase == PHASE_STOPPING && cluster_fenced(cluster)) {
        turn->plan->wake_at_us = turn->now_us + 100000;
        leader_because(turn, WHY_WRITER_LIVE, NULL);
        if (writer_has_stopped(cluster, &turn->plan->members))
            (void)advance(turn, ADVANCE_SEAL);
        return true;
    }
    if (change->phase == PHASE_CHECKING)
        return stops_for_upgrade(turn);
    return change->phase == PHASE_BUILDING && stops_for_restore(turn);
}

bool leader_awaits_first(const struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    uint32_t reported = 0, due = 0;

    if (change_prefers(cluster) == 0 || phase_us(turn) > FIRST_US)
        return false;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct assessed *row = &turn->plan->members.members[i];
        bool has = row->report && row->fence.data && token_is(row->fence.token, cluster->token);
        bool comes = !has && !is_absent(turn, i, FIRST_ABSENT_US) && row->member->directory.no != 0;
        if (row->primary && comes)
            return true;
        reported += has && cluster_requires(cluster, row->member);
        due += comes && cluster_requires(cluster, row->member);
    }
    return due > 0 && reported < cluster_requirement(cluster)->k;
}
