/* torn.c - see torn.h. The draws of this file have a random source of their own. */
#include "world.h"

#define RUNS_PERMILLE 400
#define RECORD_BYTES_MAX (6 * SEGMENT_BYTES) /* clients need some seconds to write as much */
#define PART_US_MAX (40 * MS)

uint64_t torn_flushed(const struct server *server)
{
    return server->torn.from == server->wal.end && server->torn.to != 0 ? server->torn.to : server->wal.end;
}

uint64_t torn_border(const struct server *server)
{
    uint64_t border = segment_of(server->wal.end) + SEGMENT_BYTES;

    return torn_flushed(server) >= border ? border : 0;
}

void torn_append(struct server *server, uint64_t bytes)
{
    server->wal.end = torn_flushed(server) + bytes;
    server->torn = (struct torn){ 0 };
}

void torn_receive(struct server *server, uint64_t from, uint64_t bytes)
{
    if (from != server->wal.end || from + bytes <= torn_flushed(server))
        return;
    server->torn.from = from;
    server->torn.to = from + bytes;
}

bool torn_drop(struct host *host, uint64_t at)
{
    struct server *server = &host->server;

    if (!server->end_read || server->wal.end != at)
        return false;
    world_trace(host, "pg: is rid of its bytes from %" PRIu64 " to %" PRIu64, at, torn_flushed(server));
    server->torn = (struct torn){ 0 };
    return true;
}

uint64_t torn_asks_beyond(const struct host *host, const struct host *upstream)
{
    const struct server *server = &host->server;
    const struct wal read = { server->wal.branch, torn_border(server) };

    if (read.end == 0 || wal_visible_fork(host->world, read, upstream->server.wal) == UINT64_MAX)
        return 0;
    return segment_of(torn_flushed(server));
}

/* -- the primary -------------------------------------------------------------------------------------------------- */

static int64_t torn_chance(struct world *world, int64_t from, int64_t to)
{
    return rand_between(&world->tearing.rand, from, to);
}

void torn_draw(struct world *world)
{
    rand_seed(&world->tearing.rand, world->seed * 0x9e3779b97f4a7c15U + 37);
    world->tearing.on = world->edition >= EDITION_TORN && !world->planned.quiet &&
                        profile_has(world, FAMILY_TORN, profile_permille(world, FAMILY_TORN, RUNS_PERMILLE));
}

bool torn_begin(struct host *host, uint64_t first_bytes, uint64_t all_bytes, int64_t next_us)
{
    struct server *server = &host->server;
    uint64_t from = server->wal.end;

    if (server->state != SERVER_PRIMARY || server->by_hand || torn_flushed(server) != from || host_frozen(host) ||
        host->world->now_us < server->hung_until_us)
        return false;
    world_trace(host, "pg: writes a record from %" PRIu64 " to %" PRIu64, from, from + all_bytes);
    server->torn = (struct torn){ .from = from, .to = from + first_bytes, .whole_at = from + all_bytes };
    stream_pump(host);
    world_put(host, AT_PART, next_us, server->run, 0);
    return true;
}

static void torn_kill_writer(struct host *host)
{
    world_trace(host, "fault: dies within a record, at %" PRIu64, host->server.torn.to);
    if (torn_chance(host->world, 0, 2) == 0) {
        fault_lose_hosts(host->world, 1U << host->index, true);
        return;
    }
    check_disturbed(host->world);
    server_kill(host, false);
}

void torn_go_on(struct host *host, const struct moment *moment)
{
    struct world *world = host->world;
    struct server *server = &host->server;
    struct torn *torn = &server->torn;

    if (moment->a != server->run || server->state != SERVER_PRIMARY)
        return;
    if (world->tearing.on && !world->healed && torn_chance(world, 0, 3) == 0) {
        torn_kill_writer(host);
        return;
    }
    uint64_t part = (uint64_t)torn_chance(world, 1, RECORD_BYTES_MAX / 2);
    if (torn->to + part < torn->whole_at) {
        torn->to += part;
        world_put(host, AT_PART, torn_chance(world, 100, PART_US_MAX), server->run, 0);
    } else {
        torn_append(server, torn->whole_at - torn->to);
        server->replayed = server->wal.end;
    }
    stream_pump(host);
}

void torn_moment(struct world *world)
{
    struct host *primary = world_host(world, world->check.reference.primary.node_id);
    int64_t one_of = world->named && (world->named->always & FAMILY_TORN) ? 2 : 12;

    if (!world->tearing.on || world->healed || world->faults_from_us == 0 || world->now_us < world->faults_from_us ||
        !primary || torn_chance(world, 1, one_of) != 1)
        return;
    int64_t all_bytes = torn_chance(world, 1000, RECORD_BYTES_MAX);
    int64_t first_bytes = torn_chance(world, 1, all_bytes - 1);
    (void)torn_begin(primary, (uint64_t)first_bytes, (uint64_t)all_bytes, torn_chance(world, 100, PART_US_MAX));
}
