/* survivor.c - see survivor.h. */
#include "view/survivor.h"

#define ELECTION_MAX_US 30000000 /* a majority that can elect a Raft leader has done so by then */

static bool survivor_answers(const struct status_facts *facts, uint64_t raft_id, bool self)
{
    if (raft_id == manager_snapshot(facts->manager).node->raft_id)
        return self;
    return status_fresh(facts, cluster_member_by_raft(status_cluster(facts), raft_id)) != NULL;
}

/*
 * While votes change, the Raft group has other voters than the members table. Both need a majority.
 * self: this node counts too.
 */
static bool survivor_majority_answers(const struct status_facts *facts, bool self)
{
    const struct cluster *cluster = status_cluster(facts);
    const struct raft_status *raft = manager_snapshot(facts->manager).raft;
    uint32_t voters = 0, servers = 0, answering = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++)
        voters += cluster->members[i].voter && survivor_answers(facts, cluster->members[i].raft_id, self);
    for (uint32_t i = 0; i < raft->server_count; i++) {
        servers += raft->servers[i].role == RAFT_ROLE_VOTER;
        answering +=
            raft->servers[i].role == RAFT_ROLE_VOTER && survivor_answers(facts, raft->servers[i].raft_id, self);
    }
    return voters >= cluster_majority(cluster) && (servers == 0 || answering > servers / 2);
}

/* The newest log may name other voters than this node's. So a majority that elects no leader for long is none. */
bool survivor_has_majority(const struct status_facts *facts)
{
    return status_cut_off_us(facts) <= ELECTION_MAX_US && survivor_majority_answers(facts, true);
}

bool survivor_others_have_majority(const struct status_facts *facts)
{
    return survivor_majority_answers(facts, false);
}

bool survivor_is_cut_off(const struct status_facts *facts)
{
    const struct cluster *cluster = status_cluster(facts);

    if (status_cut_off_us(facts) != 0)
        return true;
    /* The Raft group can have a leader although the voters of the members table are gone. */
    return facts->member && cluster->cluster_id != 0 && status_writes(facts) != WRITES_YES &&
           !survivor_has_majority(facts);
}

/*
 * Only data that could go on itself counts. Otherwise two nodes could name each other. A primary that was not stopped
 * cleanly shows only its last checkpoint, but no standby has more of its timeline (R18).
 */
static bool survivor_has_less(const struct survivor *survivor, const struct member *other, const struct report *report)
{
    bool foreign = report->system_identifier != 0 && report->system_identifier != survivor->cluster->system_identifier;
    bool stored = report->stored.timeline.no != 0;
    struct timeline timeline = stored ? report->stored.timeline : report->timeline;

    if (!other->registered || report->pg_state == PG_ABSENT || report->pg_needs_wal || foreign)
        return false;
    if (timeline.no != survivor->timeline.no)
        return timeline.no > survivor->timeline.no;
    if (report->pg_was_primary != survivor->was_primary)
        return report->pg_was_primary;
    return lsn_cmp(stored ? report->stored.end : report->end, survivor->end) > 0;
}

bool survivor_shows_too_little(const struct report *report)
{
    if (report->pg_was_primary || report->pg_needs_wal)
        return false;
    if (report->pg_state == PG_STOPPED)
        return report->stored.timeline.no == 0;
    return report->pg_state != PG_ABSENT && (report->pg_state != PG_STANDBY || report->pg_from_files);
}

/* During a pause no guard ends the sessions that outlive a primary's postmaster. */
static bool survivor_sees_writer(const struct report *report)
{
    return report->pg_state == PG_PRIMARY || report->lease_valid ||
           (report->pg_state == PG_ORPHANS && report->pg_was_primary);
}

/* Compares this node with the members that answer. */
static enum survivor_obstacle survivor_compare(const struct status_facts *facts, struct survivor *survivor)
{
    const struct cluster *cluster = survivor->cluster;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        const struct report *report = member == survivor->self ? NULL : status_fresh(facts, member);
        if (!report || member->kind != NODE_DATA)
            continue;
        survivor->other = member;
        if (report->stored.reading)
            return SURVIVOR_READING;
        if (survivor_has_less(survivor, member, report))
            return SURVIVOR_MORE_DATA;
        if (survivor_sees_writer(report))
            return SURVIVOR_WRITER;
    }
    survivor->other = NULL;
    return survivor_has_majority(facts) ? SURVIVOR_MAJORITY : SURVIVOR_MAY_GO_ON;
}

enum survivor_obstacle survivor_find(const struct status_facts *facts, const struct pg_status *pg, struct survivor *ret)
{
    const struct cluster *cluster = status_cluster(facts);
    bool stored = pg->stored.timeline.no != 0;

    *ret = (struct survivor){ .cluster = cluster,
                              .self = cluster_member_by_raft(cluster, manager_snapshot(facts->manager).node->raft_id),
                              .timeline = stored ? pg->stored.timeline : pg->timeline,
                              .end = stored ? pg->stored.end : pg->end,
                              .was_primary = pg->was_primary && !pg->unstarted_copy };
    if (!ret->self || !ret->self->registered)
        return SURVIVOR_UNREGISTERED;
    if (ret->self->kind == NODE_WITNESS)
        return SURVIVOR_WITNESS;
    if (node_acts(manager_snapshot(facts->manager).node, ACT_REWIND) ||
        node_acts(manager_snapshot(facts->manager).node, ACT_CLONE))
        return SURVIVOR_COPYING;
    if (pg->state == PG_ABSENT) /* the status still shows the data that was there */
        return SURVIVOR_NO_DATA;
    /* A server that takes no login has data, too. It is stopped after the new beginning, and then read from disk. */
    if (pg->system_identifier != cluster->system_identifier || (pg->timeline.no == 0 && !pg->from_files))
        return SURVIVOR_NO_DATA;
    if (pg->needs_wal)
        return SURVIVOR_UNFINISHED;
    if (pg->receiver_streaming || manager_snapshot(facts->manager).node->acting == ACT_RECEIVE)
        return SURVIVOR_RECEIVES;
    return pg->stored.reading ? SURVIVOR_READING : survivor_compare(facts, ret);
}
