/* outlook.c - see outlook.h. */
#include "core/assess/outlook.h"

#include "base/text.h"
#include "base/text_list.h"
#include "core/assess/ranking.h"
#include "core/assess/sync_set.h"
#include "core/log/coverage.h"
#include "core/messages/departure.h"
#include "core/wal/wal_held.h"

#define COMMITS_WAIT "commits wait, because durability is strict"
#define SAME_WAL_BYTES (1024u * 1024u) /* reports of standbys that receive at the same pace differ by less */
#define PROMOTION_MS 200               /* from the election to the first commit, if there is nothing to replay */
#define CRASH_ROUND_TRIPS 4            /* the report, FENCE, the answers and ELECT */
#define HOST_ROUND_TRIPS 4             /* the same without the old primary */

struct outlook {
    const struct cluster *cluster;
    const struct assessment *members;
    char *why;
};

static void outlook_say(struct outlook *outlook, const char *format, ...) PRINTF_LIKE(2, 3);

static void outlook_say(struct outlook *outlook, const char *format, ...)
{
    size_t used = strlen(outlook->why);

    TEXT_PRINT_ARGUMENTS(outlook->why + used, OUTLOOK_WHY_SIZE - used, format);
}

/* The member would store the log entries of a failover. A report alone does not show that (contact.h). */
static bool outlook_takes_part(const struct assessed *row)
{
    return row->report && row->report->hello && !row->lacks_log &&
           !(row->report->service.hindered & HINDERED(OWN_FILES));
}

/* This member reaches a majority of the voters. `lost` is a set of members here: bits by index in cluster->members. */
static bool outlook_reaches_majority(const struct outlook *outlook, uint32_t index, uint32_t lost)
{
    uint32_t left = 0;

    for (uint32_t i = 0; i < outlook->members->count; i++)
        left += !(lost >> i & 1) && outlook->cluster->members[i].voter &&
                outlook_takes_part(&outlook->members->members[i]) && assessment_has_link(outlook->members, index, i);
    return left >= cluster_majority(outlook->cluster);
}

static bool majority_without(const struct outlook *outlook, uint32_t lost)
{
    for (uint32_t i = 0; i < outlook->members->count; i++)
        if (!(lost >> i & 1) && member_may_lead(&outlook->cluster->members[i]) &&
            outlook_takes_part(&outlook->members->members[i]) && outlook_reaches_majority(outlook, i, lost))
            return true;
    return false;
}

/* The same in the Raft group, as each member that is left knows it. It differs for a moment while a vote moves. */
static bool outlook_raft_goes_on(const struct outlook *outlook, uint32_t lost)
{
    for (uint32_t i = 0; i < outlook->members->count; i++) {
        const struct report *report = outlook->members->members[i].report;
        uint32_t left = 0;
        if (lost >> i & 1 || !report || !report->hello || report->underway.voter_count == 0)
            continue;
        for (uint32_t at = 0; at < report->underway.voter_count; at++) {
            const struct member *voter = cluster_member_by_raft(outlook->cluster, report->underway.voters[at]);
            ptrdiff_t index = voter ? voter - outlook->cluster->members : 0;
            left += voter && !(lost >> index & 1) && outlook_takes_part(&outlook->members->members[index]);
        }
        if (left <= report->underway.voter_count / 2)
            return false;
    }
    return true;
}

/* A requirement that is only proposed may be committed after the primary's loss. Nobody knows then if it was used. */
static bool outlook_meets_proposals(const struct outlook *outlook, const struct assessment *left)
{
    for (uint32_t i = 0; i < outlook->members->count && !cluster_is_async(outlook->cluster); i++) {
        const struct report *report = outlook->members->members[i].report;
        if (!report || !report->underway.adding)
            continue;
        struct requirement merged = report->underway.requirement;
        for (uint32_t at = 0; at < outlook->cluster->requirement_count; at++)
            requirement_merge(&merged, &outlook->cluster->requirements[at]);
        uint32_t missing = merged.count;
        for (uint32_t at = 0; at < left->count; at++)
            missing -= left->members[at].report && requirement_names(&merged, left->members[at].fence.directory);
        if (missing >= merged.k)
            return false;
    }
    return true;
}

/* With durability = async, a failover needs the primary's last WAL position (lag_limit.h). NULL: it needs none. */
static const struct report *outlook_position_report(const struct outlook *outlook)
{
    const struct assessed *primary = assessment_member(outlook->members, outlook->cluster->primary.node_id);

    return cluster_is_async(outlook->cluster) && primary ? primary->last : NULL;
}

/* A standby's report may be a second older than the primary's. That is no lag, so the primary's word counts too. */
static struct lsn outlook_find_end(const struct outlook *outlook, const struct report *standby)
{
    const struct report *primary = outlook_position_report(outlook);

    for (uint32_t i = 0; primary && primary->timeline.no == standby->timeline.no && i < primary->walsender_count; i++)
        if (primary->walsenders[i].node_id == standby->node_id && primary->walsenders[i].streaming)
            return lsn_max(standby->end, primary->walsenders[i].flushed);
    return standby->end;
}

/* The standby's server does not answer or is being stopped, or it claims a stream that the primary has not seen for
 * some time. */
static bool outlook_hangs(const struct outlook *outlook, const struct assessed *row)
{
    if (!row->primary && (report_hangs(row->report) || report_goes_down(row->report)))
        return true;
    return outlook->cluster->operation.kind == OPERATION_NONE &&
           row->report->upstream == outlook->cluster->primary.node_id &&
           assessment_report(outlook->members, row->report->upstream) &&
           row->unseen_us > assess_current_us(outlook->cluster);
}

/*
 * The assessment as it would be when these members are lost and the others have reported their end of WAL. A standby
 * without disk space can neither disconnect from the primary nor be promoted. What a member has reported under a fence
 * is out of date once that has ended, although the token is the same.
 */
static void assess_without(const struct outlook *outlook, uint32_t lost, struct assessment *ret)
{
    *ret = *outlook->members;
    for (uint32_t i = 0; i < ret->count; i++) {
        struct assessed *row = &ret->members[i];
        if (lost >> i & 1 || !row->holds_data || !assess_is_fit(row->report) || row->lacks_log ||
            outlook_hangs(outlook, row) || (row->misses != 0 && !outlook_reaches_majority(outlook, i, lost)))
            row->report = NULL;
        else if (!cluster_fenced(outlook->cluster) || !row->fence.data ||
                 !token_is(row->fence.token, outlook->cluster->token))
            row->fence = (struct fence_report){
                .token = outlook->cluster->token,
                .data = true,
                .directory = row->report->directory,
                .timeline = row->report->timeline,
                .end = outlook_find_end(outlook, row->report),
            };
    }
}

/* A restarted voter does not know that position before the next renewal of the lease. */
static bool outlook_knows_position(const struct outlook *outlook, uint32_t lost)
{
    for (uint32_t i = 0; i < outlook->members->count; i++) {
        const struct report *report = outlook->members->members[i].report;
        lost |= (uint32_t)(report && !report->reported_lsn.known) << i;
    }
    return majority_without(outlook, lost);
}

/*
 * Strict: after the election, commits wait until enough of the others stream from the winner. A standby whose replay is
 * paused does not change its upstream, and the winner may refuse another one.
 */
static bool outlook_winner_commits(const struct outlook *outlook, const struct assessment *left, int32_t winner)
{
    const struct requirement *requirement = cluster_requirement(outlook->cluster);
    const uint32_t winner_index = (uint32_t)(assessment_member(left, winner) - left->members);
    uint32_t following = 0;

    if (!requirement || outlook->cluster->policy.durability != DURABILITY_STRICT)
        return true;
    if (problems_find(&assessment_report(left, winner)->problems, PROBLEM_KIND_ROOM))
        return false;
    for (uint32_t i = 0; i < left->count; i++) {
        const struct assessed *row = &left->members[i];
        following += row->report && row->holds_data && row->member->node_id != winner &&
                     member_may_confirm(row->member) && assessment_has_link(left, winner_index, i) &&
                     sync_set_strict_counts(outlook->cluster, cluster_member(outlook->cluster, winner), row->member) &&
                     !problems_obstacle(&row->report->problems) && !problems_upstream(&row->report->problems, winner);
    }
    return following >= requirement->k;
}

static bool outlook_is_behind(const struct assessment *members, uint32_t index, uint64_t margin)
{
    const struct report *own = members->members[index].report;
    bool behind = !own;

    for (uint32_t i = 0; own && i < members->count; i++) {
        const struct assessed *other = &members->members[i];
        behind = behind || (other->report && other->holds_data && !other->primary &&
                            other->report->end.at > own->end.at + margin);
    }
    return behind;
}

bool outlook_prefers(const struct cluster *cluster, const struct assessment *members, uint32_t left, uint32_t right)
{
    const bool copies = fitness_weigh(members->members[left].flaw) != fitness_weigh(members->members[right].flaw);
    const uint64_t margin = copies ? RANKING_COPY_BYTES : SAME_WAL_BYTES;
    bool left_behind = outlook_is_behind(members, left, margin);

    if (left_behind != outlook_is_behind(members, right, margin))
        return !left_behind;
    return ranking_prefers(cluster, members, left, right);
}

/* This member may be the most advanced one when the other member is lost. */
static bool outlook_may_win(enum verdict verdict)
{
    return verdict == VERDICT_WINNER || verdict == VERDICT_READY || verdict == VERDICT_BEHIND;
}

/* The election would choose by the positions of this moment, which differ by chance while all standbys receive WAL. */
static int32_t outlook_find_winner(const struct outlook *outlook, const struct assessment *left,
                                   const struct ranking *ranking)
{
    int winner = -1;

    for (uint32_t i = 0; i < left->count; i++)
        if (outlook_may_win(ranking->verdicts[i]) &&
            (winner < 0 || outlook_prefers(outlook->cluster, left, i, (uint32_t)winner)))
            winner = (int)i;
    return winner < 0 ? 0 : left->members[winner].member->node_id;
}

/*
 * A node that does not follow the primary still reports its WAL in a failover. If that is of a later timeline than the
 * standbys have reached, it ranks first. With durability = async, it may then be beyond the lag limit.
 */
static bool outlook_is_outranked(const struct outlook *outlook, uint32_t lost, struct timeline reached)
{
    for (uint32_t i = 0; i < outlook->members->count; i++) {
        const struct assessed *row = &outlook->members->members[i];
        if (!(lost >> i & 1) && row->verdict == VERDICT_NO_STANDBY && row->report->timeline.no > reached.no &&
            row->report->timeline.no < outlook->cluster->primary.timeline.no)
            return true;
    }
    return false;
}

static bool outlook_is_blocked(const struct outlook *outlook, int32_t node_id)
{
    const struct report *primary = assessment_report(outlook->members, outlook->cluster->primary.node_id);

    return primary && contact_report_find(&primary->contact, node_id).port == PORT_BLOCKED;
}

/* The primary goes on when these members are lost. */
static bool primary_stays(const struct outlook *outlook, uint32_t lost)
{
    const struct cluster *cluster = outlook->cluster;
    const struct assessed *primary = assessment_member(outlook->members, cluster->primary.node_id);

    return primary && primary->report && !(lost >> (primary - outlook->members->members) & 1) &&
           !cluster_fenced(cluster) && cluster->primary.phase == PRIMARY_ACTIVE &&
           primary->report->pg_state == PG_PRIMARY;
}

/*
 * The primary runs, and none of the members that are left is a next primary. The election may still succeed, but what
 * keeps the standbys from streaming, such as a refused password, is likely to keep them from the new primary too.
 */
static bool outlook_lacks_successor(const struct outlook *outlook, uint32_t lost)
{
    for (uint32_t i = 0; i < outlook->members->count; i++)
        if (!(lost >> i & 1) && !outlook_find_obstacle(&outlook->members->members[i]))
            return false;
    return primary_stays(outlook, 0);
}

/* Runs the election among the members that are left. NULL: a member can be elected; otherwise the reason why not.
 * *ret_winner: the one that would be elected at once; 0: none. */
static const char *outlook_try_election(const struct outlook *outlook, uint32_t lost, int32_t *ret_winner)
{
    const struct report *primary = outlook_position_report(outlook);
    struct assessment left;
    struct ranking ranking;
    uint32_t candidates = 0;
    uint32_t committing = 0;

    if (primary && (primary->pg_from_files || !outlook_knows_position(outlook, lost)))
        return "no standby is promoted, because the primary's last WAL position is unknown";
    assess_without(outlook, lost, &left);
    ranking_make(outlook->cluster, &left, outlook->cluster->token, 0, 0, primary ? primary->end : (struct lsn){ 0 },
                 &ranking);
    /* If the most advanced standby may not be elected, another one fetches its WAL first. */
    bool possible = ranking.winner != 0 || (ranking.covered && ranking.furthest != 0);
    if (possible && primary && outlook_is_outranked(outlook, lost, ranking.timeline))
        return "a node with WAL of an abandoned timeline may hold up the failover";
    int32_t next = possible ? outlook_find_winner(outlook, &left, &ranking) : 0;
    const struct report *winner = assessment_report(&left, next);
    *ret_winner = ranking.winner != 0 ? next : 0;
    if (winner && problems_obstacle(&winner->problems))
        return "the next primary has a problem that may prevent its promotion";
    if (winner && outlook_is_blocked(outlook, next))
        return "new connections may not reach the next primary";
    for (uint32_t i = 0; i < left.count; i++) {
        if (!outlook_may_win(ranking.verdicts[i]))
            continue;
        candidates++;
        committing += outlook_winner_commits(outlook, &left, left.members[i].member->node_id);
    }
    if (candidates > 0 && possible && !outlook_meets_proposals(outlook, &left))
        return "the failover may wait, because a change of the synchronous standbys is under way";
    if (possible && committing < candidates)
        return COMMITS_WAIT;
    if (candidates > 0 && possible)
        return outlook_lacks_successor(outlook, lost) ? "no standby that streams could take over" : NULL;
    return ranking.covered ? "no other node may become primary"
                           : "no standby is sure to have every acknowledged commit";
}

/* Strict: this cascaded or nosync standby becomes synchronous when too few others confirm commits (sync_set.c). */
static bool outlook_steps_in(const struct outlook *outlook, uint32_t index, const struct member *primary)
{
    const struct assessed *row = &outlook->members->members[index];
    const struct replication *replication = &row->member->replication;

    if ((replication->upstream == 0 && !replication->nosync) || replication->apply_delay_ms != 0 ||
        !row->member->registered || row->member->being_removed)
        return false;
    return row->streams && outlook_takes_part(row) && assess_is_fit(row->report) && !outlook_hangs(outlook, row) &&
           assessment_has_link(outlook->members, (uint32_t)(primary - outlook->cluster->members), index) &&
           !problems_obstacle(&row->report->problems) && !problems_upstream(&row->report->problems, primary->node_id);
}

/*
 * Strict: commits wait when too few standbys are left that can confirm them. The synchronous set alone does not show
 * that. It also names standbys without a stream, and for a moment after an election, those that are about to leave it.
 */
static bool commits_without(const struct outlook *outlook, uint32_t lost)
{
    const struct requirement *requirement = cluster_requirement(outlook->cluster);
    const struct member *primary = cluster_member(outlook->cluster, outlook->cluster->primary.node_id);
    uint32_t left = 0;

    if (!requirement || outlook->cluster->policy.durability != DURABILITY_STRICT)
        return true;
    for (uint32_t i = 0; i < outlook->members->count; i++) {
        const struct assessed *row = &outlook->members->members[i];
        if (lost >> i & 1 || !row->holds_data || !sync_set_strict_counts(outlook->cluster, primary, row->member))
            continue;
        left +=
            (requirement_names(requirement, row->member->directory) && !sync_set_is_silent(outlook->cluster, row)) ||
            outlook_steps_in(outlook, i, primary);
    }
    return left >= requirement->k;
}

/* The primary needs its own links to a majority for its lease, even if the Raft leader has one. */
static bool outlook_primary_renews(const struct outlook *outlook, uint32_t lost)
{
    const struct assessed *primary = assessment_member(outlook->members, outlook->cluster->primary.node_id);

    return outlook_reaches_majority(outlook, (uint32_t)(primary - outlook->members->members), lost);
}

bool outlook_may_promote(const struct member *member, const struct report *report)
{
    return report && report->source.usable && !report_hangs(report) && assess_is_fit(report) &&
           !member->being_removed && member_may_be_primary(member) == VERDICT_READY;
}

static const char *outlook_try_promotion(const struct outlook *outlook, uint32_t lost)
{
    for (uint32_t i = 0; i < outlook->members->count; i++) {
        const struct assessed *row = &outlook->members->members[i];
        if (!(lost >> i & 1) && outlook_may_promote(row->member, row->report) && outlook_takes_part(row) &&
            !outlook_hangs(outlook, row) && outlook_reaches_majority(outlook, i, lost))
            return NULL;
    }
    return "no node is left that can be promoted";
}

static struct outlook_loss outlook_without(const struct outlook *outlook, uint32_t lost)
{
    struct outlook_loss loss = { .primary_stays = primary_stays(outlook, lost) };

    if (!majority_without(outlook, lost))
        loss.problem = "no majority is left";
    else if (!outlook_raft_goes_on(outlook, lost))
        loss.problem = "no majority is left, because a vote is moving";
    else if (cluster_follows(outlook->cluster))
        loss.problem = outlook_try_promotion(outlook, lost);
    else if (!loss.primary_stays)
        loss.problem = outlook_try_election(outlook, lost, &loss.winner);
    else if (!outlook_primary_renews(outlook, lost))
        loss.problem = "the primary cannot reach a majority";
    else if (!commits_without(outlook, lost))
        loss.problem = COMMITS_WAIT;
    return loss;
}

static const char *outlook_pause_text(const struct cluster *cluster)
{
    return cluster->pause == PAUSE_ON ? "failover is paused" : "the pause has not ended yet";
}

/* Once the primary is gone, the positions are final, and `rmctl standby promote` accepts only the most advanced node.
 */
static bool outlook_survives_better(const struct outlook *outlook, uint32_t left, uint32_t right)
{
    const struct report *one = outlook->members->members[left].report;
    const struct report *other = outlook->members->members[right].report;
    int order = wal_held_cmp((struct wal_held){ .timeline = one->timeline, .end = one->end },
                             (struct wal_held){ .timeline = other->timeline, .end = other->end });

    if (order != 0 && !primary_stays(outlook, 0))
        return order > 0;
    return outlook_prefers(outlook->cluster, outlook->members, left, right);
}

/* What is left of the data, and where an operator would go on with it. */
static void outlook_find_data(const struct outlook *outlook, uint32_t lost, struct outlook_loss *loss)
{
    const struct cluster *cluster = outlook->cluster;
    struct directory_id left[MEMBERS_MAX];
    uint32_t count = 0, best = 0;

    for (uint32_t i = 0; i < outlook->members->count; i++) {
        if (lost >> i & 1 || !outlook->members->members[i].holds_data)
            continue;
        best = count == 0 || outlook_survives_better(outlook, i, best) ? i : best;
        left[count++] = cluster->members[i].directory;
    }
    loss->keeps_commits = loss->primary_stays || (!cluster_is_async(cluster) && requirements_met(cluster, left, count));
    /* Without a majority, these members would not have learned that commits no longer wait for them. */
    loss->keeps_commits = loss->keeps_commits && majority_without(outlook, 0);
    if (loss->problem && !majority_without(outlook, lost) && (loss->primary_stays || count > 0))
        loss->survivor = loss->primary_stays ? cluster->primary.node_id : cluster->members[best].node_id;
}

struct outlook_loss outlook_lose(const struct cluster *cluster, const struct assessment *members, uint32_t lost)
{
    const struct outlook outlook = { .cluster = cluster, .members = members };
    struct outlook_loss loss = outlook_without(&outlook, lost);

    if (cluster_follows(cluster))
        return loss;
    /* In a pause the primary needs no majority. */
    if (cluster->pause != PAUSE_OFF)
        loss = (struct outlook_loss){ .primary_stays = loss.primary_stays,
                                      .problem = loss.primary_stays ? NULL : outlook_pause_text(cluster) };
    outlook_find_data(&outlook, lost, &loss);
    return loss;
}

/*
 * Returns the round trip of one step of a failover, which involves the winner, the Raft leader and the nearest
 * majority. Only the primary measures round trips, so its distances stand for theirs.
 */
static int64_t outlook_round_trip_ms(const struct outlook *outlook, const struct report *primary, int32_t winner,
                                     uint32_t lost)
{
    uint32_t trips_ms[MEMBERS_MAX];
    uint32_t needed_ms = 0, majority_ms = UINT32_MAX;

    for (uint32_t i = 0; i < outlook->members->count; i++) {
        const struct assessed *row = &outlook->members->members[i];
        trips_ms[i] = contact_report_find(&primary->contact, row->member->node_id).round_trip_ms;
        if (trips_ms[i] > needed_ms && (row->member->node_id == winner || (row->report && row->report->leads)))
            needed_ms = trips_ms[i];
    }
    for (uint32_t i = 0; i < outlook->members->count; i++) {
        uint32_t farther = 0;
        for (uint32_t j = 0; j < outlook->members->count; j++)
            farther |= (uint32_t)(trips_ms[j] > trips_ms[i]) << j;
        if (trips_ms[i] < majority_ms && majority_without(outlook, lost | farther))
            majority_ms = trips_ms[i];
    }
    return majority_ms > needed_ms ? majority_ms : needed_ms;
}

/* How long the voters would wait for the lease. A shorter renewal does not end an earlier, longer one (G1.12). */
static int64_t outlook_lease_ms(const struct assessed *primary)
{
    int64_t length_ms = primary->report->lease_length_us / 1000;
    int64_t left_ms = primary->report->lease_left_us / 1000;

    return left_ms > length_ms ? left_ms : length_ms;
}

/* A standby needs about as long for what it has not replayed as it is behind in time. */
struct outlook_time outlook_time(const struct cluster *cluster, const struct assessment *members)
{
    const struct outlook outlook = { .cluster = cluster, .members = members };
    const struct assessed *primary = assessment_member(members, cluster->primary.node_id);
    struct outlook_time time = { .crash_ms = -1, .host_ms = -1 };
    int32_t winner = 0;

    if (cluster->pause != PAUSE_OFF || !primary || !primary_stays(&outlook, 0) || !majority_without(&outlook, 0))
        return time;
    uint32_t lost = 1u << (primary - members->members);
    if (outlook_try_election(&outlook, lost, &winner) || winner == 0)
        return time;
    const struct report *next = assessment_report(members, winner);
    if (assess_unreplayed(next) > SAME_WAL_BYTES)
        time.replay_bytes = assess_unreplayed(next);
    int64_t replay_ms = time.replay_bytes && next->replay_lag_us > 0 ? next->replay_lag_us / 1000 : 0;
    int64_t wait_ms = cluster->policy.failure_timeout_ms;
    bool waits_for_lease = cluster->policy.fence_wait == FENCE_WAIT_LEASE || cluster_is_async(cluster);
    if (waits_for_lease && outlook_lease_ms(primary) > wait_ms)
        wait_ms = outlook_lease_ms(primary);
    int64_t start_ms = cluster->policy.primary_start_timeout_ms > 0 ? policy_start_us(&cluster->policy) / 1000 : 0;
    time.crash_ms = start_ms + PROMOTION_MS + replay_ms +
                    CRASH_ROUND_TRIPS * outlook_round_trip_ms(&outlook, primary->report, winner, 0);
    /* The replay goes on during that wait. */
    if (majority_without(&outlook, lost))
        time.host_ms = PROMOTION_MS + (replay_ms > wait_ms ? replay_ms : wait_ms) +
                       HOST_ROUND_TRIPS * outlook_round_trip_ms(&outlook, primary->report, winner, lost);
    return time;
}

/* "db2, db3 are unreachable; ": nothing for an empty set. */
static void outlook_say_members(struct outlook *outlook, uint32_t set, const char *one, const char *several)
{
    char names[TEXT_SIZE] = "";

    for (uint32_t i = 0; i < outlook->members->count; i++)
        if (set >> i & 1)
            text_list_add(names, sizeof names, "%s", outlook->cluster->members[i].name);
    if (names[0])
        outlook_say(outlook, "%s %s; ", names, set & (set - 1) ? several : one);
}

static void outlook_say_causes(struct outlook *outlook)
{
    uint32_t away = 0, full = 0, unstored = 0, unlinked = 0;

    for (uint32_t i = 0; i < outlook->members->count; i++) {
        const struct assessed *row = &outlook->members->members[i];
        away |= (uint32_t)!row->report << i;
        unstored |= (uint32_t)(row->report && !outlook_takes_part(row)) << i;
        unlinked |= (uint32_t)(row->misses != 0) << i;
        full |= (uint32_t)(row->report && !row->primary && !assess_is_fit(row->report)) << i;
    }
    outlook_say_members(outlook, away, "is unreachable", "are unreachable");
    outlook_say_members(outlook, unstored & ~full, "does not store the Raft log", "do not store the Raft log");
    outlook_say_members(outlook, unlinked, "has a broken link to another member", "have broken links to other members");
    outlook_say_members(outlook, full, "has no disk space left", "have no disk space left");
    for (const struct assessed *row = outlook->members->members;
         row < outlook->members->members + outlook->members->count; row++)
        if (row->verdict == VERDICT_WRONG_RESULTS)
            outlook_say(outlook, "%s %s; ", row->member->name, row->flaw->phrase);
}

/* "if db1 or db2 fails, no majority is left": the members with the same reason as the first one, each said once. */
static void outlook_say_reason(struct outlook *outlook, const char *reasons[MEMBERS_MAX], uint32_t first)
{
    const char *reason = reasons[first];
    char names[TEXT_SIZE] = "";

    for (uint32_t i = first; i < outlook->members->count; i++) {
        if (reasons[i] != reason)
            continue;
        text_list_join(names, sizeof names, " or ", "%s", outlook->cluster->members[i].name);
        reasons[i] = NULL;
    }
    outlook_say(outlook, "if %s fails, %s", names, reason);
}

bool outlook_is_pair(const struct cluster *cluster)
{
    return cluster->member_count == 2 && cluster->members[0].kind == NODE_DATA && cluster->members[1].kind == NODE_DATA;
}

bool outlook_survives_one_more(const struct cluster *cluster, const struct assessment *members, char *ret_why)
{
    struct outlook outlook = { .cluster = cluster, .members = members, .why = ret_why };
    const char *reasons[MEMBERS_MAX] = { NULL };
    uint32_t bad = 0;

    ret_why[0] = '\0';
    if (cluster->pause != PAUSE_OFF) {
        outlook_say(&outlook, "%s", outlook_pause_text(cluster));
        return false;
    }
    for (uint32_t i = 0; i < members->count; i++) {
        reasons[i] = members->members[i].report ? outlook_without(&outlook, 1u << i).problem : NULL;
        bad += reasons[i] != NULL;
    }
    if (bad == 0)
        return true;
    outlook_say_causes(&outlook);
    for (uint32_t i = 0, said = 0; i < members->count; i++) {
        if (!reasons[i])
            continue;
        outlook_say(&outlook, "%s", said++ ? "; " : "");
        outlook_say_reason(&outlook, reasons, i);
    }
    if (outlook_is_pair(cluster) && !cluster_follows(cluster))
        outlook_say(&outlook, ". " OUTLOOK_PAIR_TEXT);
    return false;
}
