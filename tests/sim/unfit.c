/* unfit.c - see unfit.h. */
#include "base/text_list.h"
#include "world.h"

#define GIVES_UP_US (3 * SEC) /* an operator waits so long before accepting the risk */
#define LOOK_MAX_US (300 * MS)

void unfit_draw(struct world *world)
{
    memset(&world->unfit, 0, sizeof world->unfit);
    world->unfit.on = !world->story && world->named->has_unfit;
    rand_seed(&world->unfit.rand, world->seed * 0x9e3779b97f4a7c15u + 31);
}

static bool unfit_sorts_wrongly(const struct unfit_host *own)
{
    return own->has_library && !own->is_opaque;
}

bool unfit_has_any(const struct world *world)
{
    for (const struct unfit_host *own = world->unfit.hosts; own < world->unfit.hosts + HOSTS_MAX; own++)
        if (own->gets_library || own->traits.lost_databases[0])
            return true;
    return false;
}

static void unfit_look(struct unfit_host *own, bool is_primary)
{
    const struct collation_facts facts = { .versions = { own->has_library ? "2.41" : "2.36", "" },
                                           .mismatch = { unfit_sorts_wrongly(own) },
                                           .is_primary = is_primary };
    const struct collation_use use = { .provider = 'c',
                                       .collate = "en_US.UTF-8",
                                       .ctype = "",
                                       .catalog = unfit_sorts_wrongly(own) ? CATALOG_OTHER : CATALOG_SAME };
    struct collation_result result = { 0 };
    const bool in_doubt = collations_begin_look(&own->collations, &facts);

    if (in_doubt && own->is_opaque)
        collations_miss("shop", &result);
    else if (in_doubt)
        collations_judge(&own->collations, &use, "shop", &result);
    collations_end_look(&own->collations, &result, is_primary);
}

void unfit_before_turn(struct host *host)
{
    struct world *world = host->world;
    struct unfit_host *own = &world->unfit.hosts[host->index];
    const struct pg_status *pg = &host->manager.node.pg;

    if (!world->unfit.on || !host->data)
        return;
    if (own->started_us != pg->postmaster_started_us && pg_status_takes_queries(pg)) {
        own->started_us = pg->postmaster_started_us;
        own->looks_at_us = world->now_us + (int64_t)rand_below(&world->unfit.rand, LOOK_MAX_US);
        if (pg->state == PG_STANDBY && world->check.reference.primary.node_id != host->node_id &&
            world->check.reference.operation.kind == OPERATION_NONE)
            own->has_library = own->gets_library;
    }
    manager_traits(&host->manager, world->plant == PLANT_LACK_UNTOLD ? NULL : &own->traits);
    (void)manager_compare(&host->manager, &own->collations, &own->shortfalls, clock_of(host));
    if (!pg_status_takes_queries(pg) || world->now_us < own->looks_at_us)
        return;
    unfit_look(own, pg->state == PG_PRIMARY);
    own->collations.checked_start_us = pg->postmaster_started_us;
    if (world->plant == PLANT_ORDER_UNTOLD)
        own->collations.result.standing = COLLATION_SOUND;
}

/* The operator confirms `rmctl standby promote` on each unfit node. */
static void unfit_accept(struct world *world)
{
    struct unfit *unfit = &world->unfit;
    const struct cluster *reference = &world->check.reference;
    struct host *through = operator_through(world, false);

    if (!cluster_fenced(reference) || unfit->waits_since_us == 0)
        unfit->waits_since_us = world->now_us;
    if (!through || world->now_us - unfit->waits_since_us < GIVES_UP_US || (!world->healed && world->seed % 2 == 0))
        return;
    for (uint32_t i = 0; i < world->profile.data; i++) {
        struct command command = { .kind = COMMAND_NOMINATE,
                                   .nominate = { world->hosts[i].node_id, reference->token } };
        if (unfit_sorts_wrongly(&unfit->hosts[i]) || unfit->hosts[i].traits.lost_databases[0])
            (void)operator_submit(through, &command);
    }
}

void unfit_moment(struct world *world)
{
    struct unfit *unfit = &world->unfit;
    const struct cluster *reference = &world->check.reference;

    if (!unfit->on || !world->complete)
        return;
    if (world->now_us < world->end_us)
        unfit_accept(world);
    if (world->healed || reference->operation.kind != OPERATION_NONE || rand_below(&unfit->rand, 100) >= 8)
        return;
    const uint32_t index = (uint32_t)rand_below(&unfit->rand, world->profile.data);
    const uint64_t kind = rand_below(&unfit->rand, 4);
    struct unfit_host *own = &unfit->hosts[index];
    /* A node that has never heard a primary can only doubt its library. */
    if (world->hosts[index].node_id == reference->primary.node_id || own->gets_library ||
        own->traits.lost_databases[0] || own->collations.of[SORT_LIBC].primary == 0)
        return;
    if (kind == 0)
        text_list_add(own->traits.lost_databases, TRAITS_NAMES_SIZE, "shop");
    own->gets_library = kind != 0;
    own->is_opaque = kind == 1;
    /* Most upgrades end with a restart, which is too short to matter otherwise. */
    if (own->gets_library && rand_below(&unfit->rand, 4) != 0)
        own->started_us = own->collations.checked_start_us = 0;
}

void unfit_check_command(struct world *world, const struct command *command)
{
    const struct cluster *reference = &world->check.reference;
    const struct member *winner =
        world->unfit.on && command->kind == COMMAND_ELECT ? cluster_member(reference, command->elect.node_id) : NULL;

    if (!winner)
        return;
    const struct unfit_host *own = &world->unfit.hosts[world_host(world, winner->node_id)->index];
    const bool is_unfit = own->traits.lost_databases[0] || (unfit_sorts_wrongly(own) && !world->unfit.accepted);
    /* The switchovers of these runs are an operator's, who gives the code. */
    const bool is_chosen = winner->nominated || reference->operation.kind == OPERATION_SWITCHOVER;
    world->unfit.accepted = world->unfit.accepted || own->has_library;
    if (is_unfit && !is_chosen && winner->node_id != reference->primary.node_id &&
        token_is(command->elect.token, reference->token) && cluster_fenced(reference))
        check_fail(world, "UNFIT", "%s is elected without an operator, although it %s", winner->name,
                   own->traits.lost_databases[0] ? "lacks a database" : "sorts differently");
}
