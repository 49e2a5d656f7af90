/* host.c - one host's daemon: the manager under test behind its ports, started, crashed and cranked; and host power. */
#include "core/node/memory.h"
#include "log.h"
#include "world.h"

#define LOOK_PERIOD_US SEC /* at most; see daemon_pace() */

void host_init(struct host *host, struct world *world, uint32_t index)
{
    *host = (struct host){ .world = world, .index = index, .node_id = (int32_t)index + 1, .up = true, .boot = 1 };
    host->member = index;
    host->data = index < world->profile.data;
    (void)snprintf(host->name, sizeof host->name, "n%u", index + 1);
    if (host->data)
        (void)snprintf(host->conninfo, sizeof host->conninfo, "host=n%u", index + 1);
    host->offset_us = world_chance(world, 10 * SEC, 100000 * SEC);
    host->rate_ppm = world_chance(world, -4500, 4500); /* two hosts differ by less than 1 part in LEASE_DRIFT */
    host->wall_offset_us = world_chance(world, -SEC, SEC);
    host->guard.deadline_us = INT64_MAX;
    host->server.wal.branch = -1;
    host->server.system = SYSTEM_OWN;
    host->server.major = consumers_first_major(world);
}

/* -- the manager's ports ------------------------------------------------------------------------------------------ */

static void port_send(void *ctx, uint64_t raft_id, const struct message *message)
{
    net_send(ctx, raft_id, message);
}

static void port_propose(void *ctx, const uint8_t *bytes, size_t length, uint64_t ticket)
{
    if (!plant_drops(ctx, bytes, length, ticket))
        group_propose(ctx, ENTRY_COMMAND, bytes, length, ticket);
}

static void port_flush(void *ctx)
{
    group_propose(ctx, ENTRY_EMPTY, NULL, 0, 0);
}

static void port_transfer(void *ctx, uint64_t raft_id)
{
    group_transfer(ctx, raft_id);
}

static void port_raft_change(void *ctx, uint64_t raft_id, const char *address, enum raft_role role)
{
    (void)address;
    group_change(ctx, raft_id, role);
    /* The manager learns the outcome soon, as from the library. */
    memset(&((struct host *)ctx)->raft.last_status, 0xff, sizeof((struct host *)ctx)->raft.last_status);
}

static void port_act(void *ctx, const struct pg_action *action)
{
    act_begin(ctx, action);
}

static void port_act_cancel(void *ctx)
{
    act_cancel(ctx);
}

static void port_query_status(void *ctx)
{
    host_look(ctx);
}

static void port_guard(void *ctx, enum guard_wish wish, int64_t kill_at_us, int64_t fast_us, int64_t grace_us,
                       struct token token)
{
    (void)token;
    module_order(ctx, wish, kill_at_us - fast_us, grace_us);
    guard_order(ctx, wish, kill_at_us, fast_us);
}

static bool port_note_pause(void *ctx, bool noted)
{
    struct host *host = ctx;

    host->pause_noted = noted;
    return true;
}

static int port_save_directory(void *ctx, struct directory_id directory)
{
    struct host *host = ctx;

    if (directory_is_unpermitted(directory) && host->world->plant == PLANT_FOREIGN_PASSES)
        return 0;
    if (directory.no != 0 && host->server.system == SYSTEM_OTHER)
        check_fail(host->world, "G7", "n%u gives an identity to another system's data", host->index + 1);
    host->directory = directory;
    host->volume.old_identity = false;
    host->seen.identity = directory; /* the daemon reads it at the moment at which it takes a status */
    check_directory(host, directory);
    return 0;
}

static uint64_t port_identity(void *ctx)
{
    struct host *host = ctx;
    uint64_t identity = rand_next(&host->world->rand);

    return identity ? identity : 1;
}

static int64_t port_wall_us(void *ctx)
{
    const struct host *host = ctx;

    return 1700000000 * SEC + host->world->now_us + host->wall_offset_us;
}

static void port_event(void *ctx, enum event event, const char *text)
{
    const struct host *host = ctx;

    untrusted_check_event(host, event);
    alarm_check_event(host, event);
    if (host->world->trace)
        world_trace(host, "%s %s", event_name(event), text);
}

static bool port_save_trail(void *ctx, const struct trail_mark *mark)
{
    ((struct host *)ctx)->trail = *mark;
    return true;
}

/* No simulated host runs PostgreSQL in single-user mode. */
static void port_explain_missing(void *ctx, int64_t server_us, bool with_slots, struct wal_lookup *found)
{
    (void)ctx;
    (void)server_us;
    (void)with_slots;
    found->has_marker = true;
}

static struct wal_lookup port_find_record(void *ctx, struct wal_point end)
{
    const struct host *host = ctx;

    return last_copies_overlay(host, wal_find_record(host->world, host->server.wal, end));
}

static void port_save_high_water(void *ctx, const struct high_water *mark)
{
    ((struct host *)ctx)->high_water = *mark;
}

static struct ports ports_of(struct host *host)
{
    return (struct ports){
        .ctx = host,
        .send = port_send,
        .propose = port_propose,
        .flush = port_flush,
        .transfer = port_transfer,
        .raft_change = port_raft_change,
        .act = port_act,
        .act_cancel = port_act_cancel,
        .work = worker_begin,
        .work_cancel = worker_cancel,
        .knock = absence_knock,
        .try_port = absence_try_port,
        .try_upstream = profile_has(host->world, FAMILY_LASTING, false) ? absence_try_upstream : NULL,
        .count_packets = profile_has(host->world, FAMILY_LASTING, false) ? lasting_count_packets : NULL,
        .find_stopped_process = lasting_find_stopped_process,
        .look_at_source = source_begin_look,
        .query_status = port_query_status,
        .guard = port_guard,
        .note_pause = port_note_pause,
        .save_directory = port_save_directory,
        .save_trail = port_save_trail,
        .save_high_water = port_save_high_water,
        .find_record = port_find_record,
        .explain_missing = port_explain_missing,
        .identity = port_identity,
        .wall_us = port_wall_us,
        .event = port_event,
    };
}

/* -- the daemon --------------------------------------------------------------------------------------------------- */

static void set_timer(struct host *host, int64_t wake_at_us)
{
    int64_t at_us = host->world->now_us + clock_until(host, wake_at_us);

    if (host->world->plant == PLANT_RESTLESS_TIMER)
        at_us = host->world->now_us;
    host->wake_at_us = wake_at_us;
    if (host->timer_at_us != 0 && host->timer_at_us <= at_us)
        return; /* the running timer fires earlier, and this function runs again */
    host->timer_at_us = at_us;
    world_put(host, AT_TIMER, at_us - host->world->now_us, (uint64_t)at_us, 0);
}

/*
 * What raftmgrd does before the primary stops (daemon/hooks/preparation.c). It takes up to a second, and refuses
 * some switchovers. In a story it takes no time. Returns true when the manager has something new to decide.
 */
static bool prepare_stop(struct host *host)
{
    struct node_view *node = &host->manager.node;
    const struct cluster *cluster = &host->manager.cluster;
    bool story = host->world->story != NULL;
    uint64_t at = cluster->operation.at;
    int64_t restart_us = node->restart_until_us - (story ? 60 : 59) * SEC;
    int64_t takes_us = story ? 0 : (int64_t)(at * 7919 % 11) * 100 * MS;
    bool refuses = story ? host->refuses_stop : at % 7 == 3;

    node->prepares_stop = true;
    if (node->restart == RESTART_PREPARE && clock_of(host) >= restart_us) {
        node_observe_prepared(node, cluster, NULL, clock_of(host));
        return true;
    }
    if (!host->manager.node_plan.prepare_stop || clock_of(host) - node->preparing_since_us < takes_us)
        return false;
    node_observe_prepared(node, cluster, refuses ? "the command pre_demote ended with status 1" : NULL, clock_of(host));
    return true;
}

void host_turn(struct host *host)
{
    if (!host->daemon_up || host->world->check.failed)
        return;
    if (absence_waits_for_disk(host)) {
        (void)manager_keep_up(&host->manager, clock_of(host));
        check_cranked(host);
        set_timer(host, clock_of(host) + 10 * MS);
        return;
    }
    unfit_before_turn(host);
    plant_before_crank(host);
    group_tell_progress(host);
    manager_has_address(&host->manager, host->manager.node.kind == NODE_DATA);
    manager_hindrance(&host->manager, HINDRANCE_ADDRESS, server_address_problem(host));
    int64_t wake_at_us = manager_turn(&host->manager, clock_of(host));
    host->world->check.cranks++;
    check_cranked(host);
    proxy_hear(host);
    set_timer(host, prepare_stop(host) ? clock_of(host) : wake_at_us);
}

static void on_timer(struct host *host, const struct moment *moment)
{
    if ((int64_t)moment->a != host->timer_at_us)
        return;
    host->timer_at_us = 0;
    if (absence_ends_daemon(host))
        return;
    if (clock_of(host) >= host->wake_at_us)
        host_turn(host);
    else
        set_timer(host, host->wake_at_us);
}

/* Only one status query runs at a time. */
void host_look(struct host *host)
{
    if (!host->data || host->worker.owns)
        return;
    if (host->looking) {
        host->look_again = true;
        return;
    }
    host->looking = true;
    world_put(host, AT_LOOK, world_chance(host->world, 100, 2 * MS), 0, 0);
}

static int64_t look_period(const struct host *host)
{
    int64_t half_us = (int64_t)host->manager.cluster.policy.failure_timeout_ms * MS / 2;

    return half_us > 0 && half_us < LOOK_PERIOD_US ? half_us : LOOK_PERIOD_US;
}

static void on_look(struct host *host, const struct moment *moment)
{
    bool hung = host->world->now_us < host->server.hung_until_us && server_runs(&host->server);

    if (moment->a == 1) { /* the periodic one */
        world_put(host, AT_LOOK, look_period(host), 1, 0);
        host_look(host);
        return;
    }
    if (host->worker.owns) {
        host->looking = host->look_again = false;
        return;
    }
    if (host->server.state == SERVER_PRIMARY && host->server.by_hand)
        server_restore_signal(host);
    server_look(host, &host->seen);
    volumes_look(host, &host->seen);
    module_look(host, &host->seen);
    disk_look(host, &host->seen);
    logical_look(host, &host->seen);
    last_copies_look(host, &host->seen);
    plant_look(host, &host->seen);
    world_put(host, AT_LOOKED, hung ? 300 * MS : world_chance(host->world, 300, 4 * MS), 0, 0);
}

static void on_looked(struct host *host)
{
    host->looking = false;
    if (host->seen.receiver_streaming)
        host->copied_under.no = 0;
    manager_pg_status(&host->manager, &host->seen, clock_of(host));
    if (host->look_again) {
        host->look_again = false;
        host_look(host);
    }
    host_turn(host);
}

struct admit_answer host_admit(const struct host *host, const struct host *caller, uint64_t raft_id, bool stream)
{
    const struct admit_call call = { .self = { 1, host->epoch, host->raft.raft_id },
                                     .caller = { 1, caller->epoch, raft_id },
                                     .stream = stream };

    return manager_admit(&host->manager, &call, clock_of(host));
}

static void host_describe_member(const struct host *host, struct member *ret_self)
{
    *ret_self = (struct member){
        .node_id = host->node_id,
        .raft_id = host->raft.raft_id,
        .kind = host->data ? NODE_DATA : NODE_WITNESS,
        .priority = host->data && !host->world->profile.barred[host->member] ? 100 : 0,
        .manual = host->world->profile.manual[host->member],
        .replication = host->world->profile.replication[host->member],
        .directory = host->directory,
        .start_no = host->start_no,
    };
    (void)text_copy(ret_self->name, sizeof ret_self->name, host->name);
    (void)text_copy(ret_self->conninfo, sizeof ret_self->conninfo, host->conninfo);
    (void)snprintf(ret_self->address, sizeof ret_self->address, "%s:7654", host->name);
    const char *location = host->world->profile.locations[host->member];
    (void)text_copy(ret_self->location, sizeof ret_self->location, location[0] ? location : "default");
}

void host_daemon_start(struct host *host)
{
    struct manager_config config = { .rejoin = rejoin_of(host),
                                     .disconnect_after_s = 2,
                                     .directory = host->directory,
                                     .epoch = host->epoch,
                                     .pause_noted = host->pause_noted,
                                     .logged = &host->logged };
    struct ports ports = ports_of(host);

    assert(host->up && !host->daemon_up && host->raft.exists);
    if (host->alone)
        group_make_alone(host);
    log_read(host, &host->logged);
    host->life++;
    host->daemon_up = true;
    host->start_no++;
    host->looking = host->look_again = false;
    memset(&host->seen, 0, sizeof host->seen);
    host->timer_at_us = 0;
    if (!host->guard.alive && host->data) {
        guard_die(host);
        host->guard.alive = true;
        module_order(host, WISH_STANDBY, 0, 0);
    }
    /* These must be in place, whatever happened while the daemon was down. */
    if (server_runs(&host->server))
        host->latched_boot = host->boot;
    server_restore_signal(host);
    stream_end_beside(host); /* the program of an earlier daemon */
    host_describe_member(host, &config.self);
    config.now_us = clock_of(host);
    ports.wal = disk_ports(host, &config.archive);
    last_copies_add_ports(host, &ports);
    config.removed = host->removed;
    config.stays = host->stays;
    config.trail = host->trail;
    config.high_water = host->high_water;
    config.release = versions_start(host);
    world_trace(host, "daemon starts, life %" PRIu64, host->start_no);
    manager_init(&host->manager, &config, &ports);
    if (host->removed && host->spared)
        manager_left_behind(&host->manager, true);
    host->guard.fast_us = 0; /* as guard_attach() does */
    if (host->data)
        manager_guard(&host->manager, true, host->guard.mode, host->guard.kill_at_us, clock_of(host));
    check_daemon_started(host);
    if (!host->removed)
        group_open(host);
    host_turn(host);
    if (host->data)
        world_put(host, AT_LOOK, world_chance(host->world, MS, 50 * MS), 1, 0);
    if (host->world->check.epoch != 0)
        world_put(host, AT_GREETED, world_chance(host->world, 2 * MS, 50 * MS), 0, 0);
}

void host_daemon_crash(struct host *host)
{
    if (!host->daemon_up)
        return;
    world_trace(host, "daemon is gone");
    if (host->data && !host->guard.alive)
        host->world->check.unguarded[host->index] = true;
    host->daemon_up = false;
    host->server.session = false;
    host->life++;
    host->paused_until_us = 0;
    host->absence = (struct absence){ 0 };
    group_close(host);
    act_abandon(host);
    worker_abandon(host);
}

void host_power_off(struct host *host)
{
    struct server *server = &host->server;

    if (!host->up)
        return;
    world_trace(host, "power is lost");
    host_daemon_crash(host);
    server_kill(host, false);
    worker_lose_power(host);
    server->hung_until_us = server->read_only_until_us = server->replay_stuck_until_us = 0;
    guard_die(host);
    host->world->check.unguarded[host->index] = false; /* no server is left */
    host->frozen_until_us = host->guard.late_us = 0;
    host->up = host->pause_noted = false;
    host->boot++;
    /* The clock of a new boot begins anew. */
    host->offset_us = world_chance(host->world, 2 * SEC, 20 * SEC) - host->world->now_us;
}

void host_freeze(struct host *host, int64_t until_us, int64_t late_us)
{
    host->frozen_until_us = until_us;
    host->paused_until_us = host->guard.late_us = until_us + late_us;
}

void host_lose_disks(struct host *host)
{
    assert(!host->up);
    worker_lose_data(host);
    disk_lose(host);
    host->start_no = 0;
    host->left_behind = 0;
    memset(&host->logged, 0, sizeof host->logged);
    host->trail = (struct trail_mark){ 0 };
    host->wiped_raft_id = host->raft.raft_id;
    host->raft.exists = host->joined = host->removed = false;
}

struct wal host_wal_on_disk(const struct host *host)
{
    return host->aside.present ? host->aside.wal : host->server.wal;
}

struct wal host_wal(const struct host *host)
{
    const struct member *member = cluster_member_by_raft(&host->world->check.reference, host->raft.raft_id);
    const struct worker *worker = &host->worker;
    uint64_t made = host->world->changes.made;

    /* A restore has put its data where the file system is missing. */
    if (host->aside.present && made != 0 && worker->made == made && host->server.system != SYSTEM_OTHER &&
        host->server.wal.branch >= 0 && !wal_holds(host->world, host->aside.wal, host->server.wal))
        return host->server.wal;
    if (!member || !part_is_behind(&member->part) || (worker->made == made && !worker->switching))
        return host_wal_on_disk(host);
    return worker->candidate.made == made && member->part.data == DATA_TO_SWITCH ? worker->candidate.content.wal
                                                                                 : (struct wal){ -1, 0 };
}

void host_other_system(struct host *host, bool comes_back)
{
    struct world *world = host->world;
    struct server *server = &host->server;
    uint32_t timeline = (uint32_t)world_chance(world, 1, 40);

    assert(!host->up);
    host->aside_directory = host->directory;
    if (comes_back)
        host->aside = *server;
    else
        check_forget_host(host);
    world_trace(host, "another system's data is there");
    *server = (struct server){ .system = SYSTEM_OTHER, .present = true, .was_primary = true, .run = server->run };
    server->major = FIRST_MAJOR;
    server->clean = world_permille(world, 500);
    server->wal = (struct wal){ wal_branch(world, timeline, -1, 0), (uint64_t)world_chance(world, 1, 0x4000000) };
    server->checkpoint = server->replayed = server->wal.end;
    histories_add(server, timeline);
}

static void on_mount(struct host *host)
{
    uint64_t run;

    host_power_off(host);
    run = host->server.run;
    if (host->server.present && host->server.system != SYSTEM_OTHER && host->server.wal.branch >= 0)
        host->volume.had = host->server.wal; /* a clone, whose last reply may still be on its way */
    host->server = host->aside;
    host->directory = host->aside_directory; /* it is a file among the data, which a switch has not seen */
    host->server.run = run + 1;
    host->aside.present = false;
    world_trace(host, "its own data is back");
    changes_note_mount(host->world);
    world_put(host, AT_POWER, world_chance(host->world, 5 * MS, 500 * MS), 0, 0);
}

static void on_power(struct host *host)
{
    if (host->up || host->held)
        return;
    world_trace(host, "power is back");
    host->up = true;
    if (host->joined)
        world_put(host, AT_DAEMON, world_chance(host->world, 5 * MS, 500 * MS), 0, 0);
}

/* The guard is dead, or replaced by a new one, which begins with the order that was in force. */
static void guard_told(struct host *host, bool replaced)
{
    const struct node_view *node = &host->manager.node;

    if (replaced && !host->guard.alive) {
        host->guard.alive = true;
        module_order(host, node->guard_mode, node->guard_kill_at_us, node->guard_grace_us);
        guard_order(host, node->guard_mode, node->guard_kill_at_us, 0);
    }
    manager_guard(&host->manager, host->guard.alive, node->guard_mode, node->guard_kill_at_us, clock_of(host));
    host_turn(host);
}

void host_moment(struct host *host, const struct moment *moment)
{
    switch (moment->kind) {
    case AT_TIMER:
        on_timer(host, moment);
        break;
    case AT_PROPOSED:
        manager_proposed(&host->manager, moment->a, moment->b != 0, clock_of(host));
        host_turn(host);
        break;
    case AT_LOOK:
        on_look(host, moment);
        break;
    case AT_LOOKED:
        on_looked(host);
        break;
    case AT_ACTED:
        manager_acted(&host->manager, &host->act.result, clock_of(host));
        host_turn(host);
        break;
    case AT_WORKED:
        host->worker.owns = false;
        manager_worked(&host->manager, &host->worker.result, clock_of(host));
        host_turn(host);
        break;
    case AT_TRIED_PORT:
        manager_tried_port(&host->manager, moment->a ? PORT_OPEN : PORT_BLOCKED, clock_of(host));
        break;
    case AT_TRIED_WAL:
        manager_tried_upstream(&host->manager, moment->a ? "" : "timeout expired", clock_of(host));
        break;
    case AT_KNOCKED:
        manager_knocked(&host->manager, moment->a != 0, clock_of(host));
        host_turn(host);
        break;
    case AT_GUARD_TOLD:
        guard_told(host, moment->a != 0);
        break;
    case AT_DAEMON:
        /* A host that was removed and is to join again has no log yet. */
        if (!host->daemon_up && host->raft.exists)
            host_daemon_start(host);
        break;
    case AT_POWER:
        on_power(host);
        break;
    case AT_GREETED:
        removal_visit_host(host);
        break;
    case AT_MOUNT:
        on_mount(host);
        break;
    default:
        assert(false);
    }
}
