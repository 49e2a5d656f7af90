/* source.c - the source writes, fails over, is restored, is cut off and stops. See source.h. */
#include "world.h"

#define TICK_US (50 * MS)

void source_draw(struct world *world)
{
    struct source_fake *source = &world->source;
    struct host *host = &world->hosts[SOURCE_INDEX];

    *source = (struct source_fake){ .on = profile_has(world, FAMILY_SOURCE, false), .timeline_max = 1 };
    if (!source->on)
        return;
    assert(world->profile.hosts < SOURCE_INDEX);
    source->founds = world_permille(world, 600);
    source->retired = !source->founds;
    source->started_us = -3600 * SEC;
    host_init(host, world, SOURCE_INDEX);
    host->node_id = UPSTREAM_SOURCE;
    host->data = host->server.present = true;
    host->server.wal = (struct wal){ 0, FIRST_WAL_END };
    (void)text_copy(host->name, sizeof host->name, "src");
    (void)text_copy(host->conninfo, sizeof host->conninfo, "host=s0");
    world_put(host, AT_SOURCE, MS, 0, 0);
}

/* Ends the primary, and removes up to so many bytes of its WAL. A failover never loses the last promotion. */
static void source_fail(struct host *host, enum opening returns, int64_t bytes, int64_t for_us)
{
    struct world *world = host->world;
    struct wal *wal = &host->server.wal;
    const uint64_t floor = (returns == AFTER_FAILOVER ? world->branches[wal->branch].fork : FIRST_WAL_END) + 1;

    stream_end_all(host);
    host->server.state = SERVER_DOWN;
    wal->end = wal->end > floor + (uint64_t)bytes ? wal->end - (uint64_t)bytes : floor;
    while (world->branches[wal->branch].fork >= wal->end)
        wal->branch = world->branches[wal->branch].parent;
    world->source.returns = returns;
    world->source.returns_us = world->now_us + for_us;
    world_trace(host, "source: is lost, and keeps its WAL up to %" PRIu64, wal->end);
}

struct lsn source_stop(struct world *world, int64_t for_us)
{
    struct host *host = &world->hosts[SOURCE_INDEX];
    struct server *server = &host->server;

    server->wal.end += CHECKPOINT_RECORD;
    world->branches[server->wal.branch].shutdown_end = server->wal.end;
    server->state = SERVER_STOPPING;
    stream_pump(host);
    world->source.returns = AFTER_RESTART;
    world->source.returns_us = world->now_us + for_us;
    world_trace(host, "source: stops cleanly at %" PRIu64, server->wal.end);
    return (struct lsn){ server->wal.end - CHECKPOINT_RECORD };
}

void source_succeed(struct world *world, struct wal wal)
{
    struct source_fake *source = &world->source;
    struct host *host = &world->hosts[SOURCE_INDEX];
    const bool forced = world_permille(world, 300);

    if (!source->retired)
        return;
    source->retired = false;
    host->server.wal = wal;
    if (source->timeline_max < wal_timeline(world, wal))
        source->timeline_max = wal_timeline(world, wal);
    source->timeline_max += forced ? FORCED_SKIP : 0;
    source_fail(host, AFTER_FAILOVER, forced ? world_chance(world, CHECKPOINT_RECORD, 1500) : 0,
                world_chance(world, 0, 3 * SEC));
    host->server.state = SERVER_STANDBY;
}

static void source_open(struct host *host)
{
    static const char *const names[] = { "a restart", "a failover", "a snapshot", "a recovery target", "a backup" };
    struct world *world = host->world;
    struct source_fake *source = &world->source;
    struct server *server = &host->server;
    const bool promotes = source->returns != AFTER_RESTART && source->returns != AFTER_SNAPSHOT;

    stream_end_all(host);
    server->control_timeline = wal_timeline(world, server->wal);
    const uint32_t timeline = promotes ? ++source->timeline_max : server->control_timeline;
    server->wal.branch = wal_branch(world, timeline, server->wal.branch, server->wal.end);
    world->branches[server->wal.branch].host = SOURCE_INDEX;
    source->openings[server->wal.branch] = source->returns;
    if (source->returns == AFTER_FAILOVER || (promotes && world_permille(world, 500)))
        source->machine++;
    if (source->returns >= AFTER_SNAPSHOT)
        source->started_us = world->now_us;
    if (source->returns != AFTER_RESTART)
        server->oldest = server->slot_count = 0;
    (void)snprintf(host->conninfo, sizeof host->conninfo, "host=s%u", source->machine);
    for (uint32_t no = 2; no <= timeline; no++)
        histories_add(server, no);
    world_trace(host, "source: writes timeline %u from %" PRIu64 " after %s", timeline, server->wal.end,
                names[source->returns]);
    server->wal.end += source->returns == AFTER_SNAPSHOT ? (uint64_t)world_chance(world, 1, 20000) : CHECKPOINT_RECORD;
    server->state = SERVER_PRIMARY;
    world_put(host, AT_SENDERS, 300 * MS, ++server->run, 0);
}

/* A restore takes longer than the step from a comparison to its connection. No design could close that window. */
static bool source_may_open(const struct world *world)
{
    for (uint32_t i = 0; i < world->profile.data && world->source.returns >= AFTER_SNAPSHOT; i++) {
        const struct host *host = &world->hosts[i];
        if (source_node_is_consistent(host) &&
            (host->server.conf.upstream == UPSTREAM_SOURCE ||
             (host->act.running && host->act.action.conf.upstream == UPSTREAM_SOURCE)))
            return false;
    }
    return !world->source.retired && world->now_us >= world->source.returns_us;
}

static void source_cut_off(struct world *world)
{
    const int64_t hosts = world_chance(world, 1, (1 << world->profile.data) - 1);
    const int64_t until_us = world->now_us + world_chance(world, 200 * MS, 12 * SEC);

    world_trace(&world->hosts[SOURCE_INDEX], "source: is cut off from %x", (unsigned)hosts);
    for (uint32_t i = 0; i < world->profile.data; i++)
        if (hosts >> i & 1)
            world->cut_until_us[i][SOURCE_INDEX][TRAFFIC_WAL] = world->cut_until_us[SOURCE_INDEX][i][TRAFFIC_WAL] =
                until_us;
    if (until_us > world->source.hidden_us)
        world->source.hidden_us = until_us;
}

static void source_disturb(struct host *host)
{
    struct world *world = host->world;
    const int64_t draw = world_chance(world, 0, 99);
    const int64_t bytes = world_chance(world, 0, world_permille(world, 600) ? 2000 : 30000);

    if (draw < 35) {
        source_fail(host, AFTER_FAILOVER, bytes, world_chance(world, 100 * MS, 2 * SEC));
    } else if (draw < 60) {
        const enum opening opening = (enum opening)world_chance(world, AFTER_SNAPSHOT, AFTER_BACKUP);
        source_fail(host, opening, bytes, 3 * SEC);
    } else if (draw < 88) {
        source_cut_off(world);
    } else if (draw < 95) {
        (void)source_stop(world, world_chance(world, 200 * MS, 3 * SEC));
    } else {
        host->server.oldest = host->server.wal.end - 1000;
    }
    world->source.event_us = world->now_us + world_chance(world, 200 * MS, 9 * SEC);
}

void source_moment(struct host *host, const struct moment *moment)
{
    struct world *world = host->world;
    struct source_fake *source = &world->source;
    struct server *server = &host->server;

    (void)moment;
    if (server->state != SERVER_PRIMARY && source->hidden_us < world->now_us)
        source->hidden_us = world->now_us;
    if (server->state == SERVER_STOPPING && source->calm && world->now_us < world->heal_us + 200 * MS) {
        stream_pump(host); /* an undisturbed server ends only after it has sent its checkpoint */
    } else if (server->state == SERVER_STOPPING) {
        /* A demoted cluster of raftmgr goes on as a standby, whereas a plain server stays down. */
        stream_end_all(host);
        server->state = world_permille(world, 500) ? SERVER_STANDBY : SERVER_DOWN;
    } else if (server->state != SERVER_PRIMARY) {
        if (source_may_open(world))
            source_open(host);
    } else if (world->complete && !world->healed && world->now_us >= source->event_us) {
        source_disturb(host);
    } else {
        server->wal.end += (uint64_t)world_chance(world, 60, 400);
        stream_pump(host);
    }
    check_source_promoted(world);
    source_operate(world);
    world_put(host, AT_SOURCE, TICK_US, 0, 0);
}

bool source_take_attempt(struct host *host)
{
    if (host->server.conf.connects_once && host->server.tried_source)
        return false;
    host->server.tried_source = true;
    if (stream_may_connect(host, &host->world->hosts[SOURCE_INDEX]))
        check_source_attach(host);
    return true;
}

enum opening source_opening(const struct world *world, struct wal wal, uint64_t fork)
{
    for (int32_t at = wal.branch; at >= 0; at = world->branches[at].parent)
        if (world->branches[at].fork == fork)
            return world->source.openings[at];
    return AFTER_RESTART;
}
