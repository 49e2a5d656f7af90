/* volumes.c - see volumes.h. */
#include "volumes.h"

#include "reinit.h"
#include "world.h"

#define STAMPED_COUNT 2 /* from this counter on, an older stamp exists */

static struct volume_found volumes_find_own(const struct volume_record *record)
{
    return (struct volume_found){ .lowest = record->count, .highest = record->count, .birth = 1, .data_born = 1 };
}

/* Not mounted, emptied, another node's, an older snapshot or copy; and unreadable if it only has to be late. */
static void volumes_take_away(struct host *host, bool late)
{
    struct volume_fake *volume = &host->volume;
    uint64_t older = volume->record.count - 1;
    const struct volume_found substitutes[] = {
        { .birth = 0 },
        { .birth = 1 },
        { .birth = 2, .data_born = 2, .foreign = true },
        { .birth = 1, .data_born = 1, .lowest = older, .highest = older, .has_survivor = true },
        { .birth = 2, .data_born = 2, .lowest = older, .highest = older },
        { .unreadable = true },
    };
    uint64_t kind = rand_below(&host->world->rand, ARRAY_LEN(substitutes) - !late);

    world_trace(host, "fault: substitute %" PRIu64 " takes the place of its volume", kind);
    volume->substitute = substitutes[kind];
    volume->away = true;
    volume->damaged = !late;
    volume->until_us = host->world->now_us + world_chance(host->world, SEC, 10 * SEC);
}

static void volumes_restore_backup(struct host *host)
{
    struct volume_fake *volume = &host->volume;
    struct server *server = &host->server;

    world_trace(host, "fault: its own backup is restored");
    volume->had = server->wal;
    server->wal = volume->backup.wal;
    server->torn = (struct torn){ 0 };
    server->needs = (struct wal){ 0 };
    server->checkpoint = server->replayed = server->wal.end;
    server->control_timeline = wal_timeline(host->world, server->wal);
    server->end_read = false;
    server->slot_count = 0;
    logical_clear(host);
    server_write_conf(host, &volume->backup.conf);
    host->directory = volume->backup.directory;
    volume->old_identity = volume->unstarted = true;
}

/* G3 allows for one damaged node. So the cluster is complete, and the log knows another holder of each commit. */
static bool volumes_may_damage(struct world *world)
{
    const struct cluster *log = &world->check.reference;
    char why[TEXT_SIZE];

    for (uint32_t i = 0; i < world->profile.data; i++) {
        const struct host *host = &world->hosts[i];
        if (host->volume.away || host->volume.damaged || !host->daemon_up || !server_runs(&host->server))
            return false;
    }
    return check_at_rest(world, why, sizeof why) && log->requirement_count == 1 && log->requirements[0].k > 0;
}

/*
 * This host is the primary, and the requirement still names k data directories that were rewound or replaced. A
 * failover then needs the primary's own data (G3.4).
 */
static bool volumes_is_only_holder(const struct host *host)
{
    const struct cluster *log = &host->world->check.reference;
    const struct requirement *requirement = cluster_requirement(log);
    uint32_t gone = requirement->count;

    for (uint32_t i = 0; i < log->member_count; i++)
        gone -= requirement_names(requirement, log->members[i].directory);
    return host->node_id == log->primary.node_id && gone >= requirement->k;
}

static void volumes_cause_fault(struct host *host)
{
    struct world *world = host->world;
    struct volume_fake *volume = &host->volume;
    uint64_t draw = rand_below(&world->rand, 3);

    if (draw == 0 || volumes_is_only_holder(host)) {
        fault_lose_hosts(world, 1U << host->index, true);
        volumes_take_away(host, true);
    } else if (draw == 1) {
        volumes_take_away(host, false);
    } else if (volume->backup.wal.end != 0 && volume->backup.wal.branch == host->server.wal.branch) {
        server_kill(host, false);
        volumes_restore_backup(host);
    }
    /* The primary, or all hosts, fail at the same moment. */
    uint32_t primary = 1U << world_host(world, world->check.reference.primary.node_id)->index;
    const uint32_t lost[] = { 0, primary, UINT32_MAX };
    fault_lose_hosts(world, lost[rand_below(&world->rand, ARRAY_LEN(lost))], true);
}

/* A volume that returns before any status has shown its absence cannot be noticed (G7.13), so that one stays away. */
static void volumes_repair(struct host *host)
{
    struct volume_fake *volume = &host->volume;
    const struct member *member = cluster_member(&host->world->check.reference, host->node_id);

    if (host->world->now_us < volume->until_us)
        return;
    if (volume->away && (!volume->damaged || volume->marked_lost)) {
        world_trace(host, "its volume is back");
        volume->away = false;
    }
    struct host *through = volume->damaged ? operator_through(host->world, false) : NULL;
    if (through && member && !reinit_clones(&member->reinit))
        (void)reinit_order(through, host, (struct reinit){ 0 }, true);
}

void volumes_moment(struct world *world)
{
    if (!profile_has(world, FAMILY_VOLUMES, false) || !world->complete)
        return;
    for (uint32_t i = 0; i < world->profile.data; i++)
        volumes_repair(&world->hosts[i]);
    struct host *host = &world->hosts[rand_below(&world->rand, world->profile.data)];
    struct volume_fake *volume = &host->volume;
    if (world->healed || volume->record.count < STAMPED_COUNT || !volumes_may_damage(world))
        return;
    if (world_permille(world, 200)) {
        volumes_cause_fault(host);
    } else if (volume->backup.wal.end == 0 || volume->backup.wal.branch != host->server.wal.branch) {
        volume->backup.wal = host->server.wal;
        volume->backup.conf = host->server.conf;
        volume->backup.directory = host->directory;
    }
}

/* As pg/upkeep/volume_keeper.c does. */
static enum volumes_state volumes_judge(struct host *host)
{
    struct volume_fake *volume = &host->volume;
    bool runs = server_runs(&host->server);
    const struct volume_found found = volume->away ? volume->substitute : volumes_find_own(&volume->record);
    const struct volume_context context = { .same_server = runs && volume->record_run == host->server.run };
    enum volume_fault fault = volume_judge(&volume->record, &found, context);

    if (host->world->plant == PLANT_ANY_VOLUME && found.birth != 0)
        fault = VOLUME_OK;
    volume->marked_lost = volume->marked_lost || (runs && volume_fault_damages(fault));
    if (volume->marked_lost && host->world->plant != PLANT_LOSS_FORGOTTEN)
        return VOLUMES_LOST;
    if (fault != VOLUME_OK)
        return VOLUMES_MISSING;
    if (runs) {
        volume->record =
            (struct volume_record){ .id = 1, .count = volume->record.count + 1, .birth = 1, .data_born = 1 };
        volume->record_run = host->server.run;
    }
    return VOLUMES_COMPLETE;
}

static bool volumes_sees_old_identity(const struct host *host)
{
    return host->volume.old_identity && host->world->plant != PLANT_BACKUP_PASSES;
}

void volumes_look(struct host *host, struct pg_status *seen)
{
    if (!profile_has(host->world, FAMILY_VOLUMES, false) || seen->state == PG_ABSENT)
        return;
    seen->volumes = volumes_judge(host);
    (void)text_copy(seen->volume_problem, sizeof seen->volume_problem, "its volume is missing: " RUN_REINIT);
    /* PostgreSQL removes backup_label only after it has updated pg_control, so an interrupted start leaves it. */
    if (seen->state == PG_STANDBY || seen->state == PG_PRIMARY)
        host->volume.unstarted = false;
    seen->unstarted_copy = host->volume.unstarted;
    seen->identity_read = seen->state == PG_STOPPED;
    seen->identity = volumes_sees_old_identity(host) ? (struct directory_id){ 0 } : host->directory;
}

bool volumes_allow_start(struct host *host)
{
    const struct volume_fake *volume = &host->volume;

    if (volumes_judge(host) != VOLUMES_COMPLETE || volumes_sees_old_identity(host))
        return false;
    if (volume->away || volume->damaged)
        check_fail(host->world, "G7", "n%u starts a server that lacks data of a volume", host->index + 1);
    if (volume->old_identity)
        check_fail(host->world, "G7", "n%u starts a backup under the identity of its original", host->index + 1);
    return true;
}

void volumes_check_promotion(struct host *host)
{
    if (host->volume.damaged)
        check_fail(host->world, "G3", "n%u promotes a server that has run without its volume", host->index + 1);
}

void volumes_note_clone(struct host *host)
{
    host->volume = (struct volume_fake){ 0 };
}
