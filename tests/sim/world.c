/* world.c - virtual time: takes the next moment and runs it, unless its process is gone or stopped. See world.h. */
#include "world.h"

#include <stdarg.h>

#define PACES 7               /* of the hosts in a story */
#define SAME_TIME_MAX 200000  /* moments at the same time: an endless loop */
#define SETTLED_US (60 * SEC) /* the promise: so long after the last fault all is as it was */

enum scope { SCOPE_WORLD, SCOPE_DAEMON, SCOPE_HOST };

static void raft_moment(struct host *host, const struct moment *moment);

/* Which process a moment needs in order to happen, and the function that runs it. */
static const struct {
    enum scope scope;
    void (*run)(struct host *host, const struct moment *moment);
} kinds[AT_KIND_COUNT] = {
    [AT_TIMER] = { SCOPE_DAEMON, host_moment },
    [AT_MESSAGE] = { SCOPE_DAEMON, net_arrived },
    [AT_PROPOSED] = { SCOPE_DAEMON, host_moment },
    [AT_LOOK] = { SCOPE_DAEMON, host_moment },
    [AT_LOOKED] = { SCOPE_DAEMON, host_moment },
    [AT_ACTED] = { SCOPE_DAEMON, host_moment },
    [AT_GUARD_TOLD] = { SCOPE_DAEMON, host_moment },
    [AT_RAFT] = { SCOPE_DAEMON, net_arrived },
    [AT_ELECTION] = { SCOPE_DAEMON, raft_moment },
    [AT_HEARTBEAT] = { SCOPE_DAEMON, raft_moment },
    [AT_DURABLE] = { SCOPE_DAEMON, raft_moment },
    [AT_ACT] = { SCOPE_HOST, act_step },
    [AT_STARTED] = { SCOPE_HOST, server_started },
    [AT_STOPPING] = { SCOPE_HOST, server_stopping },
    [AT_PROMOTED] = { SCOPE_HOST, server_promoted },
    [AT_ATTACH] = { SCOPE_HOST, stream_attach },
    [AT_REPLAYED] = { SCOPE_HOST, server_replayed },
    [AT_WAL] = { SCOPE_HOST, stream_wal },
    [AT_ACK] = { SCOPE_HOST, stream_ack },
    [AT_SENDERS] = { SCOPE_HOST, stream_senders },
    [AT_RECEIVER] = { SCOPE_HOST, stream_receiver },
    [AT_HANGUP] = { SCOPE_HOST, stream_hangup },
    [AT_RECONNECT] = { SCOPE_HOST, stream_reconnect },
    [AT_VIEW] = { SCOPE_HOST, stream_view },
    [AT_DEFINED] = { SCOPE_HOST, server_defined },
    [AT_CLIENT] = { SCOPE_HOST, server_client },
    [AT_READ] = { SCOPE_HOST, reader_read },
    [AT_GUARD] = { SCOPE_HOST, guard_moment },
    [AT_GUARD_KILL] = { SCOPE_HOST, guard_moment },
    [AT_DAEMON] = { SCOPE_HOST, host_moment },
    [AT_POWER] = { SCOPE_WORLD, host_moment },
    [AT_MOUNT] = { SCOPE_WORLD, host_moment },
    [AT_OPERATOR] = { SCOPE_WORLD, NULL },
    [AT_FAULT] = { SCOPE_WORLD, NULL },
    [AT_HEAL] = { SCOPE_WORLD, NULL },
    [AT_PLANNED] = { SCOPE_WORLD, NULL },
    [AT_ARCHIVES] = { SCOPE_WORLD, NULL },
    [AT_GREETED] = { SCOPE_DAEMON, host_moment },
    [AT_WORK] = { SCOPE_DAEMON, worker_step },
    [AT_WORKED] = { SCOPE_DAEMON, host_moment },
    [AT_TRIED_PORT] = { SCOPE_DAEMON, host_moment },
    [AT_TRIED_WAL] = { SCOPE_DAEMON, host_moment },
    [AT_KNOCKED] = { SCOPE_DAEMON, host_moment },
    [AT_PART] = { SCOPE_HOST, torn_go_on },
    [AT_SOURCE] = { SCOPE_WORLD, source_moment },
    [AT_SOURCE_SAW] = { SCOPE_DAEMON, source_end_look },
    [AT_CONSUMERS] = { SCOPE_WORLD, consumers_moment },
};

int64_t world_chance(struct world *world, int64_t from, int64_t to)
{
    assert(from <= to);
    if (world->story)
        return from + (to - from) * (world->acting + 1) / PACES;
    return rand_between(&world->rand, from, to);
}

bool world_permille(struct world *world, uint32_t permille)
{
    return !world->story && permille > 0 && rand_below(&world->rand, 1000) < permille;
}

void world_trace(const struct host *host, const char *format, ...)
{
    va_list args;

    if (!host->world->trace)
        return;
    printf("%3" PRId64 ".%06" PRId64 " %-3s ", host->world->now_us / SEC, host->world->now_us % SEC, host->name);
    va_start(args, format);
    (void)vprintf(format, args);
    va_end(args);
    (void)putchar('\n');
}

int64_t clock_of(const struct host *host)
{
    int64_t now = host->world->now_us;

    return host->offset_us + now + now * host->rate_ppm / SEC;
}

int64_t clock_until(const struct host *host, int64_t local_us)
{
    int64_t left = local_us - clock_of(host);

    if (left <= 0)
        return 0;
    if (left > 3600 * SEC)
        return 3600 * SEC;
    return left * SEC / (SEC + host->rate_ppm) + 1;
}

void world_put(struct host *host, enum moment_kind kind, int64_t after_us, uint64_t a, uint64_t b)
{
    uint32_t life = kinds[kind].scope == SCOPE_DAEMON ? host->life : kinds[kind].scope == SCOPE_HOST ? host->boot : 0;

    /* Messages from other hosts reach the daemon that runs when they arrive. */
    if (kind == AT_MESSAGE || kind == AT_RAFT)
        life = 0;
    agenda_put(&host->world->agenda, (struct moment){
                                         .at_us = host->world->now_us + (after_us > 0 ? after_us : 0),
                                         .a = a,
                                         .b = b,
                                         .life = life,
                                         .kind = (uint16_t)kind,
                                         .host = (uint16_t)host->index,
                                     });
}

struct host *world_host(struct world *world, int32_t node_id)
{
    if (node_id == UPSTREAM_SOURCE && world->source.on)
        return &world->hosts[SOURCE_INDEX];
    if (node_id < 1 || node_id > (int32_t)world->profile.hosts)
        return NULL;
    return &world->hosts[node_id - 1];
}

struct host *world_host_by_raft(const struct host *asking, uint64_t raft_id)
{
    struct world *world = asking->world;
    struct host *found = NULL;

    for (uint32_t i = 0; i < world->profile.hosts; i++) {
        struct host *host = &world->hosts[i];
        bool has_id = host->raft.exists && host->raft.raft_id == raft_id;
        if (has_id && (!found || (host->epoch == asking->epoch && found->epoch != asking->epoch)))
            found = host;
    }
    return found;
}

bool host_frozen(const struct host *host)
{
    return host->world->now_us < host->frozen_until_us;
}

static void raft_moment(struct host *host, const struct moment *moment)
{
    if (moment->kind == AT_ELECTION)
        group_election(host);
    else if (moment->kind == AT_HEARTBEAT)
        group_heartbeat(host, moment->a);
    else
        group_durable(host, moment->a, (uint32_t)moment->b);
}

/* Frees the slot of a message that is not delivered. */
static void world_drop_moment(struct host *host, const struct moment *moment)
{
    if (moment->kind == AT_MESSAGE || moment->kind == AT_RAFT)
        net_arrived(host, moment);
}

static void let_happen(struct world *world, const struct moment *moment)
{
    struct host *host = &world->hosts[moment->host];
    enum scope scope = kinds[moment->kind].scope;

    if (scope != SCOPE_WORLD && !host->up) {
        world_drop_moment(host, moment);
        return;
    }
    if (scope == SCOPE_DAEMON && (!host->daemon_up || (moment->life != 0 && moment->life != host->life))) {
        world_drop_moment(host, moment);
        return;
    }
    if (scope == SCOPE_HOST && moment->life != host->boot)
        return;
    int64_t stopped_us = scope == SCOPE_WORLD ? 0 : host->frozen_until_us;
    if (scope == SCOPE_DAEMON && host->paused_until_us > stopped_us && !absence_handles(host, moment))
        stopped_us = host->paused_until_us;
    if (stopped_us == FOR_GOOD_US || (moment->kind == AT_DURABLE && host->lasting.log_hangs)) {
        world_drop_moment(host, moment);
        return;
    }
    if (stopped_us > world->now_us) {
        struct moment later = *moment;
        later.at_us = stopped_us;
        agenda_put(&world->agenda, later);
        return;
    }
    kinds[moment->kind].run(host, moment);
}

void world_begin(struct world *world, uint64_t seed, int64_t seconds)
{
    bool trace = world->trace;
    enum plant plant = world->plant;
    const struct profile *story = world->story;
    const struct named_profile *named = world->named;
    enum edition edition = world->edition;

    /* Large tables need no clearing: their counts say what is in use. */
    memset(world, 0, offsetof(struct world, hosts));
    world->trace = trace;
    world->plant = plant;
    world->story = story;
    world->named = named;
    world->edition = edition;
    world->seed = seed;
    rand_seed(&world->rand, seed * 0x9e3779b97f4a7c15u + 1);
    memset(world->cut_until_us, 0, sizeof world->cut_until_us);
    world->bad_net_until_us = world->failing_until_us = 0;
    world->connections = world->serials = 0;
    memset(&world->overrides, 0, sizeof world->overrides);
    world->former = NULL;
    world->damage = (struct damage){ 0 };
    world->branch_count = world->entry_count = world->servers_count = world->store_used = 0;
    world->end_us = seconds * SEC;
    world->heal_us = seconds * SEC * 6 / 10;
    if (story)
        world->profile = *story;
    else
        profile_draw(world);
    check_begin(world);
    anew_draw(world);
    misuse_draw(world);
    versions_draw(world);
    planned_draw(world);
    advice_draw(world);
    module_draw(world);
    archives_draw(world);
    changes_draw(world);
    torn_draw(world);
    lasting_draw(world);
    last_copies_draw(world);
    tables_draw(world);
    unfit_draw(world);
    agenda_clear(&world->agenda);
    consumers_draw(world);
    world->free_count = SLOTS_MAX;
    for (uint32_t i = 0; i < SLOTS_MAX; i++)
        world->free_slots[i] = (uint16_t)(SLOTS_MAX - 1 - i);
    for (uint32_t i = 0; i < world->profile.hosts; i++)
        host_init(&world->hosts[i], world, i);
    agenda_put(&world->agenda, (struct moment){ .kind = AT_OPERATOR });
    source_draw(world);
    if (world->archives.on)
        agenda_put(&world->agenda, (struct moment){ .kind = AT_ARCHIVES });
}

bool world_next(struct world *world, int64_t until_us)
{
    struct moment moment;

    if (world->check.failed || agenda_next_us(&world->agenda) > until_us || !agenda_take(&world->agenda, &moment))
        return false;
    world->same_time = moment.at_us == world->now_us ? world->same_time + 1 : 0;
    if (world->same_time > SAME_TIME_MAX)
        check_fail(world, "CIRCLE", "moments of kind %u at n%u never end", moment.kind, moment.host + 1u);
    world->now_us = moment.at_us;
    world->acting = moment.host;
    world->check.moments++;
    if (moment.kind == AT_OPERATOR)
        operator_moment(world);
    else if (moment.kind == AT_FAULT)
        fault_moment(world, &moment);
    else if (moment.kind == AT_PLANNED)
        planned_step(world);
    else if (moment.kind == AT_ARCHIVES)
        archives_moment(world);
    else if (moment.kind == AT_HEAL)
        fault_heal(world);
    else
        let_happen(world, &moment);
    return true;
}

/* With strict, commits may wait for a delayed standby that takes no login. Returns that standby, or NULL. */
static const struct host *world_find_delaying(const struct world *world)
{
    const struct cluster *reference = &world->check.reference;

    for (const struct host *host = world->hosts; host < world->hosts + world->profile.data; host++)
        if (reference->policy.durability == DURABILITY_STRICT && host->server.closed &&
            host->server.delayed_until_us > world->now_us && world->check.last_ack_us + 2 * SEC < world->now_us &&
            requirement_names(cluster_requirement(reference), host->directory))
            return host;
    return NULL;
}

bool world_awaits_nominee(const struct world *world)
{
    for (const struct host *host = world->hosts; host < world->hosts + world->profile.hosts; host++)
        if (host->daemon_up && host->manager.lead.raft.leader &&
            host->manager.leader_plan.wait.kind == WAIT_NOMINEE_BEHIND)
            return true;
    return false;
}

/* A repair that begins late, such as a clone, may last beyond the planned end. */
static void world_settle(struct world *world)
{
    char why[128];

    if (world->check.failed || world->end_us >= world->heal_us + SETTLED_US || check_at_rest(world, why, sizeof why))
        return;
    world->end_us = world->heal_us + SETTLED_US;
    /* A failover that an operator has begun may wait 50 s for a confirmation, and a clone begins only after it. */
    world->end_us += world_awaits_nominee(world) ? SETTLED_US / 4 : 0;
    while (world_next(world, world->end_us))
        continue;
    /* While the primary serves, an upgrade waits just as long for a standby, counted from the last Raft election. */
    world->end_us += world->check.reference.change.phase == PHASE_CHECKING ? SETTLED_US / 4 : 0;
    const struct host *delaying = world_find_delaying(world);
    if (delaying) {
        check_excuse(delaying, GAP_DELAYED);
        world->end_us = delaying->server.delayed_until_us + SETTLED_US / 4;
    }
    while (world_next(world, world->end_us))
        continue;
}

void world_run(struct world *world, uint64_t seed, int64_t seconds)
{
    world_begin(world, seed, seconds);
    if (profile_has(world, FAMILY_LASTING, false)) {
        lasting_run(world);
        return;
    }
    agenda_put(&world->agenda, (struct moment){ .kind = AT_HEAL, .at_us = world->heal_us });
    if (world->source.on)
        source_run(world);
    while (world_next(world, plant_shows_in_faults(world->plant) ? world->heal_us : world->end_us))
        continue;
    if (plant_shows_in_faults(world->plant) && !world->check.failed)
        return;
    world_settle(world);
    if (!world->check.failed)
        check_end(world);
    if (!world->check.failed)
        versions_check_end(world);
    check_slots(world, true);
    if (!world->check.failed)
        restore_check_end(world);
    if (!world->check.failed)
        check_claim(world);
    alarm_check_aftermath(world);
}
