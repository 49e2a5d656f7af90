/* checks.c - see checks.h. */
#include "http/checks.h"

#include <ctype.h>
#include <stdlib.h>

#include "base/text.h"
#include "core/settings/settings.h"
#include "view/source_view.h"

#define YES 200
#define NO 503

/*
 * A standby is compared with the last known position of the primary. So a failover, in which no standby streams, closes
 * no session of readers. A node that is cut off does not know what the others write meanwhile.
 */
static void check_add_lag(const struct overview *overview, const struct overview_member *row,
                          struct check_node *ret_node)
{
    const struct status_facts *facts = overview->facts;
    const struct member *primary = cluster_member(overview->cluster, overview->cluster->primary.node_id);
    int64_t age_us = 0;
    const struct report *last = primary ? status_report(facts, primary, &age_us) : NULL;

    if (!last || last->end.at == 0 || status_cut_off_us(facts) != 0 ||
        !cluster_owns_wal(overview->cluster, &row->report->history, row->report->timeline))
        return;
    /* After a crash, the primary's own position may be that of its last checkpoint. */
    uint64_t end = last->end.at > row->lsn.at ? last->end.at : row->lsn.at;
    ret_node->missing_bytes = row->lag_bytes;
    ret_node->lag_bytes = end > row->replayed.at ? (int64_t)(end - row->replayed.at) : 0;
}

/* An outage of the source leaves the nodes ready, because an orchestrator would otherwise take all of them away. */
static void check_add_source(const struct status_facts *facts, const struct overview_member *row,
                             struct check_node *ret_node)
{
    const struct follower_view node = source_view_follower(facts, row->member);

    if (!node.report)
        return;
    const enum source_state state = node.report->state;
    const uint64_t end = node.report->end.lsn.at;
    ret_node->standby_leader = source_view_leader(facts) == row->member->node_id;
    ret_node->follower_ready =
        node.report->usable && (node.follows || state == FOLLOW_UNREACHED || state == FOLLOW_NO_PRIMARY ||
                                state == FOLLOW_REFUSED || state == FOLLOW_HELD);
    ret_node->lag_bytes = node.lag.bytes;
    /* A cluster that lists only standbys never knows its lag, so its readers are judged by the listed server. */
    if (node.lag.bytes == NOT_KNOWN && node.follows &&
        problems_named(&row->report->problems, PROBLEM_SOURCE_IS_STANDBY))
        ret_node->lag_bytes = end > row->replayed.at ? (int64_t)(end - row->replayed.at) : 0;
    if (ret_node->lag_bytes == NOT_KNOWN)
        return;
    const int64_t missing = end > row->lsn.at ? (int64_t)(end - row->lsn.at) : 0;
    ret_node->missing_bytes = missing < ret_node->lag_bytes ? missing : ret_node->lag_bytes;
}

/* A node that is configured never to become primary need not be a candidate, or it would block every update. */
static bool check_backs_failover(const struct overview *overview, const struct member *self)
{
    bool fit = self->kind == NODE_WITNESS || self->priority == 0 || self->manual ||
               source_view_follower(overview->facts, self).promotable;

    for (uint32_t i = 0; i < overview->candidate_count; i++)
        fit = fit || (overview->candidates[i].node_id == self->node_id && overview->candidates[i].rank != 0);
    return fit && self->registered && overview->survives_one_more && !overview->operation.agreed;
}

/* A parameter of the cluster does not count. It fails on all nodes at once, and no rolling update could correct it. */
static bool check_has_config_error(const struct report *report)
{
    return problems_named(&report->problems, PROBLEM_CONFIG_ERROR_BYPASSED) ||
           problems_named(&report->problems, PROBLEM_CONFIG_ERROR);
}

void check_node_make(const struct status_facts *facts, struct check_node *ret_node)
{
    struct overview overview;

    *ret_node = (struct check_node){ .lag_bytes = NOT_KNOWN, .missing_bytes = NOT_KNOWN };
    overview_make(facts, &overview);
    for (uint32_t i = 0; i < overview.member_count; i++) {
        const struct overview_member *row = &overview.members[i];
        if (row->member->raft_id != manager_snapshot(facts->manager).node->raft_id || !row->report)
            continue;
        ret_node->running = row->answering;
        ret_node->standby = row->answering && row->report->pg_state == PG_STANDBY && row->member->registered;
        ret_node->unfit = fitness_find_bar(row->report) != NULL;
        ret_node->drained = row->member->replication.noloadbalance;
        ret_node->stale = problems_named(&row->report->problems, PROBLEM_STANDBY_STALE) != NULL;
        ret_node->streaming = row->streaming;
        ret_node->synchronous = row->synchronous;
        ret_node->witness = row->member->kind == NODE_WITNESS;
        ret_node->backs_failover = check_backs_failover(&overview, row->member);
        ret_node->config_error = check_has_config_error(row->report);
        if (ret_node->standby && cluster_follows(overview.cluster))
            check_add_source(facts, row, ret_node);
        else if (ret_node->standby)
            check_add_lag(&overview, row, ret_node);
    }
    ret_node->readiness_lag_max = overview.cluster->policy.maximum_lag_on_failover_bytes;
    const struct sight sight = status_sight(facts);
    /* While the daemon waits for a disk, its last verdict counts, or a load balancer would end all sessions. */
    ret_node->read_only = !verdict_on_writes(&sight).serves;
    ret_node->primary = sight_shows_writes(&sight) &&
                        (manager_serves_writes(facts->manager, facts->now_us) || status_goes_on_paused(facts->manager));
}

/* -- the questions ------------------------------------------------------------------------------------------------ */

static bool check_lag(const struct check_node *node, uint64_t lag_max)
{
    return lag_max == UINT64_MAX || (node->lag_bytes != NOT_KNOWN && (uint64_t)node->lag_bytes <= lag_max);
}

static bool check_primary(const struct check_node *node, uint64_t lag_max)
{
    (void)lag_max;
    return node->primary && !node->read_only;
}

static bool check_replica(const struct check_node *node, uint64_t lag_max)
{
    return node->standby && !node->stale && !node->unfit && check_lag(node, lag_max);
}

static bool check_read_only(const struct check_node *node, uint64_t lag_max)
{
    return node->primary || (node->standby_leader && !node->stale && !node->unfit && check_lag(node, lag_max)) ||
           check_replica(node, lag_max);
}

static bool check_synchronous(const struct check_node *node, uint64_t lag_max)
{
    return node->synchronous && check_replica(node, lag_max);
}

static bool check_read_only_synchronous(const struct check_node *node, uint64_t lag_max)
{
    return node->primary || check_synchronous(node, lag_max);
}

static bool check_asynchronous(const struct check_node *node, uint64_t lag_max)
{
    return !node->synchronous && check_replica(node, lag_max);
}

static bool check_health(const struct check_node *node, uint64_t lag_max)
{
    (void)lag_max;
    return node->running;
}

static bool check_standby_leader(const struct check_node *node, uint64_t lag_max)
{
    (void)lag_max;
    return node->standby_leader;
}

static bool check_leader(const struct check_node *node, uint64_t lag_max)
{
    return node->standby_leader || check_primary(node, lag_max);
}

/* The answer itself shows that the daemon's loop runs. */
static bool check_liveness(const struct check_node *node, uint64_t lag_max)
{
    (void)node;
    (void)lag_max;
    return true;
}

static bool check_readiness(const struct check_node *node, uint64_t lag_max)
{
    if (node->standby_leader || (node->follower_ready && node->lag_bytes == NOT_KNOWN))
        return check_lag(node, lag_max);
    return node->primary ||
           (node->streaming && check_replica(node, lag_max == UINT64_MAX ? node->readiness_lag_max : lag_max));
}

/* A rolling update stops the next node when this holds, and that node may be the primary. */
static bool check_failover_readiness(const struct check_node *node, uint64_t lag_max)
{
    return node->primary || node->standby_leader ||
           (node->backs_failover && (node->witness || check_readiness(node, lag_max)));
}

static const struct {
    const char *path;
    bool (*holds)(const struct check_node *node, uint64_t lag_max); /* lag_max: UINT64_MAX if it was not given */
    bool tags; /* the node must have the tags that were asked for, as with Patroni */
} checks[] = {
    { "/", check_primary, false },
    { "/primary", check_primary, false },
    { "/read-write", check_primary, false },
    { "/master", check_primary, false },
    { "/leader", check_leader, false },
    { "/standby-leader", check_standby_leader, false },
    { "/standby_leader", check_standby_leader, false },
    { "/replica", check_replica, true },
    { "/read-only", check_read_only, true },
    { "/synchronous", check_synchronous, true },
    { "/sync", check_synchronous, true },
    { "/quorum", check_synchronous, true },
    { "/read-only-sync", check_read_only_synchronous, true },
    { "/read-only-synchronous", check_read_only_synchronous, true },
    { "/read-only-quorum", check_read_only_synchronous, true },
    { "/asynchronous", check_asynchronous, true },
    { "/async", check_asynchronous, true },
    { "/health", check_health, true },
    { "/liveness", check_liveness, false },
    { "/readiness", check_readiness, false },
    { "/failover-readiness", check_failover_readiness, false },
};

/* Patroni's names of the two states. */
static bool check_replication_state(const struct check_node *node, const char *wanted)
{
    return !wanted || !wanted[0] || strcmp(wanted, node->streaming ? "streaming" : "in archive recovery") == 0;
}

static bool check_is_readiness(const char *path)
{
    return strcmp(path, "/readiness") == 0 || strcmp(path, "/failover-readiness") == 0;
}

/*
 * The node as a request sees it. Only the readiness checks take a mode, and only the others a state. A drained standby
 * stays ready, as with Patroni: an orchestrator waits for /readiness before it restarts the next node.
 */
static struct check_node check_seen_by(const struct check_node *node, const char *path, const struct check_query *query)
{
    struct check_node seen = *node;

    if (!check_is_readiness(path))
        seen.standby = node->standby && !node->drained && check_replication_state(node, query->replication_state);
    else if (query->mode && strcmp(query->mode, "write") == 0)
        seen.lag_bytes = seen.missing_bytes;
    return seen;
}

/* As Patroni: a size may have a fraction, and any other text sets no limit. */
static uint64_t check_read_lag(const char *text)
{
    char one[32];
    char *unit = NULL;
    uint64_t bytes = UINT64_MAX;

    if (!text || !isdigit((unsigned char)text[0]))
        return UINT64_MAX;
    double count = strtod(text, &unit);
    if (!text_print(one, sizeof one, "1%s", unit) || !settings_read_size(one, &bytes) ||
        count * (double)bytes >= (double)INT64_MAX)
        return UINT64_MAX;
    return (uint64_t)(count * (double)bytes);
}

unsigned check_status(const struct check_node *node, const char *path, const struct check_query *query)
{
    const struct check_node seen = check_seen_by(node, path, query);
    uint64_t lag_max = check_read_lag(query->lag);

    if (node->config_error && check_is_readiness(path) && query->config && strcmp(query->config, "valid") == 0)
        return NO;
    for (size_t i = 0; i < ARRAY_LEN(checks); i++) {
        if (strcmp(checks[i].path, path) != 0)
            continue;
        return checks[i].holds(&seen, lag_max) && !(checks[i].tags && query->other_tags) ? YES : NO;
    }
    return 404;
}
