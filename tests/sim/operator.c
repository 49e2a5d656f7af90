/*
 * operator.c - what a seed decides about its cluster, and the operator who founds the cluster, admits and registers
 * members.
 */
#include "core/node/memory.h"
#include "core/settings/settings.h"
#include "reinit.h"
#include "world.h"

#define RESTART_US (400 * MS)
#define COMPLETE_BY_US (15 * SEC) /* without a disturbance, such as an upgrade */

static uint32_t pick(struct world *world, const uint32_t *values, uint32_t count)
{
    return values[rand_below(&world->rand, count)];
}

static void draw_policy(struct world *world)
{
    static const uint32_t ttl[] = { 1000, 2000, 2000, 4000 };
    static const uint32_t failure[] = { 500, 1000, 2000 };
    static const uint32_t election[] = { 150, 250, 500 };
    static const uint32_t strictness[] = { DURABILITY_QUORUM, DURABILITY_QUORUM, DURABILITY_QUORUM, DURABILITY_QUORUM,
                                           DURABILITY_STRICT, DURABILITY_STRICT, DURABILITY_ASYNC };
    static const uint32_t voters[] = { 3, 5, 5, 7 };
    static const uint32_t replace[] = { 1000, 2000, 5000, 60000 };
    static const uint64_t lag[] = { 0, 2000, 20000, 1 << 20 };
    struct policy *policy = &world->profile.policy;
    struct err err = { 0 };

    settings_policy_init(policy);
    policy->lease_ttl_ms = pick(world, ttl, ARRAY_LEN(ttl));
    policy->failure_timeout_ms = pick(world, failure, ARRAY_LEN(failure));
    policy->raft_election_timeout_ms = pick(world, election, ARRAY_LEN(election));
    policy->raft_heartbeat_ms = policy->raft_election_timeout_ms / 6;
    policy->guard_kill_time_ms = (uint32_t)world_chance(world, 150, 250);
    policy->durability = pick(world, strictness, ARRAY_LEN(strictness));
    policy->synchronous_count = world->profile.data > 2 && world_permille(world, 300) ? 2 : 1;
    policy->primary_start_timeout_ms = world_permille(world, 250) ? 3000 : 0;
    policy->maximum_lag_on_failover_bytes = lag[rand_below(&world->rand, ARRAY_LEN(lag))];
    policy->voters_max = pick(world, voters, ARRAY_LEN(voters));
    policy->voter_replace_after_ms = pick(world, replace, ARRAY_LEN(replace));
    policy->fence_wait = world_permille(world, 50) ? FENCE_WAIT_NONE : FENCE_WAIT_LEASE;
    /* No draw, so that the kept seeds keep theirs. Hangs last up to 8 s, and must also outlast the limit. */
    if (world->seed % 4 != 0)
        policy->stall_timeout_ms = world->seed % 4 == 1 ? 4000 : policy->failure_timeout_ms;
    profile_fix_settings(world->named, policy);
    if (settings_policy_check(policy, &err) < 0) {
        printf("sim: these settings contradict one another: %s\n", err.text);
        assert(false);
    }
}

void profile_draw(struct world *world)
{
    static const uint32_t sizes[] = { 2, 2, 3, 3, 3, 3, 4, 5, 5, 6, 7 };
    const struct named_profile *named = world->named;
    struct profile *profile = &world->profile;

    profile->hosts = named->hosts ? named->hosts : pick(world, sizes, ARRAY_LEN(sizes));
    profile->data =
        named->data ? named->data : (uint32_t)world_chance(world, 2, profile->hosts < 5 ? profile->hosts : 5);
    draw_policy(world);
    bool limited = profile->policy.durability != DURABILITY_STRICT && world_permille(world, 200);
    profile->rejoin = limited ? (world_permille(world, 300) ? REJOIN_FOLLOW : REJOIN_REWIND) : REJOIN_CLONE;
    rejoin_draw(world);
    profile->faults =
        named->faults ? named->faults : (uint32_t)rand_next(&world->rand) | (uint32_t)rand_next(&world->rand);
    bool dense = world_permille(world, 200);
    profile->every_us =
        world_permille(world, 30) ? 0 : world_chance(world, dense ? 80 * MS : 400 * MS, dense ? 600 * MS : 5 * SEC);
    if (named->every_ms)
        profile->every_us = named->every_ms * MS;
    profile->strike_permille = world_permille(world, 500) ? (uint32_t)world_chance(world, 5, 200) : 0;
    profile->early_us =
        world_permille(world, 150) ? world_chance(world, MS, world_permille(world, 500) ? SEC : 4 * SEC) : 0;
    profile->snapshot_every = (uint64_t)world_chance(world, 12, 150);
    profile->fast_link_us = world_permille(world, 200) ? (uint32_t)world_chance(world, 1000, 15000) : 0;
    profile->speaks = profile_has(world, FAMILY_OVERRIDES, world_permille(world, 300));
    profile->pauses = profile_has(world, FAMILY_PAUSES, world_permille(world, 300));
    replication_draw(world);
    sites_draw(world);
}

/*
 * The founder has a running server that raftmgr does not manage yet. The others have clones of it, made before their
 * daemons start.
 */
static void prepare_servers(struct world *world)
{
    struct host *founder = &world->hosts[0];
    int32_t trunk = wal_branch(world, 1, -1, 0);

    world->check.timeline_used[1] = true;
    for (uint32_t i = 0; i < world->profile.data; i++) {
        struct server *server = &world->hosts[i].server;
        server->present = true;
        server->wal = (struct wal){ trunk, FIRST_WAL_END };
        server->checkpoint = server->replayed = server->wal.end;
        server->signal = i > 0 || world->source.founds;
        server->clean = i > 0;
        if (i > 0)
            (void)snprintf(founder->server.slots[founder->server.slot_count++], NAME_SIZE, "repmgr_slot_%u", i + 1);
    }
    world->check.lease_end_us[0] = world->source.founds ? 0 : UNMANAGED_US;
    server_start(founder, !world->source.founds);
}

/* `rmctl primary register` on a host whose server runs. */
static void operator_prepare_founder(struct world *world)
{
    struct host *founder = &world->hosts[0];

    if (founder->server.state != (world->source.founds ? SERVER_STANDBY : SERVER_PRIMARY))
        return;
    founder->directory.no = rand_next(&world->rand) | 1;
    check_directory(founder, founder->directory);
    founder->joined = true;
    group_bootstrap(founder, 1);
    host_daemon_start(founder);
}

bool operator_submit(struct host *through, struct command *command)
{
    struct world *world = through->world;
    struct err err = { 0 };

    through = untrusted_redirect(through, command);
    if (!through->daemon_up || host_frozen(through) || world->now_us < through->paused_until_us)
        return false;
    bool done = manager_submit(&through->manager, command, clock_of(through), &err) == 0;
    host_turn(through);
    return done;
}

static void operator_found_cluster(struct host *founder)
{
    const struct member *self = &founder->manager.config.self;
    struct command command = { .kind = COMMAND_FOUND,
                               .found = { .cluster_id = founder->world->seed + 1,
                                          .system_identifier = SYSTEM_OWN,
                                          .timeline = { 1 },
                                          .directory = self->directory,
                                          .policy = founder->world->profile.policy,
                                          .node_id = self->node_id } };

    if (!founder->manager.lead.raft.leader)
        return;
    (void)text_copy(command.found.name, sizeof command.found.name, self->name);
    member_profile(self, &command.found.profile);
    if (founder->world->source.founds)
        command.found.link = SOURCE_LINK;
    (void)operator_submit(founder, &command);
}

/* A member whose daemon answers; requests for admission are the leader's. */
struct host *operator_through(struct world *world, bool leading)
{
    for (uint32_t i = 0; i < world->profile.hosts; i++) {
        struct host *host = &world->hosts[i];
        if (host->daemon_up && host->epoch == world->check.epoch && host->manager.cluster.cluster_id != 0 &&
            host->manager.lead.raft.leader_id != 0 && (!leading || host->manager.lead.raft.leader) &&
            !host_frozen(host) && world->now_us >= host->paused_until_us)
            return host;
    }
    return NULL;
}

static void operator_join_member(struct world *world, struct host *host)
{
    struct command command = { .kind = COMMAND_JOIN };
    struct command_join *wanted = &command.join;
    struct host *through = operator_through(world, true);

    if (!through || !host->up)
        return;
    const struct member *admitted = cluster_member(&through->manager.cluster, host->node_id);
    if (admitted && admitted->raft_id != host->wiped_raft_id) {
        changes_prepare_join(host);
        rejoin_prepare_join(host);
        group_join(host, admitted->raft_id);
        if (host->epoch != through->epoch)
            removal_leave_members(host, &host->logged);
        host->epoch = through->epoch;
        host->joined = true;
        host_daemon_start(host);
        return;
    }
    /* Asks again only after the last request has surely been answered. */
    if (through == host || (host->asked_us != 0 && world->now_us - host->asked_us < 2 * SEC))
        return;
    host->asked_us = world->now_us;
    *wanted =
        (struct command_join){ .node_id = host->node_id,
                               .kind = host->data ? NODE_DATA : NODE_WITNESS,
                               .profile = { .priority = host->data && !world->profile.barred[host->index] ? 100 : 0,
                                            .manual = world->profile.manual[host->index],
                                            .replication = world->profile.replication[host->index] },
                               .system_identifier = through->manager.cluster.system_identifier,
                               .force = host->wiped_raft_id != 0,
                               .untrusted = untrusted_host(host) && world->plant != PLANT_WITNESS_TRUSTED,
                               .config_version = through->manager.cluster.config_version };
    if (profile_has(world, FAMILY_UNTRUSTED, false))
        wanted->key.bytes[0] = (uint8_t)host->node_id;
    if (wanted->untrusted && !untrusted_invite(through, host, &wanted->permit))
        return;
    (void)text_copy(wanted->name, sizeof wanted->name, host->name);
    (void)text_copy(wanted->profile.conninfo, sizeof wanted->profile.conninfo, host->conninfo);
    (void)snprintf(wanted->profile.address, sizeof wanted->profile.address, "%s:7654", host->name);
    const struct admit_desk desk = { .cluster = &through->manager.cluster,
                                     .members = &through->manager.leader_plan.members };
    if (admit_join(&desk, wanted, (struct admit_asker){ host->life, FORMAT_NEWEST }, clock_of(through)).verdict ==
        JOINING_GRANTED)
        (void)operator_submit(through, &command);
}

static void operator_register_member(struct world *world, struct host *host)
{
    const struct member *member = cluster_member(&world->check.reference, host->node_id);
    struct command command = { .kind = COMMAND_REGISTER, .registration = { host->node_id } };

    if (left_find(&world->check.reference.left, host->node_id) && host->manager.node.rejoin != REJOIN_FOLLOW)
        return; /* it does that by itself, as soon as it streams */
    if (member && !member->registered && host->daemon_up && host->manager.node.hello)
        (void)operator_submit(host, &command);
}

static void operator_check_complete(struct world *world)
{
    char why[128];

    if (check_at_rest(world, why, sizeof why)) {
        world->complete = true;
        if (world->profile.every_us != 0 && world->faults_from_us == 0) {
            world->faults_from_us = world->now_us + consumers_lead_us(world) + world_chance(world, 0, 2 * SEC);
            agenda_put(&world->agenda, (struct moment){ .kind = AT_FAULT, .at_us = world->faults_from_us });
        }
    } else if (world->now_us > world->check.disturbed_us + COMPLETE_BY_US && world->faults_from_us == 0) {
        check_fail(world, "LIVE", "the cluster is not complete after %" PRId64 " s: %s", COMPLETE_BY_US / SEC, why);
    }
}

static void end_pause(struct world *world)
{
    struct command command = { .kind = COMMAND_PAUSE,
                               .pause = { PAUSE_ENDING, world->check.reference.pause_version, { 0 } } };
    struct host *through = operator_through(world, false);

    if (world->healed && world->check.reference.pause == PAUSE_ON && through)
        (void)operator_submit(through, &command);
}

/* Until the daemon is there, the server's owners start it again. */
static void repair_founder(struct host *founder)
{
    struct server *server = &founder->server;

    if (founder->up && !server_runs(server) && !server->conf_present) {
        server->orphans = false;
        server_start(founder, !founder->world->source.founds);
    }
}

/* raftmgrd restarts a server once if its sessions fail. If they fail again at once, status asks the operator. */
static void operator_restart_broken(struct host *host)
{
    const struct problems *problems = &host->manager.report.problems;
    struct node_view *node = &host->manager.node;

    if (!host->world->healed || !host->daemon_up || !node->service.restarted || node->restart != RESTART_NONE)
        return;
    if (host->server.memory_broken && problems_named(problems, PROBLEM_SESSIONS_FAIL))
        node_observe_restart(node, clock_of(host) + 60 * SEC);
}

void operator_moment(struct world *world)
{
    if (world->now_us == 0) {
        prepare_servers(world);
        if (world->profile.early_us != 0 && world->profile.every_us != 0) {
            world->faults_from_us = world->profile.early_us;
            agenda_put(&world->agenda, (struct moment){ .kind = AT_FAULT, .at_us = world->faults_from_us });
        }
    } else if (world->check.reference.cluster_id == 0 && !world->hosts[0].joined) {
        repair_founder(&world->hosts[0]);
        operator_prepare_founder(world);
    } else if (world->check.reference.cluster_id == 0) {
        operator_found_cluster(&world->hosts[0]);
    } else {
        for (uint32_t i = 0; i < world->profile.hosts; i++) {
            if (!world->hosts[i].joined)
                operator_join_member(world, &world->hosts[i]);
            else
                operator_register_member(world, &world->hosts[i]);
            operator_restart_broken(&world->hosts[i]);
        }
        end_pause(world);
        override_moment(world);
        removal_moment(world);
        reinit_moment(world);
        volumes_moment(world);
        rejoin_moment(world);
        replication_moment(world);
        sites_moment(world);
        anew_moment(world);
        takeover_moment(world);
        misuse_moment(world);
        twins_moment(world);
        torn_moment(world);
        damage_moment(world);
        last_copies_moment(world);
        tables_moment(world);
        unfit_moment(world);
        versions_moment(world);
        planned_moment(world);
        advice_moment(world);
        changes_moment(world);
        untrusted_moment(world);
    }
    if (!world->complete)
        operator_check_complete(world);
    int64_t next_us = world->complete && world->faults_from_us == 0 ? SEC : RESTART_US;
    agenda_put(&world->agenda, (struct moment){ .kind = AT_OPERATOR, .at_us = world->now_us + next_us });
}
