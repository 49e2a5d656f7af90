/* reader.c - see reader.h. */
#include "world.h"

#define READ_EVERY_US (5 * MS)

/* The primary of a cluster that an operator has promoted apart is no successor. */
void reader_note_commit(const struct host *primary, struct wal commit)
{
    struct world *world = primary->world;

    for (uint32_t i = 0; i < world->profile.data; i++) {
        struct host *host = &world->hosts[i];
        struct wal wal = host->server.wal;
        if (host == primary || !server_writable(host) || wal.branch < 0 || world->branches[wal.branch].outdated ||
            wal_holds(world, wal, commit) || anew_is_waived(host))
            continue;
        world->branches[wal.branch].outdated = true;
        world_put(host, AT_READ, 0, (uint64_t)wal.branch, 0);
    }
}

/* G1 is given up with fence_wait = none, and between two clusters that an operator has promoted apart. */
static void reader_check_stale(struct host *host)
{
    struct world *world = host->world;

    if (anew_is_waived(host) || world->profile.policy.fence_wait == FENCE_WAIT_NONE)
        return;
    if (!host->server.module && check_is_excused(host)) {
        host->server.stale_read_us = world->now_us;
        check_excuse(host, GAP_STALE_READ);
        return;
    }
    check_fail(world, "STALE", "n%u answers a reader %s, and lacks a commit that a successor has acknowledged",
               host->index + 1, host->server.module ? "in spite of the fence module" : "although its guard could run");
}

void reader_read(struct host *host, const struct moment *moment)
{
    bool held_back = module_is_closed(host) && host->world->plant != PLANT_MODULE_LETS_READ;

    if (!server_writable(host) || host->server.wal.branch != (int32_t)moment->a)
        return;
    if (!held_back && !server_hangs(host, HANG_WHOLLY))
        reader_check_stale(host);
    world_put(host, AT_READ, READ_EVERY_US, moment->a, 0);
}
