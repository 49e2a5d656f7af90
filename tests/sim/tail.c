/* tail.c - the elected node adds the old primary's last WAL to its own, as pg/actions/promote_tail.c does. */
#include "world.h"

#define PAGE_BYTES 512 /* the simulated records are small too */

static bool tail_source_answers(const struct host *host, const struct host *source)
{
    const struct world *world = host->world;

    return source && source->up && source->daemon_up && !host_frozen(source) && !server_hangs(source, HANG_DISK) &&
           net_open(world, host->index, source->index, TRAFFIC_PEER) &&
           net_open(world, source->index, host->index, TRAFFIC_PEER);
}

/* What the source has in the files of that timeline. */
static struct wal tail_of_timeline(const struct world *world, struct wal wal, struct timeline timeline)
{
    while (wal.branch >= 0 && world->branches[wal.branch].timeline != timeline.no) {
        if (world->branches[wal.branch].fork < wal.end)
            wal.end = world->branches[wal.branch].fork;
        wal.branch = world->branches[wal.branch].parent;
    }
    return wal;
}

static void tail_add(struct host *host, struct wal tail)
{
    struct server *server = &host->server;

    host->act.result.tail.bytes = tail.end - server->wal.end;
    if (server->tail_from == 0)
        server->tail_from = server->wal.end;
    server->wal = tail;
    world_trace(host, "pg: adds a tail up to %" PRIu64, tail.end);
}

/* The planted bug: the same segment of the timeline before is sent, and its pages take the place of the node's own. */
static void tail_take_foreign(struct host *host)
{
    const struct branch *own = &host->world->branches[host->server.wal.branch];

    if (own->parent >= 0)
        tail_add(host, (struct wal){ .branch = own->parent, .end = own->fork });
}

int64_t tail_take(struct host *host)
{
    struct world *world = host->world;
    struct act_fake *act = &host->act;
    struct server *server = &host->server;
    const struct tail_wish wish = act->action.tail;
    const struct host *source = world_host(world, wish.node_id);

    act->action.tail.node_id = 0;
    if (wish.node_id == 0)
        return 0;
    if (world->plant == PLANT_TAIL_FOREIGN)
        tail_take_foreign(host);
    act->result.tail.node_id = wish.node_id;
    if (!tail_source_answers(host, source)) {
        (void)text_copy(act->result.tail.missed, TEXT_SIZE, "it has not arrived in time");
        return wish.patience_us;
    }
    int64_t takes_us = 4 * net_delay(world, host->index, source->index);
    struct wal tail = tail_of_timeline(world, source->server.wal, wish.timeline);
    if (source->server.system != server->system || tail.end <= server->wal.end || !wal_holds(world, tail, server->wal))
        return takes_us;
    if (!world->story && (takes_us > wish.patience_us || world_permille(world, 150))) {
        (void)text_copy(act->result.tail.missed, TEXT_SIZE, "the connection has ended");
        if (world->plant == PLANT_TAIL_LATE) {
            server->late_tail = tail;
            return takes_us;
        }
        tail.end = (uint64_t)world_chance(world, (int64_t)server->wal.end, (int64_t)tail.end);
        if (world->plant == PLANT_TAIL_TORN) {
            server->wal.end -= server->wal.end % PAGE_BYTES;
            return takes_us;
        }
    }
    tail_add(host, tail);
    return takes_us < wish.patience_us ? takes_us : wish.patience_us;
}
