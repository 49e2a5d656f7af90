/* knocker.c - see knocker.h. */
#include "daemon/keepers/knocker.h"

#include "base/clock.h"

#define DEFAULT_PORT 5432
#define REPEATS 10 /* in the time of a knock */

/* A connection string without a network address leaves the target empty, and no knock is answered. */
static void knocker_aim(struct knocker *knocker, struct knocker_target *target, const char *conninfo)
{
    if (strcmp(target->conninfo, conninfo) == 0)
        return;
    server_address_end(&target->address);
    *target = (struct knocker_target){ .address.pool = &knocker->pool };
    (void)text_copy(target->conninfo, sizeof target->conninfo, conninfo);
    (void)server_address_begin(&target->address, conninfo, "", NULL);
}

void knocker_turn(struct knocker *knocker)
{
    const struct manager_snapshot seen = manager_snapshot(knocker->manager);
    const struct member *primary = cluster_member(seen.cluster, seen.cluster->primary.node_id);

    if (seen.node->hello && primary && primary->conninfo[0] && primary->node_id != seen.node->node_id &&
        seen.cluster->operation.kind == OPERATION_NONE && !knocker->greeting)
        knocker_aim(knocker, &knocker->primary, primary->conninfo);
}

static void knocker_ended(void *ctx, bool answered)
{
    struct knocker *knocker = ctx;

    greeting_drop(knocker->greeting);
    greeting_drop(knocker->repeat);
    knocker->greeting = knocker->repeat = NULL;
    if (!answered)
        server_address_renew(&knocker->primary.address);
    manager_knocked(knocker->manager, answered, clock_boot_us());
    crank_wake(knocker->crank);
}

static uint16_t knocker_port(const struct knocker_target *target)
{
    return target->address.port != 0 ? target->address.port : DEFAULT_PORT;
}

/* TCP repeats a lost first packet only after a second. So short attempts follow each other beside the patient one. */
static void knocker_repeat_ended(void *ctx, bool answered)
{
    struct knocker *knocker = ctx;

    if (answered) {
        knocker_ended(knocker, true);
        return;
    }
    greeting_drop(knocker->repeat);
    knocker->repeat =
        greeting_begin_at(&knocker->pool, knocker->primary.address.target.hostaddr, knocker_port(&knocker->primary),
                          knocker->repeat_ms, knocker_repeat_ended, knocker);
}

void knocker_knock(struct knocker *knocker, const char *conninfo, int64_t timeout_us)
{
    assert(!knocker->greeting && !knocker->repeat);
    knocker_aim(knocker, &knocker->primary, conninfo);
    knocker->greeting = greeting_begin_at(&knocker->pool, knocker->primary.address.target.hostaddr,
                                          knocker_port(&knocker->primary), timeout_us / 1000, knocker_ended, knocker);
    /* The first one has no address, and only lets its time pass. */
    knocker->repeat_ms = timeout_us / 1000 / REPEATS;
    knocker->repeat = greeting_begin_at(&knocker->pool, "", knocker_port(&knocker->primary), knocker->repeat_ms,
                                        knocker_repeat_ended, knocker);
}

static void knocker_trial_ended(void *ctx, bool connected)
{
    struct knocker *knocker = ctx;
    const struct server_address *address = &knocker->tried.address;
    const bool prevented = greeting_was_prevented(knocker->trial);

    greeting_drop(knocker->trial);
    knocker->trial = NULL;
    knocker->tried.failures = connected ? 0 : knocker->tried.failures + 1;
    bool blocked = !prevented && address->target.hostaddr[0] && knocker->tried.failures >= address->known_count;
    manager_tried_port(knocker->manager,
                       connected ? PORT_OPEN
                       : blocked ? PORT_BLOCKED
                                 : PORT_UNKNOWN,
                       clock_boot_us());
    if (!connected)
        server_address_renew(&knocker->tried.address);
}

void knocker_try_port(struct knocker *knocker, const char *conninfo, int64_t timeout_us)
{
    assert(!knocker->trial);
    knocker_aim(knocker, &knocker->tried, conninfo);
    knocker->trial = greeting_begin_at(&knocker->pool, knocker->tried.address.target.hostaddr,
                                       knocker_port(&knocker->tried), timeout_us / 1000, knocker_trial_ended, knocker);
    greeting_only_connect(knocker->trial);
}

void knocker_close(struct knocker *knocker)
{
    greeting_drop(knocker->trial);
    knocker->trial = NULL;
    server_address_end(&knocker->tried.address);
    greeting_drop(knocker->greeting);
    greeting_drop(knocker->repeat);
    knocker->greeting = knocker->repeat = NULL;
    server_address_end(&knocker->primary.address);
}
