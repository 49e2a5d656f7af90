/* waits.c - see waits.h. */
#include "waits.h"

#include "core/operate/outage.h"
#include "member/sight.h"
#include "world.h"

#define UNEXPLAINED_US (20 * SEC) /* as long as status may promise writes in vain */
#define LATE_US (5 * SEC)         /* for a Raft election, and for reports of the decision */

static struct wait waits_ask(struct host *host)
{
    static struct leader_plan plan; /* large */
    const struct sight sight = manager_sight(&host->manager, clock_of(host));

    manager_plan_as_leader(&host->manager, clock_of(host), &plan);
    return outage_find(&sight, &plan).wait;
}

/* Whether the settings alone give the limit. The checker then measures it, so that a deadline cannot keep moving. */
static bool waits_has_fixed_length(enum wait_kind kind)
{
    enum wait_base base = wait_row(kind)->base;

    return base == WAIT_BY_FIXED || base == WAIT_BY_FAILURE || base == WAIT_BY_STALL || base == WAIT_BY_START ||
           base == WAIT_BY_LEASE;
}

void waits_judge(struct shown_wait *shown, struct host *host, bool outage)
{
    struct world *world = host->world;

    if (!outage) {
        *shown = (struct shown_wait){ 0 };
        return;
    }
    struct wait wait = waits_ask(host);
    if (world->plant == PLANT_NO_WAIT_ROW || world->plant == PLANT_ENDLESS_WAIT)
        wait = (struct wait){ .kind = world->plant == PLANT_NO_WAIT_ROW ? WAIT_NONE : WAIT_PRIMARY_SILENT };
    if (shown->since_us == 0 || shown->kind != wait.kind)
        *shown = (struct shown_wait){ wait.kind, world->now_us };
    int64_t lasts_us = world->now_us - shown->since_us;
    if (wait.kind == WAIT_NONE) {
        if (lasts_us > UNEXPLAINED_US)
            check_fail(world, "WAIT", "no client commits, and status on %s names no wait", host->name);
        return;
    }
    bool overdue = wait.until_us != 0 && lasts_us > LATE_US && clock_of(host) - LATE_US > wait.until_us;
    if (overdue || (waits_has_fixed_length(wait.kind) &&
                    lasts_us > wait_limit_us(wait.kind, &host->manager.cluster.policy) + LATE_US))
        check_fail(world, "WAIT", "on %s, the wait %s has outlasted its limit", host->name, wait_row(wait.kind)->name);
}
