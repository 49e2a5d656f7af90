/* warmth.c - see warmth.h. */
#include "member/warmth.h"

#include "member/parts.h"

#define AWAITED_US 3000000 /* a daemon makes a turn at least once a second */

bool manager_warmth(struct manager *manager, const struct warm_report *warm)
{
    const struct warm_report old = manager->warm;

    manager->warm = *warm;
    return old.state != warm->state || old.percent != warm->percent || old.due_mb != warm->due_mb ||
           old.busy != warm->busy || old.hurried != warm->hurried;
}

bool manager_await_warmth(struct manager *manager, const struct member *target, int64_t now_us)
{
    const bool is_new = manager->warm_target != target->node_id || now_us >= manager->warm_until_us;

    manager->warm_target = target->node_id;
    manager->warm_until_us = now_us + AWAITED_US;
    return is_new;
}

struct warm_report manager_warm_report(const struct manager *manager, int64_t now_us)
{
    const struct member *target = cluster_member(&manager->cluster, manager->warm_target);
    struct warm_report warm = manager->warm;

    warm.awaits = target && now_us < manager->warm_until_us ? (uint32_t)(target - manager->cluster.members) + 1 : 0;
    return warm;
}
