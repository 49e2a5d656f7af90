/* fault.c - faults: classes that the seed draws, faults at critical moments of the protocol, and healing. */
#include "core/node/memory.h"
#include "world.h"

#define DRAWS_MAX 2000 /* enough for a profile with one rare class */

static const char *const names[FAULT_COUNT] = {
    "isolate", "split",     "one-way",   "cut-wal",   "cut-peers", "bad-net",      "daemon-crash", "daemon-pause",
    "freeze",  "power",     "all-power", "postgres",  "orphans",   "autostart",    "guard",        "replay",
    "hung",    "read-only", "slow-wal",  "slow-disk", "actions",   "recycle",      "wall-clock",   "switchover",
    "pause",   "policy",    "leader",    "by-hand",   "wipe",      "other-system", "closed",
};

/* The server removes old WAL, though a standby that is away may need it: max_slot_wal_keep_size, or a lost slot. */
static void recycle_wal(struct host *host)
{
    struct server *server = &host->server;

    if (server->state == SERVER_PRIMARY && !server->by_hand)
        server->oldest = server->wal.end - 1000;
}

/* No fault outlives healing. */
static int64_t fault_draw_end(struct world *world, int64_t from_us, int64_t to_us)
{
    int64_t until_us = world->now_us + world_chance(world, from_us, to_us);

    return until_us < world->heal_us ? until_us : world->heal_us;
}

static void fault_cut_link(struct world *world, uint32_t from, uint32_t to, uint32_t traffic, int64_t until_us)
{
    for (uint32_t i = 0; i < TRAFFIC_COUNT; i++)
        if ((traffic >> i & 1) && until_us > world->cut_until_us[from][to][i])
            world->cut_until_us[from][to][i] = until_us;
}

#define ALL_TRAFFIC 7u

static void fault_split_network(struct world *world, uint32_t side, uint32_t traffic, bool both_ways, int64_t until_us)
{
    for (uint32_t i = 0; i < world->profile.hosts; i++)
        for (uint32_t j = 0; j < world->profile.hosts; j++)
            if ((side >> i & 1) != (side >> j & 1) && (both_ways || (side >> i & 1)))
                fault_cut_link(world, i, j, traffic, until_us);
}

static struct host *fault_choose_host(struct world *world)
{
    struct host *primary = world_host(world, world->check.reference.primary.node_id);
    uint64_t draw = rand_below(&world->rand, 10);

    if (draw < 5 && primary)
        return primary;
    for (uint32_t i = 0; draw < 7 && i < world->profile.hosts; i++)
        if (world->hosts[i].daemon_up && world->hosts[i].manager.lead.raft.leader)
            return &world->hosts[i];
    return &world->hosts[rand_below(&world->rand, world->profile.hosts)];
}

/* Guard and daemon do not fail at the same time (docs/guarantees.md, Assumptions). */
static bool daemon_may_fail(const struct host *host)
{
    return host->up && host->daemon_up && (host->guard.alive || !host->data) && !host_frozen(host) &&
           host->world->now_us >= host->paused_until_us && !host->absence.leaves;
}

static void crash_daemon(struct host *host)
{
    struct world *world = host->world;
    bool long_gone = world_permille(world, 250);

    if (!daemon_may_fail(host))
        return;
    if (absence_drawn(host)) {
        uint32_t restart_ms = (uint32_t)world_chance(world, 1000, 10000);
        absence_stop_daemon(host, restart_ms,
                            fault_draw_end(world, 5 * MS, long_gone ? SEC : 14 * SEC) - world->now_us + 1);
        return;
    }
    host_daemon_crash(host);
    world_put(host, AT_DAEMON, fault_draw_end(world, 5 * MS, long_gone ? 10 * SEC : 800 * MS) - world->now_us, 0, 0);
}

static void power_off(struct host *host, int64_t longest_us)
{
    struct world *world = host->world;

    if (!host->up)
        return;
    host_power_off(host);
    world_put(host, AT_POWER, fault_draw_end(world, 300 * MS, longest_us) - world->now_us, 0, 0);
    if (world_permille(world, 300))
        host->server.no_address_until_us = fault_draw_end(world, SEC, 25 * SEC);
}

void fault_lose_hosts(struct world *world, uint32_t hosts, bool power)
{
    check_disturbed(world);
    if (!power)
        fault_split_network(world, hosts, ALL_TRAFFIC, true, fault_draw_end(world, 100 * MS, 9 * SEC));
    for (uint32_t i = 0; i < world->profile.hosts && power; i++)
        if (hosts >> i & 1)
            power_off(&world->hosts[i], 9 * SEC);
}

static void kill_guard(struct host *host)
{
    struct world *world = host->world;

    if (!host->data || !daemon_may_fail(host))
        return;
    world_trace(host, "guard is killed");
    guard_die(host);
    bool long_gone = world_permille(world, 250); /* the next one does not start at once */
    world_put(host, AT_GUARD_TOLD, world_chance(world, 100, 5 * MS), 0, 0);
    world_put(host, AT_GUARD_TOLD, world_chance(world, 6 * MS, long_gone ? 3 * SEC : 300 * MS), 1, 0);
}

static void fault_submit_command(struct host *host, struct command *command)
{
    struct err err = { 0 };

    host = untrusted_redirect(host, command);
    /* A request waits until the daemon knows its cluster: request_knows_cluster(). */
    if (!host->daemon_up || host_frozen(host) || host->world->now_us < host->paused_until_us ||
        host->manager.cluster.cluster_id == 0)
        return;
    (void)manager_submit(&host->manager, command, clock_of(host), &err);
    host_turn(host);
}

static void ask_switchover(struct host *host)
{
    struct world *world = host->world;
    const struct cluster *cluster = &host->manager.cluster;
    struct host *target = &world->hosts[rand_below(&world->rand, world->profile.data)];
    struct command command = { .kind = COMMAND_SWITCHOVER,
                               .switchover = { .node_id = target->node_id,
                                               .token = cluster->primary.token,
                                               .timeout_ms = (uint32_t)world_chance(world, 1000, 8000) } };

    if (target->server.state == SERVER_STANDBY && target->server.receiver.running)
        fault_submit_command(host, &command);
}

static void ask_pause(struct host *host)
{
    const struct cluster *cluster = &host->manager.cluster;
    struct command command = { .kind = COMMAND_PAUSE,
                               .pause = { .state = cluster->pause == PAUSE_OFF ? PAUSE_ON : PAUSE_ENDING,
                                          .pause_version = cluster->pause_version } };

    fault_submit_command(host, &command);
}

static void ask_policy(struct host *host)
{
    struct world *world = host->world;
    const struct cluster *cluster = &host->manager.cluster;
    struct command command = { .kind = COMMAND_POLICY,
                               .policy = { .policy = cluster->policy, .policy_version = cluster->policy_version } };
    struct policy *policy = &command.policy.policy;

    switch (rand_below(&world->rand, 3)) {
    case 0:
        policy->lease_ttl_ms = (uint32_t)world_chance(world, 1, 3) * 1000;
        if (world->profile.farthest_us > 0) /* a lease of 1 s is too short for a round trip of 200 ms */
            policy->lease_ttl_ms += 2000;
        break;
    case 1:
        policy->synchronous_count = world->profile.data > 2 ? (uint32_t)world_chance(world, 1, 2) : 1;
        break;
    default:
        if (policy->durability == DURABILITY_ASYNC)
            return;
        policy->durability = policy->durability == DURABILITY_QUORUM && rejoin_gets_clones(world) ? DURABILITY_STRICT
                                                                                                  : DURABILITY_QUORUM;
        break;
    }
    fault_submit_command(host, &command);
}

static void spoil_network(struct world *world)
{
    world->bad_net_until_us = fault_draw_end(world, 500 * MS, 6 * SEC);
    world->loss_permille = (uint32_t)world_chance(world, 0, 300);
    world->twice_permille = (uint32_t)world_chance(world, 0, 200);
    world->delay_us = world_chance(world, 2 * MS, 250 * MS);
}

static void disturb_network(struct host *host, enum fault fault)
{
    struct world *world = host->world;
    uint32_t one = 1u << host->index;
    uint32_t other = (uint32_t)rand_below(&world->rand, world->profile.hosts);
    int64_t until_us = fault_draw_end(world, 100 * MS, 9 * SEC);

    switch (fault) {
    case FAULT_ISOLATE:
        fault_split_network(world, one, ALL_TRAFFIC, true, until_us);
        break;
    case FAULT_SPLIT:
        fault_split_network(world, (uint32_t)rand_next(&world->rand), ALL_TRAFFIC, true, until_us);
        break;
    case FAULT_ONE_WAY:
        fault_split_network(world, world_permille(world, 500) ? one : ~one, ALL_TRAFFIC, false, until_us);
        break;
    case FAULT_CUT_WAL:
        fault_cut_link(world, host->index, other, 1u << TRAFFIC_WAL, until_us);
        if (world_permille(world, 700))
            fault_cut_link(world, other, host->index, 1u << TRAFFIC_WAL, until_us);
        break;
    case FAULT_CUT_PEERS:
        fault_cut_link(world, host->index, other, world_permille(world, 500) ? 3u : 1u, until_us);
        fault_cut_link(world, other, host->index, world_permille(world, 500) ? 3u : 1u, until_us);
        break;
    default:
        spoil_network(world);
        break;
    }
}

/*
 * The distribution's unit or a person starts the server, in the role that its data directory defines. After a boot the
 * server cannot be started before the daemon has begun to use it (the latch).
 */
static void fault_autostart_server(struct host *host)
{
    struct server *server = &host->server;
    bool whole = server->present && !server->incomplete && server->wal.branch >= 0;
    bool open = server->system == SYSTEM_OTHER || (server->conf_present && host->latched_boot == host->boot);
    bool promoted = server->by_hand && !server->signal; /* it is that person's primary again */

    check_old_start(host);
    if (!host->up || host_frozen(host) || !whole || !open || server_runs(server) || server->orphans ||
        server->lent != LENT_NO || host->worker.owns)
        return;
    server_start(host, !server->signal);
    server->by_hand = server->by_hand || promoted;
}

/* An operator restarts the server: on its own host, or from another one by the log. */
static void fault_restart_server(struct host *host)
{
    const struct cluster *reference = &host->world->check.reference;
    const struct member *member = cluster_member(reference, host->node_id);
    struct host *through = operator_through(host->world, false);

    if (world_permille(host->world, 300)) {
        node_observe_restart(&host->manager.node, clock_of(host) + 60 * SEC);
    } else if (through && member) {
        struct command order = { .kind = COMMAND_RESTART_ORDER,
                                 .restart_order = { member->node_id, member->raft_id, reference->token,
                                                    reference->record_count } };
        (void)operator_submit(through, &order);
    }
}

static void disturb_processes(struct host *host, enum fault fault)
{
    struct world *world = host->world;

    switch (fault) {
    case FAULT_DAEMON_CRASH:
        crash_daemon(host);
        break;
    case FAULT_DAEMON_PAUSE:
        if (!daemon_may_fail(host))
            break;
        host->paused_until_us = fault_draw_end(world, 50 * MS, 8 * SEC);
        if (absence_drawn(host))
            host->absence.disk_until_us = host->paused_until_us;
        break;
    case FAULT_FREEZE:
        if (daemon_may_fail(host)) {
            int64_t until_us = fault_draw_end(world, 50 * MS, 9 * SEC);
            host_freeze(host, until_us, world_chance(world, 0, THAW_LATE_US));
        }
        break;
    case FAULT_POWER:
        power_off(host, 9 * SEC);
        break;
    case FAULT_ALL_POWER:
        for (uint32_t i = 0; i < world->profile.hosts; i++)
            power_off(&world->hosts[i], 4 * SEC);
        break;
    case FAULT_POSTGRES:
    case FAULT_ORPHANS:
        /* In one seed of four, an operator restarts the server instead. */
        if (fault == FAULT_POSTGRES && world->seed % 4 == 3 && host->daemon_up) {
            fault_restart_server(host);
            break;
        }
        if (host->up && !host_frozen(host))
            server_kill(host, fault == FAULT_ORPHANS);
        break;
    case FAULT_AUTOSTART:
        fault_autostart_server(host);
        break;
    case FAULT_GUARD:
        kill_guard(host);
        break;
    default:
        break;
    }
}

/* A fault with which the server goes on answering: of this host, or of all. */
static void hinder_hosts(struct host *host)
{
    struct world *world = host->world;
    int64_t until_us = fault_draw_end(world, 3 * SEC, 25 * SEC);
    uint64_t kind = rand_below(&world->rand, 4);
    bool all = world_permille(world, 300);

    for (uint32_t i = 0; i < world->profile.data; i++) {
        struct server *server = &world->hosts[i].server;
        if (!all && i != host->index)
            continue;
        if (kind == 0)
            server->memory_broken = true;
        else if (kind == 1)
            server->no_library_until_us = until_us;
        else if (kind == 2)
            server->no_link_until_us = until_us;
        else
            server->no_announce_until_us = until_us;
    }
}

static void disturb_server(struct host *host, enum fault fault)
{
    struct world *world = host->world;
    struct server *server = &host->server;

    switch (fault) {
    case FAULT_REPLAY:
        server->replay_stuck_until_us = fault_draw_end(world, 200 * MS, 10 * SEC);
        break;
    case FAULT_HUNG:
        server->hung_until_us = fault_draw_end(world, 200 * MS, 8 * SEC);
        server->hang = (enum hang)rand_below(&world->rand, HANG_COUNT);
        break;
    case FAULT_READ_ONLY:
        if (world->seed % 2 == 1)
            hinder_hosts(host);
        else
            server->read_only_until_us = fault_draw_end(world, 200 * MS, 6 * SEC);
        break;
    case FAULT_SLOW_WAL:
        server->slow_until_us = fault_draw_end(world, 500 * MS, 8 * SEC);
        break;
    case FAULT_SLOW_DISK:
        host->slow_disk_until_us = fault_draw_end(world, 200 * MS, 5 * SEC);
        break;
    case FAULT_ACTIONS:
        world->failing_until_us = fault_draw_end(world, 500 * MS, 5 * SEC);
        break;
    case FAULT_RECYCLE:
        recycle_wal(host);
        break;
    case FAULT_WALL_CLOCK:
        host->wall_offset_us += world_chance(world, -3600 * SEC, 3600 * SEC);
        break;
    default:
        break;
    }
}

bool fault_may_promote(const struct host *host)
{
    const struct cluster *reference = &host->world->check.reference;

    /* A standby cluster cannot be founded on a primary, and the simulated operator does not copy the source again. */
    if (host->world->source.founds && reference->cluster_id == 0)
        return false;
    if (cluster_follows(reference))
        return !reference->following.hold.on;
    return reference->operation.kind == OPERATION_NONE && reference->primary.node_id != host->node_id;
}

/* A person runs pg_ctl promote on a standby. */
static void promote_by_hand(struct host *host)
{
    if (host->up && !host_frozen(host) && host->server.state == SERVER_STANDBY && !host->server.promoting &&
        host->act.action.kind != ACT_PROMOTE && fault_may_promote(host))
        server_promote(host, true);
}

/*
 * G3 assumes that a majority of the voters is left, and one holder of every acknowledged commit. With durability=async
 * the lag rule cannot cover the loss of a winner before its promotion, so hosts are wiped only at rest. With quorum the
 * same can happen if no other standby had answered and none was required. Therefore a host that has reported under a
 * fence is not wiped.
 */
static bool may_win(const struct host *host)
{
    const struct cluster *reference = &host->world->check.reference;

    return cluster_fenced(reference) && token_is(host->manager.node.fence.token, reference->token) &&
           host->manager.node.fence.data && reference->policy.durability != DURABILITY_STRICT;
}

static bool may_be_wiped(struct host *host)
{
    struct world *world = host->world;
    struct wal lost;
    char why[128];
    bool held = !host->data;

    if (world->anew.step != ANEW_NONE)
        return false;
    for (uint32_t i = 0; i < world->profile.hosts; i++) {
        const struct host *other = &world->hosts[i];
        const struct member *member = cluster_member(&world->check.reference, other->node_id);
        if (!other->joined || !member || !member->registered)
            return false;
        held = held || (other != host && other->data && host_wal(other).branch >= 0 &&
                        wal_holds_all_acked(world, host_wal(other), &lost));
    }
    if (!check_votes(world) || (world->check.async && !check_at_rest(world, why, sizeof why)) || may_win(host))
        return false;
    return held && rejoin_gets_clones(world) && world->check.reference.primary.node_id != host->node_id;
}

/* Another machine has replaced this host. On the old machine the server runs again, and streams as before. */
static void leave_behind(struct host *host)
{
    struct world *world = host->world;
    struct host *former = &world->hosts[world->profile.hosts];

    if (!host->data || world->former || host->server.incomplete || host->server.wal.branch < 0 ||
        !host->server.conf_present || !world_permille(world, 500))
        return;
    host_init(former, world, world->profile.hosts);
    former->node_id = host->node_id;
    former->member = host->index;
    former->data = true;
    (void)snprintf(former->name, sizeof former->name, "n%u'", host->index + 1);
    former->server = host->server;
    world->former = former;
    check_left_behind(host, former);
    world_trace(former, "goes on without a daemon");
    server_start(former, false);
}

/* A standby's or a witness's host is replaced: state directory and data are gone. */
static void fault_wipe_host(struct host *host)
{
    if (!may_be_wiped(host))
        return;
    power_off(host, 3 * SEC);
    leave_behind(host);
    host_lose_disks(host);
}

/*
 * A file system is not mounted, or a person has created a new database system in its place. Either a clone replaces it,
 * or the file system is mounted again.
 */
static void put_other_system(struct host *host)
{
    struct world *world = host->world;
    bool comes_back = !rejoin_gets_clones(world) || (world->profile.attended && world->seed % 3 == 0);

    if (!host->data || !host->up || !host->joined || host->aside.present || !host->server.conf_present ||
        (comes_back ? host->worker.candidate.change != 0 : !may_be_wiped(host)))
        return;
    power_off(host, SEC);
    host_other_system(host, comes_back);
    if (comes_back)
        world_put(host, AT_MOUNT, fault_draw_end(world, 2 * SEC, 12 * SEC) - world->now_us, 0, 0);
}

/*
 * The primary's WAL has brought a lock on pg_authid: no standby accepts a new connection until it is promoted or
 * follows another primary. Or raftmgrd's database is gone, on the primary as well. Some lose the open sessions, too.
 */
static void close_servers(struct world *world)
{
    int64_t until_us = fault_draw_end(world, SEC, 20 * SEC);
    bool database = world_permille(world, 500);

    for (uint32_t i = 0; i < world->profile.data; i++) {
        struct server *server = &world->hosts[i].server;
        if (server->state != SERVER_STANDBY && !(database && server->state == SERVER_PRIMARY))
            continue;
        if (server->apply_delay_us >= 60 * SEC) /* it has not applied that WAL */
            continue;
        server->closed = true;
        server->closed_database = database;
        server->closed_until_us = until_us;
        server->session = server->session && world_permille(world, 500);
    }
}

static void operate_or_meddle(struct host *host, enum fault fault)
{
    struct world *world = host->world;

    if (fault == FAULT_SWITCHOVER)
        ask_switchover(host);
    else if (fault == FAULT_PAUSE)
        ask_pause(host);
    else if (fault == FAULT_POLICY)
        ask_policy(host);
    else if (fault == FAULT_BY_HAND)
        promote_by_hand(host);
    else if (fault == FAULT_WIPE)
        fault_wipe_host(host);
    else if (fault == FAULT_OTHER_SYSTEM)
        put_other_system(host);
    else if (fault == FAULT_CLOSED)
        close_servers(world);
    else if (host->daemon_up)
        group_transfer(host, world->hosts[rand_below(&world->rand, world->profile.hosts)].raft.raft_id);
}

static void fault_cause(struct host *host, enum fault fault)
{
    struct world *world = host->world;

    world_trace(host, "fault: %s", names[fault]);
    if (fault != FAULT_SWITCHOVER)
        check_disturbed(world);
    if (fault <= FAULT_BAD_NET)
        disturb_network(host, fault);
    else if (fault <= FAULT_GUARD)
        disturb_processes(host, fault);
    else if (fault <= FAULT_WALL_CLOCK)
        disturb_server(host, fault);
    else
        operate_or_meddle(host, fault);
}

/* Rare faults are drawn a second time before they happen. */
static enum fault fault_draw(struct world *world)
{
    if (absence_is_due(world))
        return world_permille(world, 750) ? FAULT_DAEMON_CRASH : FAULT_DAEMON_PAUSE;
    for (uint32_t tries = 0; tries < DRAWS_MAX; tries++) {
        enum fault fault = (enum fault)rand_below(&world->rand, FAULT_COUNT);
        bool rare = fault == FAULT_ALL_POWER || fault == FAULT_PAUSE || fault == FAULT_POLICY || fault == FAULT_HUNG ||
                    fault == FAULT_READ_ONLY || fault == FAULT_BY_HAND || fault == FAULT_WIPE ||
                    fault == FAULT_OTHER_SYSTEM;
        if ((world->profile.faults >> fault & 1) && (!rare || world_permille(world, 350)))
            return fault;
    }
    return FAULT_LEADER;
}

/* a: 0 for the regular fault, else 1 + the host at which the protocol has just reached a critical moment. */
void fault_moment(struct world *world, const struct moment *moment)
{
    struct host *host = moment->a == 0 ? fault_choose_host(world) : &world->hosts[moment->a - 1];

    if (world->healed)
        return;
    if (moment->a != 0 && world_permille(world, 400))
        host = fault_choose_host(world);
    fault_cause(host, fault_draw(world));
    if (moment->a == 0)
        agenda_put(&world->agenda,
                   (struct moment){
                       .kind = AT_FAULT,
                       .at_us = world->now_us + world_chance(world, 20 * MS, 2 * world->profile.every_us),
                   });
}

void fault_strike(struct host *host)
{
    struct world *world = host->world;

    if (world->healed || world->faults_from_us == 0 || world->now_us < world->faults_from_us ||
        !world_permille(world, world->profile.strike_permille))
        return;
    agenda_put(&world->agenda, (struct moment){
                                   .kind = AT_FAULT,
                                   .at_us = world->now_us + world_chance(world, 0, 60 * MS),
                                   .a = 1 + host->index,
                               });
}

void fault_heal(struct world *world)
{
    world->healed = true;
    for (uint32_t i = 0; i < world->profile.hosts; i++) {
        struct host *host = &world->hosts[i];
        world_trace(host, "healed");
        if (!host->up)
            world_put(host, AT_POWER, 0, 0, 0);
        else if (!host->daemon_up && host->joined)
            world_put(host, AT_DAEMON, 0, 0, 0);
    }
}
