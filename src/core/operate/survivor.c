/* survivor.c - see survivor.h. */
#include "core/operate/survivor.h"

#include "core/log/generation.h"
#include "core/node/facts/facts.h"

#define ELECTION_MAX_US 30000000 /* a majority that can elect a Raft leader has done so by then */

/* The newest log may name other voters than this node's. So a majority that elects no leader for long is none. */
bool survivor_has_majority(const struct sight *sight)
{
    return sight_cut_off_us(sight) <= ELECTION_MAX_US && sight_shows_majority(sight, true);
}

bool survivor_is_cut_off(const struct sight *sight)
{
    if (sight_cut_off_us(sight) != 0)
        return true;
    /* The Raft group can have a leader although the voters of the members table are gone. */
    return sight->in_raft && sight->cluster->cluster_id != 0 && !sight_shows_writes(sight) &&
           !survivor_has_majority(sight);
}

bool survivor_is_leaderless(int64_t leaderless_since_us, int64_t now_us)
{
    return leaderless_since_us != 0 && now_us - leaderless_since_us > ELECTION_MAX_US;
}

/* Returns a possible leader that is silent here, if the sender hears it and a majority without this member. */
static const struct member *survivor_find_hidden(const struct sight *sight, const struct report *report)
{
    const struct cluster *cluster = sight->cluster;
    const struct member *hidden = NULL;
    uint32_t heard = 0;

    for (const struct member *voter = cluster->members; voter < cluster->members + cluster->member_count; voter++) {
        const struct contact_row row = contact_report_find(&report->contact, voter->node_id);
        if (!voter->voter || voter->node_id == sight->node->node_id || row.node_id == 0 || row.silent)
            continue;
        heard++;
        if (member_may_lead(voter) && !sight_recent(sight, voter))
            hidden = voter;
    }
    return report->hello && heard >= cluster_majority(cluster) ? hidden : NULL;
}

const struct member *survivor_find_informed(const struct sight *sight)
{
    const struct cluster *cluster = sight->cluster;
    const struct member *informed = NULL;

    if (sight_cut_off_us(sight) == 0)
        return NULL;
    for (const struct member *other = cluster->members; other < cluster->members + cluster->member_count; other++) {
        const struct report *report = sight_recent(sight, other);
        if (!report || report->leaderless || other->node_id == sight->node->node_id)
            continue;
        if (report->leads)
            return other;
        if (!informed)
            informed = report->lease_valid ? other : survivor_find_hidden(sight, report);
    }
    return informed;
}

/* The voters are those of the witness: the others may have missed the entry that gave them a vote. */
const struct member *survivor_find_blocker(const struct sight *sight)
{
    const struct cluster *cluster = sight->cluster;

    for (const struct member *witness = cluster->members; witness < cluster->members + cluster->member_count;
         witness++) {
        const struct report *own = witness->keys.untrusted ? sight_recent(sight, witness) : NULL;
        uint32_t waiting = 0, trusted = 0;
        for (uint32_t i = 0; own && own->leaderless && i < own->underway.voter_count; i++) {
            const struct member *voter = cluster_member_by_raft(cluster, own->underway.voters[i]);
            const struct report *report = sight_recent(sight, voter);
            waiting += report && report->leaderless;
            trusted += report && report->leaderless && !voter->keys.untrusted;
        }
        if (trusted > 0 && waiting > own->underway.voter_count / 2)
            return witness;
    }
    return NULL;
}

/* Only data that could go on itself counts. Otherwise two nodes could name each other. */
static bool survivor_has_less(const struct survivor *survivor, const struct member *other, const struct report *report)
{
    bool foreign = report->system_identifier != 0 && report->system_identifier != survivor->cluster->system_identifier;
    bool stored = report->stored.timeline.no != 0;
    const struct wal_held wal = { .timeline = stored ? report->stored.timeline : report->timeline,
                                  .end = stored ? report->stored.end : report->end,
                                  .wrote = report->pg_was_primary };

    if (!other->registered || report->pg_state == PG_ABSENT || report->pg_needs_wal || foreign ||
        report->comparison.foreign)
        return false;
    if (generation_gave_up(survivor->cluster, other, report->directory, &report->history, wal) !=
        survivor->undoes_restore)
        return survivor->undoes_restore; /* G9.5 */
    return wal_held_cmp(wal, survivor->wal) > 0;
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

/* Compares this node with the members that answer. reading: its own end of WAL is not known yet. */
static enum survivor_obstacle survivor_compare(const struct sight *sight, bool reading, struct survivor *survivor)
{
    const struct cluster *cluster = survivor->cluster;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        const struct report *report = member == survivor->self ? NULL : sight_recent(sight, member);
        if (report && member->registered && !member->being_removed &&
            (member->kind != NODE_DATA || report->pg_state != PG_ABSENT))
            survivor->stays.raft_ids[survivor->stays.count++] = member->raft_id;
        if (!report || member->kind != NODE_DATA)
            continue;
        survivor->other = reading ? NULL : member;
        bool replays = report->pg_state == PG_STARTING && !report->pg_was_primary && !report->pg_needs_wal;
        if (reading || report->stored.reading || replays)
            return SURVIVOR_READING;
        if (survivor_has_less(survivor, member, report))
            return SURVIVOR_MORE_DATA;
        if (survivor_sees_writer(report))
            return SURVIVOR_WRITER;
    }
    survivor->other = NULL;
    return survivor_has_majority(sight) ? SURVIVOR_MAJORITY : SURVIVOR_MAY_GO_ON;
}

/* An upgrade locks the data that it shares with its candidate. BEGIN_ANEW calls it off, which gives the data back. */
static bool survivor_is_locked(const struct sight *sight, const struct pg_status *pg, const struct member *self)
{
    const struct change *change = &sight->cluster->change;
    bool works = change_is_open(change) && change->sealed && part_takes_part(&self->part);

    return pg->state == PG_ABSENT && change->wish.kind == CHANGE_UPGRADE && (works || self->part.work == PART_UNDO) &&
           directory_is(sight->node->directory, self->directory);
}

/* This standby still receives WAL. If the primary answers, the operator has to continue there. */
static enum survivor_obstacle survivor_find_sender(const struct sight *sight, struct survivor *survivor)
{
    const struct member *primary = cluster_member(sight->cluster, sight->cluster->primary.node_id);
    const struct report *report = sight_recent(sight, primary);

    if (!report || report->pg_state != PG_PRIMARY)
        return SURVIVOR_RECEIVES;
    survivor->other = primary;
    return SURVIVOR_WRITER;
}

enum survivor_obstacle survivor_find(const struct sight *sight, const struct cluster *logged,
                                     const struct pg_status *pg, struct survivor *ret)
{
    const struct cluster *cluster = sight->cluster;
    const struct member *then = cluster_member_by_raft(logged, sight->node->raft_id);
    bool stored = pg->stored.timeline.no != 0;

    *ret = (struct survivor){ .cluster = cluster,
                              .self = cluster_member_by_raft(cluster, sight->node->raft_id),
                              .wal = { .timeline = stored ? pg->stored.timeline : pg->timeline,
                                       .end = stored ? pg->stored.end : pg->end,
                                       .wrote = pg->was_primary && !pg->unstarted_copy } };
    if (!ret->self || !ret->self->registered || !then || !then->registered)
        return SURVIVOR_UNREGISTERED;
    if (ret->self->kind == NODE_WITNESS)
        return SURVIVOR_WITNESS;
    if (node_acts(sight->node, ACT_REWIND) || node_acts(sight->node, ACT_CLONE))
        return SURVIVOR_COPYING;
    if (then->part.data == DATA_LATE || then->part.data == DATA_LEFT)
        return pg->state == PG_ABSENT ? SURVIVOR_NO_DATA : SURVIVOR_FORMER_DATA;
    if (survivor_is_locked(sight, pg, ret->self)) {
        ret->wal = (struct wal_held){ .timeline = cluster->change.seal.timeline,
                                      .end = cluster->change.seal.lsn,
                                      .wrote = ret->self->node_id == cluster->primary.node_id };
        return survivor_compare(sight, false, ret);
    }
    /* Without a majority the log cannot learn of a switch. The identity of the directory shows it. */
    bool switched =
        ret->self->part.data == DATA_TO_SWITCH && directory_is(sight->node->directory, ret->self->directory);
    /* A daemon without HELLO does not switch. It does so after the new beginning. */
    if (ret->self->part.data == DATA_TO_SWITCH && !switched && !sight->node->hello && sight->node->directory.no != 0) {
        const struct wal_point *base = &cluster->generation.made.base;
        ret->wal = (struct wal_held){ .timeline = base->timeline, .end = base->lsn };
        return survivor_compare(sight, false, ret);
    }
    if (pg->state == PG_ABSENT || (part_is_behind(&ret->self->part) && !switched)) /* the status shows former data */
        return SURVIVOR_NO_DATA;
    /* A server that takes no login has data, too. It is stopped after the new beginning, and then read from disk. */
    if (pg->system_identifier != cluster->system_identifier || (pg->timeline.no == 0 && !pg->from_files))
        return SURVIVOR_NO_DATA;
    if (pg->needs_wal)
        return SURVIVOR_UNFINISHED;
    if ((pg->receiver_streaming && !cluster_follows(cluster)) || sight->node->acting == ACT_RECEIVE)
        return survivor_find_sender(sight, ret);
    ret->undoes_restore = generation_gave_up(cluster, ret->self, sight->node->directory, &pg->history, ret->wal);
    return pg->stored.reading && pg->state == PG_STOPPED ? SURVIVOR_READING
                                                         : survivor_compare(sight, pg->stored.reading, ret);
}
