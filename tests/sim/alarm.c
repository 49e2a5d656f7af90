/* alarm.c - see alarm.h. */
#include "world.h"

#define AFTERMATH_US (20 * SEC) /* the last faults end, and each node is compared with the primary */

/* Returns whether the two have different WAL at this position, under one timeline number (G3.22). */
static bool alarm_records_collide(const struct world *world, struct wal wal, struct wal primary, uint64_t at)
{
    return wal_common(world, primary, wal) < at && at <= wal.end &&
           wal_timeline(world, (struct wal){ wal.branch, at }) ==
               wal_timeline(world, (struct wal){ primary.branch, at });
}

/*
 * Returns whether a node has commits that the primary really lacks, under the primary's timeline number. That follows
 * if the source has returned from a snapshot, or if it and the cluster have each begun a timeline with one number.
 * The same holds for the two sides of a forced promotion, and for the forks of last_copies.c. The primary may have
 * left that timeline since, so the ends of its earlier timelines are tried too.
 */
static bool alarm_shares_timeline_only(const struct world *world, struct wal wal, struct wal primary)
{
    struct history history;

    wal_history(world, primary, &history);
    for (uint32_t i = 0; i < history.count; i++)
        if (alarm_records_collide(world, wal, primary, history.rows[i].end.at))
            return true;
    return wal_fork_is_hidden(world, wal, primary) || alarm_records_collide(world, wal, primary, wal.end);
}

void alarm_check_event(const struct host *host, enum event event)
{
    struct world *world = host->world;

    if ((world->source.on || world->check.reference.epoch != 0 || world->last_copies.on) && world->check.present >= 0 &&
        alarm_shares_timeline_only(world, host->server.wal, world->hosts[world->check.present].server.wal))
        return;
    if (event == EVENT_PG_WAL_DAMAGED && world->plant == PLANT_NONE && !(world->damage.ever >> host->index & 1))
        check_fail(world, "ALARM", "n%u says that its WAL is damaged, and it is not", host->index + 1);
    if (event != EVENT_PG_COMMITS_LOST)
        return;
    world->check.alarm.raised |= 1U << host->index;
    if (world->plant == PLANT_NONE || world->plant == PLANT_FALSE_ALARM)
        check_fail(world, "ALARM", "n%u says that it keeps lost commits, and none is lost", host->index + 1);
}

void alarm_note_loss(struct world *world, struct wal commit)
{
    if (!world->check.failed && !world->check.alarm.aftermath)
        world->check.alarm.lost = commit;
}

void alarm_note_status(const struct host *host, const struct pg_status *seen)
{
    struct alarm *alarm = &host->world->check.alarm;
    const int32_t branch = host->server.wal.branch;

    if (seen->state != PG_PRIMARY || seen->walsender_count == 0)
        return;
    alarm->shown[1] = alarm->shown[0];
    alarm->shown[0] = (struct wal){ branch, host->world->branches[branch].acked };
}

void alarm_set_standby_back(struct host *host)
{
    struct world *world = host->world;
    struct alarm *alarm = &world->check.alarm;
    struct server *server = &host->server;
    const struct wal commit = alarm->shown[1];
    const struct branch *branch = &world->branches[commit.branch];

    if (alarm->set_back || !cluster_fenced(&host->manager.cluster) || branch->host == host->index ||
        commit.branch != server->wal.branch || commit.end <= branch->fork + 1 || commit.end > server->wal.end ||
        commit.end <= server->checkpoint)
        return;
    world_trace(host, "fault: loses the commit at %" PRIu64 ", and its high-water mark", commit.end);
    alarm->set_back = true;
    fault_lose_hosts(world, 1U << branch->host, true);
    stream_end_receiver(host);
    server->replayed = server->wal.end = commit.end - 1;
    host->high_water = host->manager.node.high_water = (struct high_water){ 0 };
    host->manager.node.confirmed.observed = (struct wal_point){ 0 };
}

/* The members that have the lost commit, and that no operator wants cloned, by bit. */
static uint32_t alarm_find_keepers(const struct world *world)
{
    uint32_t keepers = 0;

    for (const struct host *host = world->hosts; host < world->hosts + world->profile.data; host++) {
        const struct member *member = cluster_member_by_raft(&world->check.reference, host->raft.raft_id);
        if (member && !reinit_clones(&member->reinit) && wal_holds(world, host_wal(host), world->check.alarm.lost))
            keepers |= 1U << host->index;
    }
    return keepers;
}

void alarm_check_aftermath(struct world *world)
{
    struct check *check = &world->check;
    int64_t until_us = world->now_us + AFTERMATH_US;

    if (check->alarm.lost.end == 0 || !plant_is_caught(world->plant) || alarm_find_keepers(world) == 0)
        return;
    check->failed = false;
    check->alarm.aftermath = true;
    memset(world->cut_until_us, 0, sizeof world->cut_until_us);
    fault_heal(world);
    while (world_next(world, until_us))
        continue;
    uint32_t keepers = alarm_find_keepers(world);
    bool regained = keepers >> check->present & 1; /* by the next election */
    if (keepers == 0)
        check_fail(world, "ALARM", "no node has kept the lost commit at %" PRIu64, check->alarm.lost.end);
    else if (!regained && !(keepers & check->alarm.raised))
        check_fail(world, "ALARM", "the commit at %" PRIu64 " is lost, and no node says so", check->alarm.lost.end);
    check->failed = true;
}
