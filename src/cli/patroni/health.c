/*
 * health.c - lists the health checks that other nodes pass after the move than before. It only computes.
 *
 * raftmgrd serves Patroni's paths, but its commits wait for any of the standbys that may confirm them, so all of these
 * are synchronous. Patroni picks synchronous_node_count of them, and calls the others asynchronous.
 */
#include "cli/patroni/move.h"

#include <stdlib.h>
#include <strings.h>

static void health_lose(struct move *move, const char *paths, const char *text)
{
    report_setting(move, "server", paths, FATE_LOST, "health_checks", text);
}

/* Whether raftmgr will let commits wait for this member. */
static bool health_may_confirm(const struct move *move, const struct patroni_member *member)
{
    const json_t *tags = member->tags;

    EACH (other, move->seen.cluster.members)
        if (other != member && !move_is(other->role, "leader") && pick_is(tags, "replicatefrom", other->name))
            return false;
    return !move_is(member->role, "leader") &&
           !(pick(tags, "nosync") ? pick_flag(tags, "nosync") : pick_number(tags, "sync_priority", 1) <= 0);
}

/* Patroni's quorum takes a standby with nofailover only if the others are too few. */
static void health_list_synchronous(struct move *move)
{
    bool has_mode = pick_flag(move->seen.cluster.dynamic, "synchronous_mode");
    bool is_quorum = strcasecmp(pick_text(move->seen.cluster.dynamic, "synchronous_mode"), "quorum") == 0 &&
                     strtol(move->seen.version, NULL, 10) >= 4;
    int64_t count = move->record.plan.synchronous_count;
    int64_t standbys = 0;
    bool has_nofailover = false;

    EACH (member, move->seen.cluster.members) {
        if (!health_may_confirm(move, member))
            continue;
        standbys++;
        has_nofailover = has_nofailover ||
                         (pick(member->tags, "nofailover") ? pick_flag(member->tags, "nofailover")
                                                           : pick_number(member->tags, "failover_priority", 1) <= 0);
    }
    if (move_is(move->record.plan.durability, "async") || standbys == 0)
        return;
    /* Each cluster with Patroni's defaults meets this, and few use that check. So it is named, and stops no move. */
    if (!has_mode && move_is(move->record.plan.durability, "quorum"))
        report_effect(move, "Only standbys with nosync will pass /async: use /replica, or set that tag.");
    else if (!has_mode || (standbys > count && (!is_quorum || has_nofailover)))
        health_lose(move, "/async", "only standbys with nosync will pass it: use /replica, or set that tag");
    if (has_mode && standbys > count && !is_quorum)
        health_lose(move, "/sync, /read-only-sync",
                    "all standbys without nosync will pass, and each may lack a commit: set that tag on the others");
    if (has_mode)
        report_effect(move, is_quorum ? "The standbys that pass /quorum will also pass /sync and /read-only-sync."
                                      : "The standbys that pass /sync will also pass /quorum and /read-only-quorum.");
}

void health_list_losses(struct move *move)
{
    static const char *const priorities[] = { "failover_priority", "sync_priority" };

    health_list_synchronous(move);
    if (move->server.default_transaction_read_only)
        health_lose(move, "/primary, /leader", "the primary will fail them while default_transaction_read_only is on");
    for (size_t i = 0; i < ARRAY_LEN(priorities); i++)
        if (pick(pick(move->seen.config, "tags"), priorities[i]))
            report_setting(move, "server", text_of("?tag_%s", priorities[i]).text, FATE_LOST, NULL,
                           "no node will pass a health check with this parameter");
    if (strverscmp(move->seen.version, "4.1.0") < 0)
        report_effect(move, "A standby will pass /readiness only while it streams, within maximum_lag_on_failover.");
}
