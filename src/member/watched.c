/*
 * watched.c - tells all members when somebody looks at the status.
 *
 * The survey of a server and the trial connections between nodes are expensive, so they run once a minute while nobody
 * looks. A request for the status makes all members catch up, and waits briefly for the results. They also catch up
 * when a host has a fault, because the results then choose the target of a handover.
 */
#include "member/parts.h"

#define WATCHED_US INT64_C(5000000)
#define CATCH_UP_US INT64_C(900000) /* below the shortest time limit of a monitoring probe */

bool manager_watch(struct manager *manager, int64_t now_us)
{
    const struct cluster *cluster = &manager->cluster;

    if (now_us >= manager->watched_until_us)
        manager->watched_since_us = now_us;
    manager->watched_until_us = now_us + WATCHED_US;
    if (now_us - manager->watched_since_us >= CATCH_UP_US || !cluster_is_at_rest(cluster))
        return false;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = manager_recent_report(manager, &cluster->members[i], now_us);
        if (report && report->checks_put_off && !report->contact.held_up)
            return true;
    }
    return false;
}

bool manager_is_watched(const struct manager *manager, int64_t now_us)
{
    const struct cluster *cluster = &manager->cluster;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = manager_recent_report(manager, &cluster->members[i], now_us);
        if (report && (report->watched || report->service.hindered != 0))
            return true;
    }
    return now_us < manager->watched_until_us;
}
