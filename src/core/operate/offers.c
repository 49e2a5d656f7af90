/* offers.c - see offers.h. */
#include "core/operate/offers.h"

#include "core/operate/conditions.h"
#include "core/operate/promotion.h"
#include "core/operate/reinit.h"
#include "core/operate/restart.h"

static const char *offer_judge_restart(const struct sight *sight, const struct member *member)
{
    static const char *const conditions[] = {
        [RESTART_IS_SILENT] = "the node answers",
        [RESTART_IS_DOWN] = "its PostgreSQL is running",
        [RESTART_IN_OPERATION] = "the failover or switchover has ended",
        [RESTART_HAS_TROUBLE] = "its other problems are repaired",
        [RESTART_IS_LAST_COPY] = "it is known to start again",
    };

    if (cluster_follows(sight->cluster) && !cluster_is_at_rest(sight->cluster))
        return "the promotion has ended";
    return conditions[restart_find_obstacle(sight->cluster, sight_recent(sight, member))];
}

static const char *offer_judge_reinit(const struct sight *sight, const struct member *member)
{
    const struct report *report = sight_recent(sight, member);
    struct command command;

    if (!report)
        return "the node answers";
    if (sight->cluster->format < command_since(COMMAND_REINIT))
        return "all members are upgraded";
    if (reinit_is_open(&member->reinit) || report->acting == ACT_CLONE)
        return "the present attempt has ended without success";
    if (report->no_stream == PROBLEM_REBUILD_FAILED)
        return "another copy can help";
    enum reinit_obstacle obstacle =
        reinit_prepare(sight, member, (struct reinit){ .task = REINIT_CLONE }, false, &command);
    if (cluster_follows(sight->cluster))
        return obstacle == REINIT_MAY_BEGIN ? NULL : "the source can be copied safely";
    if (obstacle != REINIT_MAY_BEGIN)
        return obstacle == REINIT_STOPS_COMMITS ? "commits do not depend on it" : "another node runs as the primary";
    const enum last_copy evidence = reinit_find_last_copy(sight, member, REINIT_CLONE);
    if (evidence == LAST_COPY_OF_PAGES)
        return "the primary has no damaged page";
    return evidence != LAST_COPY_NO ? "the primary is known to have all commits of this node" : NULL;
}

static const char *offer_judge_cleanup(const struct sight *sight, const struct member *member)
{
    struct command command;

    if (!sight_recent(sight, member))
        return "the node answers";
    if (sight->cluster->format < command_since(COMMAND_REINIT))
        return "all members are upgraded";
    if (reinit_is_open(&member->reinit))
        return "its present rebuild or cleanup has ended";
    const enum reinit_obstacle obstacle =
        reinit_prepare(sight, member, (struct reinit){ .task = REINIT_CLEANUP }, false, &command);
    if (obstacle != REINIT_MAY_BEGIN)
        return obstacle == REINIT_NO_PRIMARY ? "a primary is running" : "the node streams";
    return reinit_find_last_copy(sight, member, REINIT_CLEANUP) != LAST_COPY_NO ? "that data cannot be the only copy"
                                                                                : NULL;
}

/* A server that restarts before its host is upgraded loads the old module again. A silent node is not restarted. */
static const char *offer_judge_new_module(const struct sight *sight, const struct member *member)
{
    const struct report *own = sight_recent(sight, member);

    for (uint32_t i = 0; own && i < sight->cluster->member_count; i++) {
        const struct member *other = &sight->cluster->members[i];
        const struct report *report = other->kind == NODE_DATA ? sight_recent(sight, other) : NULL;
        if (report && (report->release.format_max != own->release.format_max ||
                       strcmp(report->release.version, own->release.version) != 0))
            return "all nodes are upgraded";
    }
    return offer_judge_restart(sight, member);
}

bool offer_may_switch_to(const struct sight *sight, const struct member *to)
{
    struct conditions conditions;

    if (!cluster_member(sight->cluster, sight->cluster->primary.node_id) ||
        to->node_id == sight->cluster->primary.node_id)
        return false;
    conditions_check(sight, to, false, &conditions);
    return conditions.failed == 0;
}

static const char *offer_judge_switchover(const struct sight *sight, const struct member *about)
{
    if (about && about->node_id != sight->cluster->primary.node_id)
        return offer_may_switch_to(sight, about) ? NULL : "a switchover to it is possible";
    for (uint32_t i = 0; i < sight->cluster->member_count; i++)
        if (offer_may_switch_to(sight, &sight->cluster->members[i]))
            return NULL;
    return "a switchover is possible";
}

static const char *offer_judge_rewind(const struct sight *sight)
{
    struct command command;

    return promotion_offer_rewind(sight, &command) ? NULL : "its WAL has been compared with the source's primary again";
}

const char *offer_find_obstacle(const struct sight *sight, enum problem_offer offer, const struct member *about)
{
    if (offer == OFFER_NONE || offer == OFFER_LOCAL)
        return NULL;
    if (!sight->node->hello || sight_isolated_us(sight) != 0)
        return "this node reaches a majority";
    if (offer == OFFER_RESTART)
        return offer_judge_restart(sight, about);
    if (offer == OFFER_REWIND)
        return offer_judge_rewind(sight);
    if (offer == OFFER_REINIT)
        return offer_judge_reinit(sight, about);
    if (offer == OFFER_CLEANUP)
        return offer_judge_cleanup(sight, about);
    if (offer == OFFER_NEW_MODULE)
        return offer_judge_new_module(sight, about);
    return offer == OFFER_SWITCHOVER ? offer_judge_switchover(sight, about) : NULL;
}
