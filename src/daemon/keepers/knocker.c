/* knocker.c - see knocker.h. */
#include "daemon/keepers/knocker.h"

#include "base/clock.h"

#define DEFAULT_PORT 5432
#define REPEATS 10 /* in the time of a knock */

/* A connection string without a network address leaves the target empty, and no knock is answered. */
static void knocker_aim(struct knocker *knocker, const char *conninfo)
{
    if (strcmp(knocker->conninfo, conninfo) == 0)
        return;
    server_address_end(&knocker->address);
    knocker->address = (struct server_address){ .pool = &knocker->pool };
    (void)text_copy(knocker->conninfo, sizeof knocker->conninfo, conninfo);
    (void)server_address_begin(&knocker->address, conninfo, "", NULL);
}

void knocker_turn(struct knocker *knocker)
{
    const struct manager_snapshot seen = manager_snapshot(knocker->manager);
    const struct member *primary = cluster_member(seen.cluster, seen.cluster->primary.node_id);

    if (seen.node->hello && primary && primary->conninfo[0] && primary->node_id != seen.node->node_id &&
        seen.cluster->operation.kind == OPERATION_NONE && !knocker->greeting)
        knocker_aim(knocker, primary->conninfo);
}

static void knocker_ended(void *ctx, bool answered)
{
    struct knocker *knocker = ctx;

    greeting_drop(knocker->greeting);
    greeting_drop(knocker->repeat);
    knocker->greeting = knocker->repeat = NULL;
    if (!answered)
        server_address_renew(&knocker->address);
    manager_knocked(knocker->manager, answered, clock_boot_us());
    crank_wake(knocker->crank);
}

static uint16_t knocker_port(const struct knocker *knocker)
{
    return knocker->address.port != 0 ? knocker->address.port : DEFAULT_PORT;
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
    knocker->repeat = greeting_begin_at(&knocker->pool, knocker->address.target.hostaddr, knocker_port(knocker),
                                        knocker->repeat_ms, knocker_repeat_ended, knocker);
}

void knocker_knock(struct knocker *knocker, const char *conninfo, int64_t timeout_us)
{
    assert(!knocker->greeting && !knocker->repeat);
    knocker_aim(knocker, conninfo);
    knocker->greeting = greeting_begin_at(&knocker->pool, knocker->address.target.hostaddr, knocker_port(knocker),
                                          timeout_us / 1000, knocker_ended, knocker);
    /* The first one has no address, and only lets its time pass. */
    knocker->repeat_ms = timeout_us / 1000 / REPEATS;
    knocker->repeat =
        greeting_begin_at(&knocker->pool, "", knocker_port(knocker), knocker->repeat_ms, knocker_repeat_ended, knocker);
}

void knocker_close(struct knocker *knocker)
{
    greeting_drop(knocker->greeting);
    greeting_drop(knocker->repeat);
    knocker->greeting = knocker->repeat = NULL;
    server_address_end(&knocker->address);
}
