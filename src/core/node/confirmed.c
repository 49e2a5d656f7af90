/* confirmed.c - see confirmed.h. */
#include "core/node/confirmed.h"

#include "core/history.h"
#include "core/log/generation.h"
#include "core/node/node.h"

static uint32_t confirmed_least_k(const struct cluster *cluster)
{
    uint32_t least = UINT32_MAX;

    for (uint32_t i = 0; i < cluster->requirement_count; i++)
        least = cluster->requirements[i].k < least ? cluster->requirements[i].k : least;
    return least;
}

/* What the node has found out stays. */
static void confirmed_forget(struct confirmed *memory)
{
    *memory = (struct confirmed){ .missed = memory->missed };
}

/*
 * A winner in between has lacked this winner's timeline. A standby may have got WAL of an earlier timeline from it,
 * which nobody had to keep: a later timeline ranks higher.
 */
static bool confirmed_follows_rival(const struct cluster *cluster)
{
    const uint32_t from = cluster->primary.from_timeline.no;

    for (uint32_t i = 0; i < cluster->known_timeline_count; i++)
        if (cluster->known_timelines[i].timeline.no > from && cluster->known_timelines[i].parent.no < from)
            return true;
    return false;
}

/* The old primary has all that any standby has, so a winner with its WAL has it too. */
static void confirmed_observe_election(struct confirmed *memory, const struct cluster *cluster)
{
    if (memory->may_lose || generation_begins(cluster))
        confirmed_forget(memory);
    else if (!memory->keeps_all && cluster->primary.node_id != memory->replaces)
        memory->since.no = 0;
    else if (memory->since.no == 0)
        memory->since = memory->leaves;
    if (memory->since.no != 0 && memory->since.no < cluster->primary.from_timeline.no &&
        confirmed_follows_rival(cluster))
        memory->since = cluster->primary.from_timeline;
}

void confirmed_observe_state(struct node_view *view, const struct cluster *cluster, enum command_kind kind)
{
    const struct member *self = cluster_member_by_raft(cluster, view->raft_id);
    const struct overrides *overrides = &cluster->operation.overrides;
    struct confirmed *memory = &view->confirmed;
    const uint32_t k = confirmed_least_k(cluster);

    if (kind == COMMAND_COUNT || !self)
        confirmed_forget(memory);
    else if (kind == COMMAND_ELECT)
        confirmed_observe_election(memory, cluster);
    else if (kind == COMMAND_END && memory->held.timeline.no == cluster->primary.timeline.no)
        memory->held = (struct wal_point){ 0 }; /* this node may have counted standbys that had left already */
    if (!self)
        return;
    if (!directory_is(memory->directory, self->directory))
        memory->since.no = 0;
    if (self->written_off || self->node_id == cluster->primary.node_id)
        memory->missed.no = 0;
    memory->directory = self->directory;
    memory->replaces = cluster->primary.node_id;
    memory->leaves = cluster->primary.timeline;
    bool switchover = cluster->operation.kind == OPERATION_SWITCHOVER;
    memory->keeps_all = switchover || k == 0 || (k == 1 && cluster_requires(cluster, self));
    memory->may_lose = overrides->accepted || overrides->written_off || cluster_awaits_first_election(cluster) ||
                       (cluster_is_async(cluster) && !switchover);
}

/* How far a standby of the requirements has replayed the primary's timeline. Unlike `end`, that is always a record's.
 */
static struct lsn confirmed_replayed(const struct node_view *view, const struct cluster *cluster, uint32_t index)
{
    const struct member *member = &cluster->members[index];
    const struct report *report = view->reports[index];
    const struct pg_status *pg = &view->pg;
    const struct timeline timeline = cluster->primary.timeline;

    if (!cluster_requires(cluster, member))
        return (struct lsn){ 0 };
    if (member->raft_id == view->raft_id && pg->state == PG_STANDBY && !pg->from_files &&
        pg->timeline.no == timeline.no && directory_is(view->directory, member->directory) &&
        cluster_owns_wal(cluster, &pg->history, timeline))
        return pg->replayed;
    if (report && report->pg_state == PG_STANDBY && !report->pg_from_files && report->timeline.no == timeline.no &&
        directory_is(report->directory, member->directory) && cluster_owns_wal(cluster, &report->history, timeline))
        return report->replayed;
    return (struct lsn){ 0 };
}

void confirmed_observe_reports(struct node_view *view, const struct cluster *cluster)
{
    struct wal_point *held = &view->confirmed.held;
    struct lsn replayed[MEMBERS_MAX];
    const uint32_t k = confirmed_least_k(cluster);

    if (view->pg.timeline.no != cluster->primary.timeline.no || cluster->primary.phase != PRIMARY_ACTIVE || k == 0)
        return;
    if (held->timeline.no != cluster->primary.timeline.no)
        *held = (struct wal_point){ 0 };
    for (uint32_t i = 0; i < cluster->member_count; i++)
        replayed[i] = confirmed_replayed(view, cluster, i);
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        uint32_t holders = 0;
        if (lsn_cmp(replayed[i], lsn_max(held->lsn, cluster->primary.position)) <= 0)
            continue;
        for (uint32_t j = 0; j < cluster->member_count; j++)
            holders += lsn_cmp(replayed[j], replayed[i]) >= 0;
        if (holders >= k)
            *held = (struct wal_point){ cluster->primary.timeline, replayed[i] };
    }
}

/* WAL of a promotion by hand, and a copy that is not consistent, have confirmed nothing. */
static bool confirmed_lie_beyond_fork(const struct node_turn *turn)
{
    const struct confirmed *memory = &turn->view->confirmed;
    const struct pg_status *pg = &turn->view->pg;
    const struct report *primary = node_primary_report(turn);

    if (!primary || pg->needs_wal || pg->unstarted_copy || pg->timeline.no >= primary->timeline.no ||
        !cluster_owns_wal(turn->cluster, &pg->history, pg->timeline))
        return false;
    struct fork fork = history_fork((struct lineage){ &pg->history, pg->timeline, pg->end },
                                    (struct lineage){ &primary->history, primary->timeline, primary->end });
    if (!fork.diverged || fork.timeline.no == 0)
        return false;
    return (memory->since.no != 0 && pg->timeline.no >= memory->since.no) ||
           (pg->timeline.no == memory->held.timeline.no && lsn_cmp(fork.at, memory->held.lsn) < 0);
}

bool confirmed_are_missed(const struct node_view *view)
{
    return view->confirmed.missed.no != 0 && directory_is(view->confirmed.missed, view->directory);
}

/* The finding is remembered, since the status of a stopped server does not show all its WAL. */
bool node_keeps_commits(struct node_turn *turn)
{
    const struct member *self = turn->self;

    if (self->written_off || self->directory.no == 0 || !directory_is(turn->view->directory, self->directory))
        return false;
    if (!member_keeps_commits(self) && !confirmed_are_missed(turn->view) && !confirmed_lie_beyond_fork(turn))
        return false;
    if (!member_keeps_commits(self) && turn->cluster->format >= 4 && !turn->plan->keeps_commits)
        node_propose(turn, COMMAND_KEEP)->keep = self->directory;
    turn->plan->keeps_commits = true;
    node_because(turn, WHY_STANDBY_KEEPS_COMMITS, NULL);
    return true;
}
