/*
 * versions.c - see versions.h. The older release is the same manager without the newest format. So these runs test the
 * agreement on the next format. `make test-upgrade` runs real releases.
 *
 * The draws of this file have a random source of their own.
 */
#include "versions.h"

#include "core/log/codec.h"
#include "world.h"

#define AGREED_WITHIN_US (10 * SEC)
#define OLDER_FORMAT (FORMAT_NEWEST - 1)

static const struct release older_release = { OLDER_FORMAT, OLDER_FORMAT, "the older release" };

void versions_draw(struct world *world)
{
    struct versions *versions = &world->versions;
    struct rand *rand = &versions->rand;

    memset(versions, 0, offsetof(struct versions, older_starts));
    rand_seed(rand, world->seed * 0x9e3779b97f4a7c15u + 23);
    versions->mixed = profile_has(world, FAMILY_VERSIONS, rand_below(rand, 3) == 0);
    if (!versions->mixed)
        return;
    for (uint32_t i = 0; i < world->profile.hosts; i++)
        versions->older[i] = i == 0 || rand_below(rand, 4) != 0;
    versions->finishes = rand_below(rand, 4) != 0;
    versions->next_at_us = rand_between(rand, SEC, world->heal_us / 2);
}

struct release versions_start(struct host *host)
{
    struct versions *versions = &host->world->versions;

    versions->stopped[host->index] = false;
    if (!versions->older[host->index])
        return release_this;
    world_trace(host, "runs %s", older_release.version);
    assert(versions->older_count < VERSIONS_STARTS);
    versions->older_starts[versions->older_count++] =
        (struct older_start){ host->epoch, host->raft.raft_id, host->start_no };
    return older_release;
}

static void versions_install(struct host *host, bool older)
{
    struct world *world = host->world;

    world_trace(host, "operator: installs %s", older ? older_release.version : release_this.version);
    world->versions.older[host->index] = older;
    if (!host->daemon_up)
        return;
    check_disturbed(world);
    if (!world->versions.stopped[host->index] && world->now_us >= host->paused_until_us)
        manager_farewell(&host->manager, clock_of(host));
    host_daemon_crash(host);
    world_put(host, AT_DAEMON, rand_between(&world->versions.rand, 5 * MS, 600 * MS), 0, 0);
}

void versions_stop(struct host *host, const char *error)
{
    struct world *world = host->world;

    if (!world->versions.older[host->index])
        check_fail(world, "STATE", "n%u cannot read its log: %s", host->index + 1, error);
    world_trace(host, "daemon stops: %s", error);
    world->versions.stopped[host->index] = true;
    host->paused_until_us = world->now_us + 2 * SEC; /* the operator comes sooner */
}

/* One host after the other, or several at once. While status shows the older format, some of them go back. */
static void versions_roll(struct world *world)
{
    struct versions *versions = &world->versions;
    struct host *host = &world->hosts[rand_below(&versions->rand, world->profile.hosts)];
    bool back = world->check.reference.format <= OLDER_FORMAT && rand_below(&versions->rand, 4) == 0;

    versions->next_at_us = world->now_us + rand_between(&versions->rand, 0, 1500 * MS);
    if (versions->older[host->index] != back && !host_frozen(host))
        versions_install(host, back);
}

void versions_moment(struct world *world)
{
    struct versions *versions = &world->versions;

    if (!versions->mixed)
        return;
    for (uint32_t i = 0; i < world->profile.hosts; i++) {
        bool due = versions->stopped[i] || (world->healed && versions->finishes);
        if (due && versions->older[i] && !host_frozen(&world->hosts[i]))
            versions_install(&world->hosts[i], false);
    }
    if (!world->healed && world->now_us >= versions->next_at_us)
        versions_roll(world);
}

bool versions_carry(const struct host *to, struct message *message)
{
    AUTO(buf) bytes = { .max = MESSAGE_BYTES_MAX };

    if (!to->world->versions.mixed)
        return true;
    if (message->format > to->manager.lead.releases.own.format_max)
        return false;
    message_encode(message, &bytes);
    struct message decoded;
    if (message_decode(bytes.bytes, bytes.length, &decoded, NULL) < 0)
        return false;
    net_copy_message(message, &decoded);
    return true;
}

void versions_committed(struct world *world, const struct command *command)
{
    const struct versions *versions = &world->versions;
    const struct cluster *cluster = &world->check.reference;
    bool shuts_out = command->kind == COMMAND_FORMAT && cluster->format > OLDER_FORMAT;

    for (uint32_t i = 0; i < versions->older_count && shuts_out; i++) {
        const struct older_start *start = &versions->older_starts[i];
        const struct member *member = cluster_member_by_raft(cluster, start->raft_id);
        if (member && start->epoch == cluster->epoch && member->start_no == start->start_no)
            check_fail(world, "FORMAT", "format %" PRIu32 " is agreed, and the last HELLO of %s is of an older program",
                       cluster->format, member->name);
    }
    if (command->format > cluster->format)
        check_fail(world, "FORMAT", "%s is written in a format that is not agreed", command_name(command->kind));
}

void versions_check_end(struct world *world)
{
    char why[128];

    if (!world->versions.finishes || world->check.reference.format >= FORMAT_NEWEST ||
        !check_at_rest(world, why, sizeof why))
        return;
    for (int64_t until_us = world->now_us + AGREED_WITHIN_US; world->check.reference.format < FORMAT_NEWEST;)
        if (!world_next(world, until_us)) {
            check_fail(world, "LIVE", "all members are upgraded, and the new format is not agreed");
            return;
        }
}
