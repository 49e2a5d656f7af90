/*
 * upstreams.c - tries in advance whether this node could stream from each of the others, if that became the primary.
 *
 * Standbys connect to the present primary only. A line that is missing in another node's pg_hba.conf, a wrong password
 * or a closed port would show only after a switchover or a failover.
 *
 * One node is tried every few seconds. A switchover needs newer results, so it raises a number that the reports spread.
 * Each node then tries all others without a pause.
 *
 * A connection outlives a change of its password. So the present upstream is tried too, but seldom.
 *
 * While nobody looks at the status, trials that have succeeded are put off, and made up for later (watched.c).
 */
#include "member/parts.h"

#include "core/assess/assess.h"

#define TRY_EVERY_US 10000000
#define UNWATCHED_US 60000000
#define UNWATCHED_NODES_MAX 3 /* with more data nodes, each is tried rarely anyway */
#define TRY_OWN_US 20000000
#define PASSED_US 15000000   /* a primary with one standby leaves out the trial after one that has succeeded */
#define NO_ANSWER_US 9000000 /* a trial is given up a moment later */
#define TRY_AGAIN_US 2000000
#define TRY_SOON_US 500000 /* the same while a switchover waits */
#define FAILURES_TOLD 2    /* a server that has just been started again may refuse one connection */

static bool upstream_is_own(const struct manager *manager, int32_t node_id)
{
    return manager->node.pg.receiver_streaming && manager->node.pg.conf.upstream == node_id;
}

/* The member's server should accept standbys. */
static bool upstream_can_be_tried(const struct manager *manager, const struct member *member, int64_t now_us)
{
    const struct node_view *node = &manager->node;
    const struct report *report = manager_recent_report(manager, member, now_us);

    return member->kind == NODE_DATA && member->registered && member->node_id != node->node_id && report &&
           !(report->service.hindered & (HINDERED(NETWORK) | HINDERED(SESSION))) && report->pg_answering &&
           (report->pg_state == PG_STANDBY || report->pg_state == PG_PRIMARY) &&
           (!upstream_is_own(manager, member->node_id) || now_us >= manager->upstreams.own_at_us);
}

/* All members in `due` are being tried without a pause. */
static bool upstream_hurries(const struct upstream_trials *trials)
{
    return trials->done != trials->begun || trials->catches_up;
}

/* The next member after the last one that was tried. Forgets the failures of those that cannot be tried now. */
static uint32_t upstream_find_next(struct manager *manager, int64_t now_us)
{
    struct upstream_trials *trials = &manager->upstreams;
    uint32_t count = manager->cluster.member_count;
    uint32_t next = MEMBERS_MAX;

    for (uint32_t i = 1; i <= count; i++) {
        uint32_t index = (trials->index + i) % count;
        if (!upstream_can_be_tried(manager, &manager->cluster.members[index], now_us))
            trials->failures[index].count = 0;
        else if (next == MEMBERS_MAX && (!upstream_hurries(trials) || trials->due >> index & 1))
            next = index;
    }
    return next;
}

/* Then it is tried as often as each of two standbys would be. */
static bool upstream_has_just_passed(const struct manager *manager, const struct member *member, int64_t now_us)
{
    const struct upstream_trials *trials = &manager->upstreams;

    return cluster_is_primary(&manager->cluster, manager->node.node_id) && !upstream_hurries(trials) &&
           trials->failures[trials->index].node_id == member->node_id && trials->passed_at_us != 0 &&
           now_us - trials->passed_at_us < PASSED_US;
}

static bool upstream_may_wait(const struct manager *manager, int64_t now_us)
{
    const struct upstream_trials *trials = &manager->upstreams;
    uint32_t data_nodes = 0;

    if (trials->done != trials->wanted || trials->catches_up || trials->passed_at_us == 0 ||
        now_us - trials->passed_at_us >= UNWATCHED_US)
        return false;
    for (uint32_t i = 0; i < manager->cluster.member_count; i++) {
        if (trials->failures[i].count > 0)
            return false;
        data_nodes += manager->cluster.members[i].kind == NODE_DATA;
    }
    return data_nodes <= UNWATCHED_NODES_MAX && !manager_is_watched(manager, now_us);
}

uint64_t manager_ask_for_trials(struct manager *manager)
{
    return manager->ports.try_upstream ? ++manager->upstreams.wanted : 0;
}

void manager_try_upstreams(struct manager *manager, int64_t now_us)
{
    struct upstream_trials *trials = &manager->upstreams;

    if (!manager->node.pg.receiver_streaming)
        trials->own_at_us = 0;
    else if (trials->own_at_us == 0)
        trials->own_at_us = now_us + TRY_OWN_US;
    if (!manager->ports.try_upstream || manager->node.kind != NODE_DATA || !manager->node.hello ||
        !cluster_is_at_rest(&manager->cluster) || trials->trying ||
        (now_us < trials->next_at_us && trials->begun == trials->wanted))
        return;
    if (upstream_may_wait(manager, now_us)) {
        trials->put_off = true;
        return;
    }
    if (trials->begun != trials->wanted || trials->catches_up != trials->put_off) {
        trials->catches_up = trials->put_off;
        trials->begun = trials->wanted;
        trials->due = UINT32_MAX;
    }
    trials->next_at_us = now_us + TRY_EVERY_US;
    uint32_t next = upstream_find_next(manager, now_us);
    if (next == MEMBERS_MAX) {
        trials->done = trials->begun;
        trials->put_off = trials->catches_up = false;
        return;
    }
    const struct member *member = &manager->cluster.members[next];
    if (upstream_has_just_passed(manager, member, now_us))
        return;
    if (trials->failures[next].node_id != member->node_id)
        trials->failures[next].count = 0;
    trials->failures[next].node_id = member->node_id;
    trials->index = next;
    trials->trying = true;
    manager->ports.try_upstream(manager->ports.ctx, member->conninfo);
}

/* psql speaks English. A trial that has got no answer gives no reason. */
static bool upstream_was_unreached(const struct upstream_trials *trials, const char *reason, int64_t now_us)
{
    if (!reason[0])
        return now_us - (trials->next_at_us - TRY_EVERY_US) >= NO_ANSWER_US;
    return strstr(reason, "Connection refused") || strstr(reason, "No route to host") ||
           strstr(reason, "timeout expired");
}

void manager_tried_upstream(struct manager *manager, const char *reason, int64_t now_us)
{
    struct upstream_trials *trials = &manager->upstreams;
    struct upstream_failure *failure = &trials->failures[trials->index];
    bool unreached = upstream_was_unreached(trials, reason, now_us);

    trials->trying = false;
    trials->passed_at_us = reason[0] || unreached ? 0 : now_us;
    /* The present connection has its walsender, and would give it back. */
    if (upstream_is_own(manager, failure->node_id) && !unreached && (!reason[0] || strstr(reason, "max_wal_senders"))) {
        reason = "";
        trials->own_at_us = now_us + TRY_OWN_US;
    }
    failure->count = reason[0] ? failure->count + 1 : 0;
    (void)text_copy(failure->reason, sizeof failure->reason, reason);
    if (failure->count > 0 && failure->count < FAILURES_TOLD) {
        trials->index = (trials->index + manager->cluster.member_count - 1) % manager->cluster.member_count;
        trials->next_at_us = now_us + (upstream_hurries(trials) ? TRY_SOON_US : TRY_AGAIN_US);
    } else {
        trials->due &= ~(1u << trials->index);
        if (upstream_hurries(trials))
            trials->next_at_us = now_us;
    }
}

void manager_list_refusals(const struct manager *manager, struct problems *problems)
{
    /* A switchover may not wait for the second failure of a slow round. */
    uint32_t told = manager->upstreams.done != manager->upstreams.begun ? 1 : FAILURES_TOLD;

    for (uint32_t i = 0; i < manager->cluster.member_count; i++) {
        const struct member *member = &manager->cluster.members[i];
        const struct upstream_failure *failure = &manager->upstreams.failures[i];
        struct problems refusal;
        if (failure->count < told || failure->node_id != member->node_id)
            continue;
        if (upstream_is_own(manager, member->node_id)) {
            problems_add(problems, PROBLEM_RECONNECT_WOULD_FAIL,
                         "streams from %s, but could not connect to it again: %s", member->name, failure->reason);
            continue;
        }
        refusal.count = refusal.unlisted = 0;
        problems_add(&refusal, PROBLEM_COULD_NOT_FOLLOW, "could not stream from %s%s: %s", member->name,
                     cluster_is_primary(&manager->cluster, member->node_id) ? "" : ", if that became the primary",
                     failure->reason);
        problems_add_about(problems, &refusal, member->node_id);
    }
}
