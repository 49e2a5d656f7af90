/*
 * anew.c - a majority of the hosts is lost for good, and an operator lets one node go on alone. The operator does what
 * docs/emergencies.md prescribes: makes sure that the missing hosts are off, runs `rmctl standby promote` on a node
 * that the command accepts, and lets the other hosts come back when they reach the new primary. In one of four such
 * seeds the operator errs: the missing hosts are only cut off.
 *
 * The draws of this file have a random source of their own.
 */
#include "anew.h"

#include "core/epoch.h"
#include "core/operate/survivor.h"
#include "fault.h"
#include "log.h"
#include "member/sight.h"
#include "world.h"

#define PATIENCE_US (2 * SEC)  /* the operator first waits for the hosts */
#define STUCK_US (6 * SEC)     /* after the repairs: longer than an election */
#define HOPELESS_US (15 * SEC) /* no node could go on: the operator brings the hosts back */
#define SETTLES_US (25 * SEC)  /* the run goes on for so long after each step */
#define LONGEST_US (60 * SEC)  /* after the repairs: by then a node could go on */
#define MEETS_US (6 * SEC)     /* after the repairs: the members of both clusters have met */

void anew_draw(struct world *world)
{
    struct anew *anew = &world->anew;

    *anew = (struct anew){ .step = ANEW_NONE };
    rand_seed(&anew->rand, world->seed * 0x9e3779b97f4a7c15u + 3);
    if (profile_has(world, FAMILY_MAJORITY, rand_between(&world->anew.rand, 0, 2) == 0))
        anew->lost_at_us = rand_between(&world->anew.rand, 3 * SEC, world->heal_us - 6 * SEC);
    anew->errs = anew->lost_at_us != 0 && rand_between(&world->anew.rand, 0, 3) == 0;
}

static void anew_go_on(struct world *world)
{
    if (world->end_us < world->now_us + SETTLES_US)
        world->end_us = world->now_us + SETTLES_US;
}

static void anew_step_to(struct world *world, enum anew_step step)
{
    anew_go_on(world);
    world->anew.step = step;
    world->anew.since_us = world->now_us;
}

/* The host is off until the operator lets it come back. */
static void anew_hold_host(struct host *host)
{
    host->held = true;
    host->returns_us = host->world->now_us + rand_between(&host->world->anew.rand, 0, 12 * SEC);
    host_power_off(host);
}

/* -- the loss ----------------------------------------------------------------------------------------------------- */

/*
 * The host's daemon knows the registration. Otherwise it refuses `rmctl standby promote`. A running daemon does not
 * count log entries that are not committed.
 */
static bool anew_knows_registration(const struct host *host)
{
    static struct cluster logged; /* large */

    log_read(host, &logged);
    const struct cluster *known = host->daemon_up ? manager_known_cluster(&host->manager) : &logged;
    const struct member *self = cluster_member_by_raft(known, host->raft.raft_id);
    return self && self->registered;
}

/* Draws the hosts that are left, by bit: too few voters for a majority, and one server with data among them. */
static uint32_t anew_draw_survivors(struct world *world)
{
    const struct cluster *reference = &world->check.reference;
    uint32_t all = (1u << world->profile.hosts) - 1;

    for (int tries = 0; tries < 50; tries++) {
        uint32_t left = (uint32_t)rand_between(&world->anew.rand, 1, all);
        if (takeover_is_played(world) && tries < 10) /* a whole site is lost, if one has the majority */
            left = all & ~sites_find_hosts(world, left % world->profile.hosts);
        uint32_t voters = 0;
        bool data = false;
        for (uint32_t i = 0; i < reference->member_count; i++) {
            const struct host *host = world_host(world, reference->members[i].node_id);
            bool here = left >> host->index & 1;
            voters += here && reference->members[i].voter;
            data = data ||
                   (here && host->data && host->server.present && !host->server.incomplete && !server_needs_wal(host) &&
                    host->server.system != SYSTEM_OTHER && reference->members[i].part.data < DATA_LATE &&
                    reference->members[i].registered && anew_knows_registration(host));
        }
        if (data && voters < cluster_majority(reference))
            return left;
    }
    return all;
}

/* The others are cut off, and taken for lost. */
static void anew_cut_off(struct world *world, uint32_t left)
{
    int64_t soonest_us = world->now_us + 5 * SEC; /* the cluster may have become complete late */
    int64_t until_us =
        soonest_us < world->heal_us ? rand_between(&world->anew.rand, soonest_us, world->heal_us) : world->heal_us;

    for (uint32_t i = 0; i < world->profile.hosts; i++)
        for (uint32_t j = 0; j < world->profile.hosts; j++)
            for (uint32_t traffic = 0; traffic < TRAFFIC_COUNT && (left >> i & 1) != (left >> j & 1); traffic++)
                world->cut_until_us[i][j][traffic] = until_us;
}

static void anew_lose_majority(struct world *world)
{
    uint32_t left = anew_draw_survivors(world);

    check_disturbed(world);
    anew_step_to(world, ANEW_LOST);
    if (world->anew.errs) {
        anew_cut_off(world, left);
        return;
    }
    for (uint32_t i = 0; i < world->profile.hosts; i++) {
        struct host *host = &world->hosts[i];
        if (left >> i & 1)
            continue;
        bool disks = rand_between(&world->anew.rand, 0, 1) == 0;
        world_trace(host, "fault: lost for good%s", disks ? ", with its disks" : "");
        anew_hold_host(host);
        if (disks)
            host_lose_disks(host);
    }
    check_disks_lost(world);
}

/* -- the operator ------------------------------------------------------------------------------------------------- */

/* The operator also knows which members were removed, which an isolated daemon may not have heard. */
static bool anew_is_asked(const struct host *host)
{
    const struct world *world = host->world;

    if (!host->daemon_up || host->removed || host_frozen(host) || world->now_us < host->paused_until_us)
        return false;
    /* The command starts the daemon anew. Guard and daemon are not gone at once (docs/guarantees.md, Assumptions). */
    if (host->data && !host->guard.alive)
        return false;
    return misuse_is_under_way(world) ||
           (host->epoch == world->check.epoch && cluster_member_by_raft(&world->check.reference, host->raft.raft_id));
}

/* The command names a node that was removed and does not know it. The operator does not go on there, but switches it
 * off. */
static void anew_switch_removed_off(struct world *world, const struct member *named)
{
    struct host *host = world_host(world, named->node_id);

    if (!world->healed || misuse_is_under_way(world) || host->held ||
        cluster_member_by_raft(&world->check.reference, named->raft_id))
        return;
    world_trace(host, "operator: is switched off, since it was removed");
    anew_hold_host(host);
}

/* `rmctl standby promote` on this host prints a confirmation code. The sight then says which members answer. */
static bool anew_may_go_on(struct host *host, struct sight *ret_sight, struct survivor *ret_survivor)
{
    if (!anew_is_asked(host))
        return false;
    log_read(host, &host->logged);
    *ret_sight = manager_sight(&host->manager, clock_of(host));
    if (!survivor_is_cut_off(ret_sight))
        return false;
    enum survivor_obstacle obstacle = survivor_find(ret_sight, &host->logged, &host->seen, ret_survivor);
    if (obstacle != SURVIVOR_MAY_GO_ON)
        world_trace(host, "operator: standby promote is refused, obstacle %d", obstacle);
    if (obstacle == SURVIVOR_MORE_DATA)
        anew_switch_removed_off(host->world, ret_survivor->other);
    return obstacle == SURVIVOR_MAY_GO_ON;
}

/* The operator makes sure that each host is off whose daemon does not answer this one, listed or not. */
static void anew_switch_missing_off(struct host *host, const struct sight *sight)
{
    const struct cluster *cluster = sight->cluster;

    for (struct host *other = host->world->hosts; other < host->world->hosts + host->world->profile.hosts; other++) {
        const struct member *member = cluster_member(cluster, other->node_id);
        if (!member && !cluster_member_by_raft(&host->world->check.reference, other->raft.raft_id))
            continue;
        /* Where the operator has just run the command, the daemon is gone, though its last report may be recent. */
        bool missing = other->alone || !member || !sight_recent(sight, member);
        bool kept_off = other->held && other != host->world->changes.held; /* that fault would switch it on again */
        if (other != host && other->joined && !kept_off && missing) {
            host->world->changes.held = other->held ? NULL : host->world->changes.held;
            world_trace(other, "operator: is switched off");
            anew_hold_host(other);
        }
        /* The command asks for this if it was run on that host too. */
        if (other != host && other->held && other->alone && host->world->advice.acts) {
            world_trace(other, "operator: moves its state directory away");
            other->wiped_raft_id = other->raft.raft_id;
            other->raft.exists = other->joined = other->alone = false;
            other->epoch = host->epoch;
        }
    }
}

/* The power of the only other member returns by itself, and its network comes later. No operator can prevent that. */
static void anew_let_boot(struct host *host, struct host *other)
{
    struct world *world = host->world;
    int64_t off_us = rand_between(&world->anew.rand, SEC, 4 * SEC);
    int64_t until_us = world->now_us + off_us + rand_between(&world->anew.rand, 0, 4 * SEC);

    if (other->up || until_us >= world->heal_us)
        return;
    other->held = false;
    world_put(other, AT_POWER, off_us, 0, 0);
    for (uint32_t traffic = 0; traffic < TRAFFIC_COUNT; traffic++)
        world->cut_until_us[host->index][other->index][traffic] =
            world->cut_until_us[other->index][host->index][traffic] = until_us;
}

static void anew_promote(struct host *host, const struct sight *sight)
{
    struct world *world = host->world;

    if (!world->anew.errs && !misuse_is_under_way(world) && !world->story)
        anew_switch_missing_off(host, sight);
    world_trace(host, "operator: standby promote");
    if (world->advice.acts && world->profile.hosts == 2)
        anew_let_boot(host, &world->hosts[1 - host->index]);
    host->kept = host_wal(host);
    removal_leave_members(host, sight->cluster);
    /* A paused primary writes without a lease until its new daemon stops it. */
    if (sight->cluster->pause != PAUSE_OFF)
        world->check.lease_end_us[host->index] = 0;
    host->epoch = epoch_next(host->epoch, epoch_draw_bits(host->node_id, rand_next(&world->anew.rand)));
    host->alone = true;
    host_daemon_crash(host);
    world_put(host, AT_DAEMON, rand_between(&world->anew.rand, 20 * MS, 300 * MS), 0, 0);
    anew_step_to(world, ANEW_BEGUN);
}

bool anew_go_on_alone(struct host *host)
{
    struct survivor survivor;
    struct sight sight;

    if (!host->data || !anew_may_go_on(host, &sight, &survivor))
        return false;
    host->undoes_restore = survivor.undoes_restore;
    if (host->undoes_restore)
        world_trace(host, "operator: confirms that the restore is undone");
    host->stays = takeover_is_played(host->world) ? survivor.stays : (struct stays){ 0 };
    anew_promote(host, &sight);
    return true;
}

static void anew_find_survivor(struct world *world)
{
    for (uint32_t i = 0; i < world->profile.data; i++)
        if (anew_go_on_alone(&world->hosts[i]))
            return;
}

static bool anew_reaches_primary(const struct host *host)
{
    const struct world *world = host->world;

    for (uint32_t i = 0; i < world->profile.hosts; i++) {
        const struct host *other = &world->hosts[i];
        if (other != host && anew_is_asked(other) && other->manager.cluster.epoch == other->epoch &&
            net_open(world, host->index, i, TRAFFIC_PEER) && net_open(world, i, host->index, TRAFFIC_PEER))
            return true;
    }
    return false;
}

/* A daemon of the older epoch has not heard yet that it was removed. Together with another one it could go on. */
static bool anew_is_untold(const struct host *host)
{
    return !host->held && host->raft.exists && !host->removed && epoch_is_newer(host->world->check.epoch, host->epoch);
}

/* `rmctl standby promote` was run on this host, and its daemon has not started since. */
static bool anew_is_pending(const struct host *host)
{
    return !host->held && host->alone && !host->daemon_up && epoch_is_newer(host->epoch, host->world->check.epoch);
}

/* `hopeless`: no node can go on, so the hosts have to come back as they are. Otherwise they do so one by one. */
static void anew_let_return(struct world *world, bool hopeless)
{
    for (uint32_t i = 0; i < world->profile.hosts && !hopeless; i++)
        if (anew_is_untold(&world->hosts[i]) || anew_is_pending(&world->hosts[i]))
            return;
    for (uint32_t i = 0; i < world->profile.hosts; i++) {
        struct host *host = &world->hosts[i];
        if (!host->held || !(hopeless || (world->now_us >= host->returns_us && anew_reaches_primary(host))))
            continue;
        world_trace(host, "operator: comes back");
        anew_go_on(world);
        host->held = false;
        world_put(host, AT_POWER, 0, 0, 0);
        if (!hopeless)
            return;
    }
}

/*
 * After the repairs all hosts are up, and yet no majority can form. There are two known causes (docs/guarantees.md,
 * Known gaps): a torn pair of voters, and a voter that has lost its log while the votes changed.
 */
static bool anew_may_be_stuck(struct world *world)
{
    const struct cluster *reference = &world->check.reference;

    if (group_pair_torn(world))
        return true;
    for (uint32_t i = 0; i < reference->member_count; i++) {
        const struct member *member = &reference->members[i];
        if (member->voter && world_host(world, member->node_id)->wiped_raft_id == member->raft_id)
            return true;
    }
    return false;
}

/* The operator waits, and tries the command again and again. It is refused while a majority could still elect a leader.
 */
static void anew_watch(struct world *world)
{
    if (!world->healed || !anew_may_be_stuck(world)) {
        world->anew.since_us = world->now_us;
    } else if (world->now_us - world->anew.since_us > STUCK_US && world->now_us < world->heal_us + LONGEST_US) {
        anew_go_on(world);
        anew_find_survivor(world);
    }
}

void anew_moment(struct world *world)
{
    struct anew *anew = &world->anew;

    if (world->story || anew->off || !(world->complete || world->healed))
        return;
    if (anew->lost_at_us != 0 && world->now_us >= anew->lost_at_us && !world->healed) {
        anew->lost_at_us = 0;
        anew_lose_majority(world);
    }
    if (group_pair_torn(world))
        anew->torn_us = world->now_us;
    switch (anew->step) {
    case ANEW_NONE:
        anew_watch(world);
        break;
    case ANEW_LOST:
        if (world->now_us - anew->since_us > HOPELESS_US) {
            anew_let_return(world, true);
            anew_step_to(world, ANEW_NONE);
        } else if (world->now_us - anew->since_us > PATIENCE_US) {
            anew_find_survivor(world);
        }
        break;
    case ANEW_BEGUN:
        anew_let_return(world, false);
        anew_watch(world);
        break;
    }
}

bool anew_is_waived(const struct host *host)
{
    const struct world *world = host->world;
    /* Before BEGIN_ANEW is committed, the server of the promoted node still belongs to its older cluster. */
    bool older = host->epoch != world->check.epoch || host->epoch != world->check.reference.epoch;
    /* Members that have had no leader since their start do not know of their new beginning, and expel no other. */
    int64_t since_us = world->anew.torn_us > world->heal_us ? world->anew.torn_us : world->heal_us;
    bool waived = (world->anew.errs || world->misuse.acts) && older && world->now_us < since_us + MEETS_US;

    /* It counts once for a run, because the checkers ask at each turn. */
    if (waived && world->check.gaps[GAP_PROMOTED_APART] == 0)
        check_excuse(host, GAP_PROMOTED_APART);
    return waived;
}

void anew_committed(struct world *world)
{
    const struct host *host = world_host(world, world->check.reference.primary.node_id);
    const struct cluster *reference = &world->check.reference;
    struct override_said *overrides = &world->overrides;

    /* Hosts that were switched off hold no lease, though they may be on again by now. */
    for (uint32_t i = 0; i < world->profile.hosts; i++)
        if (world->hosts[i].boot != world->check.lease_boot[i])
            world->check.lease_until_us[i] = 0;
    if (world->misuse.acts)
        misuse_give_up_commits(host);
    assert(overrides->said_count < WORDS_MAX);
    overrides->said[overrides->said_count++] =
        (struct meant){ .token = reference->token.no, .timeline = reference->timeline_max.no, .kept = host->kept };
}
