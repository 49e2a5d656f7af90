/* consumers.c - see consumers.h. */
#include "world.h"

#define TICK_US (100 * MS)
#define LEAD_US (4 * SEC)
#define NOTICED_US (3 * SEC) /* an undisturbed cluster has noticed a new slot by then */
#define NATIVE_MAJOR 17
#define NEVER_US INT64_MAX

void consumers_draw(struct world *world)
{
    static const uint32_t counts[] = { 1, 3, 3, SIMULATED_SLOTS };
    struct consumers *consumers = &world->consumers;

    memset(consumers, 0, sizeof *consumers);
    rand_seed(&consumers->rand, world->seed * 0x9e3779b97f4a7c15U + 53);
    if (world->story || !world->named->has_slots)
        return;
    consumers->count = counts[rand_below(&consumers->rand, ARRAY_LEN(counts))];
    agenda_put(&world->agenda, (struct moment){ .kind = AT_CONSUMERS });
}

uint32_t consumers_first_major(const struct world *world)
{
    return world->consumers.count != 0 ? NATIVE_MAJOR : FIRST_MAJOR;
}

int64_t consumers_lead_us(const struct world *world)
{
    return world->consumers.count != 0 ? LEAD_US : 0;
}

static int64_t consumers_draw_time(struct world *world, int64_t from_us, int64_t to_us)
{
    return world->now_us + rand_between(&world->consumers.rand, from_us, to_us);
}

/* -- the consumers ------------------------------------------------------------------------------------------------ */

static bool consumer_runs(const struct world *world, const struct consumer *consumer)
{
    return consumer->state != CONSUMER_NONE &&
           (world->now_us < consumer->away_from_us || world->now_us >= consumer->away_until_us);
}

/* The server begins at the later of the two positions, and compares no WAL. An upgrade has moved both. */
static void consumer_receive(struct host *host, uint32_t index, uint64_t sendable)
{
    const struct world *world = host->world;
    struct consumer *consumer = &host->world->consumers.of[index];
    struct logical_slot *slot = &host->server.logical.slots[index];

    if (sendable <= slot->confirmed || sendable <= consumer->received.end)
        return;
    if (consumer->received.end != 0 && !consumer->harmed) {
        consumer->harmed = wal_holds(world, host->server.wal, consumer->received)
                               ? slot->confirmed > consumer->received.end
                               : !check_carries(world, host->server.wal, consumer->received);
        if (consumer->harmed)
            world_trace(host, "the consumer of %s had %" PRIu64 ", and goes on with other WAL",
                        logical_name(index).text, consumer->received.end);
    }
    consumer->received = (struct wal){ host->server.wal.branch, sendable };
    while (world->branches[consumer->received.branch].fork >= sendable)
        consumer->received.branch = world->branches[consumer->received.branch].parent;
    slot->confirmed = sendable;
    slot->moved_at_us = clock_of(host);
}

/* Consumers are clients, so they reach a server only where the others do. A shutdown keeps their connections. */
static bool consumers_reach(const struct host *host)
{
    const struct server *server = &host->server;

    if (server->state == SERVER_STOPPING ? server->stopping_from != SERVER_PRIMARY : server->state != SERVER_PRIMARY)
        return false;
    if (!host->up || host_frozen(host) || server_hangs(host, HANG_WHOLLY))
        return false;
    return !server->by_hand && !server->agent_only && !module_is_closed(host) && !anew_is_waived(host);
}

void consumers_serve(struct host *host)
{
    const struct consumers *consumers = &host->world->consumers;
    const bool reached = consumers_reach(host);
    const uint64_t sendable = reached ? logical_find_sendable(host) : 0;

    for (uint32_t i = 0; i < consumers->count; i++) {
        struct logical_slot *slot = &host->server.logical.slots[i];
        slot->active = reached && slot->state == LOGICAL_PERSISTENT && consumer_runs(host->world, &consumers->of[i]);
        if (!slot->active)
            continue;
        slot->used = true;
        slot->read_at_us = clock_of(host);
        consumer_receive(host, i, sendable);
    }
}

/* -- the operator ------------------------------------------------------------------------------------------------- */

static void consumer_create(struct host *primary, uint32_t index)
{
    struct world *world = primary->world;
    const uint64_t end = primary->server.wal.end;
    const bool stays_away = rand_below(&world->consumers.rand, 4) == 0;

    world_trace(primary, "operator: creates the slot %s", logical_name(index).text);
    primary->server.logical.slots[index] =
        (struct logical_slot){ LOGICAL_PERSISTENT, .confirmed = end, .saved = end, .read_at_us = clock_of(primary) };
    primary->server.logical.slots[index].moved_at_us = clock_of(primary);
    world->consumers.of[index] = (struct consumer){
        .state = CONSUMER_NEW,
        .stays_away = stays_away,
        .away_from_us = consumers_draw_time(world, SEC, stays_away ? 6 * SEC : 40 * SEC),
        .created_us = world->now_us,
        .epoch = world->check.reference.epoch,
        .created_under = world->check.reference.token.no,
        .judged_under = world->check.reference.token.no,
    };
    struct consumer *consumer = &world->consumers.of[index];
    consumer->away_until_us =
        stays_away ? NEVER_US : consumer->away_from_us + rand_between(&world->consumers.rand, 0, 10 * SEC);
}

/* The slot is dropped, and is created again only after status has shown that. */
static void consumer_set_up(struct host *primary, uint32_t index)
{
    struct world *world = primary->world;
    struct logical_slot *slot = &primary->server.logical.slots[index];
    const struct listed_slot *listed = slot_list_find(&world->check.reference.slots, logical_name(index).text);

    if (slot->state != LOGICAL_ABSENT) {
        world_trace(primary, "operator: drops the slot %s", logical_name(index).text);
        *slot = (struct logical_slot){ 0 };
        world->consumers.of[index].next_us = consumers_draw_time(world, 0, 4 * SEC);
    } else if (!listed || listed->fate != FATE_PRESENT) {
        consumer_create(primary, index);
    }
}

static void consumer_forget(struct host *primary, uint32_t index)
{
    struct command command = { .kind = COMMAND_FORGET_SLOT };

    (void)text_copy(command.forget_slot.name, sizeof command.forget_slot.name, logical_name(index).text);
    command.forget_slot.version = primary->manager.cluster.slots.version;
    (void)operator_submit(primary, &command);
}

/* Now and then, a consumer is also given up without a reason. */
static void consumer_watch(struct host *primary, uint32_t index)
{
    struct world *world = primary->world;
    struct consumer *consumer = &world->consumers.of[index];
    const bool is_named = check_slots_is_named(world, index);

    consumer->next_us = consumers_draw_time(world, SEC, 8 * SEC);
    if (rand_below(&world->consumers.rand, is_named ? 2 : 40) != 0)
        return;
    consumer->state = CONSUMER_NONE;
    if (is_named && rand_below(&world->consumers.rand, 3) == 0)
        consumer_forget(primary, index);
}

/* The promise begins when the slot is listed. Without a fault, it begins after some seconds in any case. */
static void consumer_await_promise(struct world *world, uint32_t index)
{
    const struct check *check = &world->check;
    struct consumer *consumer = &world->consumers.of[index];
    const struct listed_slot *listed = slot_list_find(&check->reference.slots, logical_name(index).text);
    const bool is_calm = check->faults == 0 && check->reference.operation.kind == OPERATION_NONE;

    if (check->reference.token.no != consumer->created_under)
        consumer->state = CONSUMER_NONE;
    else if ((listed && listed->fate == FATE_PRESENT) ||
             (is_calm && world->now_us - consumer->created_us >= NOTICED_US))
        consumer->state = CONSUMER_PROMISED;
}

static void consumers_operate(struct world *world)
{
    struct host *primary = check_slots_find_primary(world);
    const bool may_act = primary && world->complete && consumers_reach(primary);

    for (uint32_t i = 0; i < world->consumers.count; i++) {
        const struct consumer *consumer = &world->consumers.of[i];
        if (consumer->state == CONSUMER_NEW)
            consumer_await_promise(world, i);
        else if (may_act && world->now_us >= consumer->next_us && consumer->state == CONSUMER_NONE)
            consumer_set_up(primary, i);
        else if (may_act && world->now_us >= consumer->next_us)
            consumer_watch(primary, i);
    }
}

void consumers_moment(struct host *host, const struct moment *moment)
{
    struct world *world = host->world;

    for (uint32_t i = 0; i < world->profile.data; i++) {
        consumers_serve(&world->hosts[i]);
        logical_tick(&world->hosts[i]);
    }
    check_slots(world, false);
    consumers_operate(world);
    world_put(host, moment->kind, TICK_US, 0, 0);
}
