/* tables.c - see tables.h. */
#include "core/node/facts/keeping.h"
#include "reinit.h"
#include "world.h"

void tables_draw(struct world *world)
{
    world->tables = (struct tables){ .on = !world->story && world->named->has_tables };
}

/* -- the worker --------------------------------------------------------------------------------------------------- */

bool tables_permit(struct host *host, const struct host *source)
{
    const struct tables *tables = &host->world->tables;
    const struct pg_action *action = &host->act.action;
    const bool is_sound = source ? !tables->hosts[host->index].damaged : tables->hosts[host->index].old_is_sound;
    struct data_loss found = { .state = LOSS_NONE };

    if (!tables->on || (source && action->kind != ACT_REWIND && !action->discard))
        return true;
    if (is_sound && tables->hosts[(source ? source : host)->index].damaged && host->world->plant != PLANT_UNCOMPARED)
        found = (struct data_loss){ LOSS_FOUND, data_loss_make_code(host->index, tables->episode), "has the table" };
    const bool permits = data_loss_permits(&found, action->accepted_loss);
    host->act.result.loss = permits ? (struct data_loss){ .state = LOSS_NONE } : found;
    host->world->check.reached[action->kind == ACT_REWIND ? REACHED_REWIND_HELD : REACHED_ORDER_HELD] += !permits;
    return permits;
}

static uint32_t tables_count_sound(const struct world *world)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < world->profile.data; i++)
        count += (uint32_t)!world->tables.hosts[i].damaged + world->tables.hosts[i].old_is_sound;
    return count;
}

void tables_give_up(struct host *host)
{
    struct world *world = host->world;
    const struct pg_action *action = &host->act.action;
    const uint32_t before = tables_count_sound(world);
    bool *damaged = &world->tables.hosts[host->index].damaged;
    bool *old_is_sound = &world->tables.hosts[host->index].old_is_sound;

    if (!world->tables.on)
        return;
    if (action->kind == ACT_REMOVE_OLD) {
        *old_is_sound = false;
    } else {
        *old_is_sound = *old_is_sound || (action->kind == ACT_CLONE && !action->discard && !*damaged);
        *damaged = true;
    }
    if (before == 0 || tables_count_sound(world) > 0)
        return;
    if (!world->tables.hosts[host->index].confirmed)
        check_fail(world, "SOUND", "n%u destroys the only sound copy of a table by the action %s, without a code",
                   host->index + 1, act_name(action->kind));
    world->check.reached[REACHED_LOSS_CONFIRMED]++;
}

void tables_take(struct host *host, const struct host *source)
{
    host->world->tables.hosts[host->index].damaged = host->world->tables.hosts[source->index].damaged;
}

/* -- the operator ------------------------------------------------------------------------------------------------- */

/* As the control request does, it takes a code only while the node reports the loss. */
static void tables_give_order(struct world *world, struct host *through, struct host *host)
{
    const struct problems *problems = &host->manager.report.problems;
    const bool cleans = world_permille(world, 400);
    struct reinit order = { .task = cleans ? REINIT_CLEANUP : REINIT_CLONE };

    if (!cleans && world_permille(world, 600))
        order.permits = REINIT_DISCARD;
    const bool confirms =
        problems_named(problems, cleans ? PROBLEM_OLD_SOLE_COPY : PROBLEM_SOLE_COPY) && world_permille(world, 400);
    if (confirms || world->plant == PLANT_FORCE_CONFIRMS)
        order.permits |= reinit_loss_permit(order.task);
    if (!reinit_order(through, host, order, true))
        return;
    world->tables.hosts[host->index].confirmed = world->tables.hosts[host->index].confirmed || confirms;
    world_trace(host, "operator: gives an order, task %d, permits %u", order.task, order.permits);
}

/* A node whose rewind was refused waits for an operator. */
static void tables_repair(struct world *world, struct host *through)
{
    world->tables.until_us = 0;
    for (struct host *host = world->hosts; host < world->hosts + world->profile.data; host++) {
        const struct member *member = cluster_member(&world->check.reference, host->node_id);
        world->tables.hosts[host->index].damaged = false;
        world->tables.hosts[host->index].old_is_sound = false;
        if (through && member && !reinit_is_open(&member->reinit) && host->daemon_up &&
            keeping_holds_rewind(&host->manager.node, &host->manager.cluster))
            (void)reinit_order(through, host, (struct reinit){ 0 }, true);
    }
}

void tables_moment(struct world *world)
{
    struct tables *tables = &world->tables;
    char why[TEXT_SIZE];

    if (!tables->on || !world->complete)
        return;
    struct host *through = operator_through(world, false);
    struct host *host = &world->hosts[rand_below(&world->rand, world->profile.data)];
    const struct member *member = cluster_member(&world->check.reference, host->node_id);
    if (!world->healed && world->now_us < tables->until_us) {
        if (through && member && !reinit_is_open(&member->reinit) && world_permille(world, 120))
            tables_give_order(world, through, host);
        return;
    }
    tables_repair(world, through);
    if (world->healed || !check_at_rest(world, why, sizeof why))
        return;
    *tables = (struct tables){ .on = true,
                               .episode = tables->episode + 1,
                               .until_us = world->now_us + world_chance(world, 10 * SEC, 20 * SEC) };
    tables->hosts[host->index].damaged = true;
    world_trace(host, "fault: a table is damaged, and nobody notices");
}
