/* last_copies.c - see last_copies.h. */
#include "core/assess/last_copy.h"
#include "core/node/memory.h"
#include "reinit.h"
#include "world.h"

#define TOLD_US (2 * SEC) /* the standbys know of the primary's damage by then */
#define CUT_US (800 * MS) /* so long the standby cannot connect, while the others remove the WAL that it needs */
#define PAGE_BYTES 8192
#define PAGE_HEADER_BYTES 40
#define OTHER_RECORD_BYTES 16 /* the record that has replaced another ends so much later */

void last_copies_draw(struct world *world)
{
    struct last_copies *copies = &world->last_copies;

    copies->on = !world->story && world->named->has_last_copies;
    copies->episode = (struct episode){ 0 };
    if (!copies->on)
        return;
    world->profile.rejoin = REJOIN_CLONE;
    world->profile.attended = false;
}

/* Returns whether the episode's standby still has the data that it had at the beginning. */
static bool episode_concerns(const struct host *host)
{
    const struct episode *episode = &host->world->last_copies.episode;

    return episode->standby == host && directory_is(host->directory, episode->directory);
}

static bool episode_damages(const struct host *host)
{
    const struct episode *episode = &host->world->last_copies.episode;

    return episode->kind == EPISODE_UNRECOVERABLE && episode->primary == host &&
           host->world->now_us < episode->until_us && host->server.state == SERVER_PRIMARY;
}

/* -- what the daemon sees ----------------------------------------------------------------------------------------- */

static void port_save_wal(void *ctx, enum saving task, struct directory_id directory, struct wal_point end)
{
    struct host *host = ctx;

    (void)directory;
    (void)end;
    host->world->last_copies.savings[host->index] =
        (struct saving_fake){ .task = task, .ends_us = host->world->now_us + world_chance(host->world, 10 * MS, SEC) };
}

static const struct err *port_saving_result(void *ctx)
{
    struct host *host = ctx;
    struct episode *episode = &host->world->last_copies.episode;
    struct saving_fake *saving = &host->world->last_copies.savings[host->index];

    if (host->world->now_us < saving->ends_us)
        return NULL;
    if (saving->task != SAVING_MEND || !episode_concerns(host) || !episode->overwritten)
        return &saving->result;
    episode->overwritten = !episode->has_saved;
    saving->result.code = episode->has_saved ? ERR_OK : ERR_NOT_FOUND;
    host->world->check.reached[REACHED_MENDED] += episode->has_saved;
    return &saving->result;
}

void last_copies_add_ports(const struct host *host, struct ports *ports)
{
    if (!host->world->last_copies.on)
        return;
    ports->save_wal = port_save_wal;
    ports->saving_result = port_saving_result;
}

void last_copies_look(const struct host *host, struct pg_status *seen)
{
    const struct last_copies *copies = &host->world->last_copies;

    if (episode_damages(host))
        seen->unrecoverable.at = host->server.checkpoint;
    if (episode_concerns(host) && copies->episode.overwritten && copies->episode.run == host->server.run)
        (void)text_copy(seen->low_parameter, sizeof seen->low_parameter, "max_connections");
}

struct wal_lookup last_copies_overlay(const struct host *host, struct wal_lookup found)
{
    const struct episode *episode = &host->world->last_copies.episode;

    if (episode->overwritten && episode_concerns(host) && found.record.end.at > episode->fork) {
        found.record.end.at += OTHER_RECORD_BYTES;
        found.record.checksum = UINT32_MAX;
    }
    return found;
}

bool last_copies_blocks(const struct host *host)
{
    const struct episode *episode = &host->world->last_copies.episode;

    if (!episode_concerns(host))
        return false;
    return episode->kind == EPISODE_FORK || (episode->struck_us != 0 && clock_of(host) < episode->struck_us + CUT_US);
}

/* -- the episodes ------------------------------------------------------------------------------------------------- */

/* The new WAL does not end just after a page header, where a position cannot show that it was overwritten. */
static void episode_fork(struct episode *episode)
{
    struct world *world = episode->standby->world;
    struct server *server = &episode->standby->server;

    stream_end_receiver(episode->standby);
    episode->fork = server->wal.end;
    episode->has_saved = world_permille(world, 300);
    episode->strikes_us = world->now_us + world_chance(world, 0, 1) * SEC;
    server->wal.branch = wal_branch(world, wal_timeline(world, server->wal), server->wal.branch, server->wal.end);
    world->branches[server->wal.branch].host = episode->standby->index;
    server->wal.end += (uint64_t)world_chance(world, 100, 2000);
    if (server->wal.end % PAGE_BYTES <= PAGE_HEADER_BYTES)
        server->wal.end += PAGE_HEADER_BYTES + 1;
    server->replayed = server->wal.end;
    server->torn = (struct torn){ 0 };
    world_trace(episode->standby, "fault: has replayed other WAL from %" PRIu64, episode->fork);
}

static void episode_begin(struct world *world)
{
    struct episode *episode = &world->last_copies.episode;
    struct host *primary = world_host(world, world->check.reference.primary.node_id);
    struct host *standby = &world->hosts[rand_below(&world->rand, world->profile.data)];
    const struct member *member = cluster_member(&world->check.reference, standby->node_id);

    /* An open order for a rebuild has given the data up already. */
    if (standby == primary || standby->server.wal.branch != primary->server.wal.branch ||
        reinit_is_open(&member->reinit))
        return;
    *episode = (struct episode){
        .kind = world_permille(world, 650) ? EPISODE_FORK : EPISODE_UNRECOVERABLE,
        .standby = standby,
        .primary = primary,
        .directory = standby->directory,
        .run = standby->server.run,
        .strikes_us = world->now_us + TOLD_US,
        .until_us = world->now_us + world_chance(world, 5 * SEC, 8 * SEC),
    };
    check_disturbed(world);
    world->damage.ever |= 1U << (episode->kind == EPISODE_FORK ? standby : primary)->index;
    if (episode->kind == EPISODE_FORK)
        episode_fork(episode);
    else
        world_trace(primary, "fault: it could not recover from a crash");
}

static void episode_strike(struct episode *episode)
{
    struct host *standby = episode->standby;
    struct world *world = standby->world;

    episode->strikes_us = 0;
    episode->struck_us = clock_of(standby);
    if (episode->kind == EPISODE_FORK) {
        episode->overwritten = standby->server.upstream != 0 && standby->server.run == episode->run;
        world_trace(standby, "fault: %s", episode->overwritten ? "its receiver overwrites that WAL" : "it is spared");
        return;
    }
    world_trace(standby, "fault: the others remove the WAL that it needs");
    stream_end_receiver(standby);
    for (struct host *other = world->hosts; other < world->hosts + world->profile.data; other++)
        if (other != standby)
            other->server.oldest = standby->server.wal.end + 1;
}

/* A fragile standby meets an ordered restart, or a failover. */
static void episode_provoke(struct episode *episode)
{
    struct host *standby = episode->standby;
    struct world *world = standby->world;

    if (!episode->overwritten || !standby->daemon_up || standby->manager.node.pg.at_us <= episode->struck_us)
        return;
    if (standby->manager.node.restart == RESTART_NONE && world_permille(world, 200)) {
        world_trace(standby, "operator: orders a restart");
        node_observe_restart(&standby->manager.node, clock_of(standby) + 2 * SEC);
    }
    if (world_permille(world, 40))
        server_kill(episode->primary, false);
}

/* Counts each kind of evidence once in an episode, as the standby's daemon finds it. */
static void episode_count(struct episode *episode, enum give_up what)
{
    static const enum reached counters[] = {
        [LAST_COPY_RUNNING] = REACHED_FRAGILE,
        [LAST_COPY_FORKED] = REACHED_FORKED,
        [LAST_COPY_OF_WAL] = REACHED_LAST_WAL,
    };
    const struct manager *manager = &episode->standby->manager;
    const struct member *self = cluster_member(&manager->cluster, episode->standby->node_id);

    if (!episode->standby->daemon_up || !self)
        return;
    const enum last_copy evidence = last_copy_find(what, self, &manager->report.comparison, manager->node.primary);
    const bool refuses_clone = manager->node_plan.why == WHY_STANDBY_LAST_COPY;
    if ((size_t)evidence >= ARRAY_LEN(counters) || counters[evidence] < REACHED_FRAGILE ||
        (episode->kind != EPISODE_FORK && !refuses_clone) || (episode->counted >> counters[evidence] & 1))
        return;
    episode->counted |= 1U << counters[evidence];
    episode->standby->world->check.reached[counters[evidence]]++;
}

/* Only an operator's rebuild ends a fork. */
static void episode_end(struct episode *episode)
{
    struct world *world = episode->standby->world;
    const struct member *member = cluster_member(&world->check.reference, episode->standby->node_id);
    struct host *through = operator_through(world, false);

    if (episode->kind != EPISODE_FORK || !episode_concerns(episode->standby))
        *episode = (struct episode){ 0 };
    else if (through && member && !reinit_clones(&member->reinit))
        (void)reinit_order(through, episode->standby, (struct reinit){ 0 }, true);
}

void last_copies_moment(struct world *world)
{
    struct episode *episode = &world->last_copies.episode;
    char why[TEXT_SIZE];

    if (!world->last_copies.on || !world->complete)
        return;
    if (episode->kind == EPISODE_NONE && !world->healed && check_at_rest(world, why, sizeof why))
        episode_begin(world);
    if (episode->kind == EPISODE_NONE)
        return;
    if (episode->strikes_us != 0 && world->now_us >= episode->strikes_us)
        episode_strike(episode);
    episode_count(episode, GIVE_UP_SERVER);
    episode_count(episode, GIVE_UP_DATA);
    if (world->now_us >= episode->until_us)
        episode_end(episode);
    else if (!world->healed)
        episode_provoke(episode);
}

/* -- the checker -------------------------------------------------------------------------------------------------- */

void last_copies_check_plan(const struct host *host)
{
    const enum act_kind withheld = host->manager.node_plan.withheld;

    if (withheld == ACT_STOP || withheld == ACT_REWIND || withheld == ACT_CLONE)
        check_fail(host->world, "LAST", "only the final gate has kept n%u from the action %s", host->index + 1,
                   act_name(withheld));
}

/* A daemon can know of overwritten WAL only after a later status query. */
void last_copies_check_action(const struct host *host, const struct pg_action *action)
{
    struct world *world = host->world;
    const struct episode *episode = &world->last_copies.episode;
    const struct member *member = cluster_member(&world->check.reference, host->node_id);

    /* The identity is removed just before a rewind or clone begins. */
    if (episode->standby != host || (host->directory.no != 0 && !episode_concerns(host)) || host->server.incomplete)
        return;
    if (!member || reinit_clones(&member->reinit))
        return;
    if (action->kind == ACT_STOP && episode->overwritten && host->server.run == episode->run &&
        host->manager.node.pg.at_us > episode->struck_us)
        check_fail(world, "LAST", "n%u stops a server that may never start again", host->index + 1);
    if ((action->kind == ACT_REWIND || action->kind == ACT_CLONE) && episode->kind == EPISODE_FORK)
        check_fail(world, "LAST", "n%u gives up WAL that only it has, without an operator", host->index + 1);
    if (action->kind == ACT_CLONE && episode_damages(episode->primary))
        check_fail(world, "LAST", "n%u replaces its data with that of a damaged primary", host->index + 1);
}
