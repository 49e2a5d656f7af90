/* lasting_faults.c - the faults that are never repaired. See lasting.h. */
#include "world.h"

#define ALL_TRAFFIC ((1U << TRAFFIC_COUNT) - 1)
#define RESTART_MS 10000
#define STOPPED_PID 4711

/* Faults of links come first, then those of any host, and from DISK_HANGS on those of a data node. */
#define LASTING_FAULTS(X)                                                                                              \
    X(PARTITION)                                                                                                       \
    X(CANNOT_SEND)                                                                                                     \
    X(CANNOT_RECEIVE)                                                                                                  \
    X(PEER_PORT_BLOCKED)                                                                                               \
    X(SERVER_PORT_BLOCKED)                                                                                             \
    X(LARGE_PACKETS_DROPPED)                                                                                           \
    X(HOST_LOST)                                                                                                       \
    X(HOST_FROZEN)                                                                                                     \
    X(DAEMON_DEAD)                                                                                                     \
    X(DAEMON_STOPPED)                                                                                                  \
    X(DAEMON_HANGS)                                                                                                    \
    X(DAEMON_WAITS_FOR_DISK)                                                                                           \
    X(LOG_HANGS)                                                                                                       \
    X(DISK_HANGS)                                                                                                      \
    X(DISK_HANGS_WITH_SENDERS)                                                                                         \
    X(DISK_HANGS_BESIDE_WRITES)                                                                                        \
    X(DISK_HANGS_NOW_AND_THEN)                                                                                         \
    X(DISK_READ_ONLY)                                                                                                  \
    X(SENDERS_HANG)                                                                                                    \
    X(SERVER_HANGS)                                                                                                    \
    X(SERVER_CANNOT_START)                                                                                             \
    X(SESSIONS_FAIL)                                                                                                   \
    X(ADDRESS_LOST)                                                                                                    \
    X(REPLAY_PAUSED)

#define AS_VALUE(name) LASTING_##name,
#define AS_TEXT(name) #name,
enum lasting_fault { LASTING_FAULTS(AS_VALUE) LASTING_COUNT };

static void lasting_cut(const struct host *from, const struct host *to, uint32_t traffic)
{
    for (uint32_t i = 0; i < TRAFFIC_COUNT; i++)
        if (traffic >> i & 1)
            from->world->cut_until_us[from->index][to->index][i] = FOR_GOOD_US;
}

static void lasting_strike_link(struct host *victim, struct host *peer, enum lasting_fault fault)
{
    uint32_t traffic = ALL_TRAFFIC;

    world_trace(victim, "its link to %s is faulty", peer->name);
    if (fault == LASTING_LARGE_PACKETS_DROPPED) {
        victim->lasting.small_only |= 1U << peer->index;
        peer->lasting.small_only |= 1U << victim->index;
        return;
    }
    if (fault == LASTING_PEER_PORT_BLOCKED)
        traffic &= ~(1U << TRAFFIC_WAL);
    if (fault == LASTING_SERVER_PORT_BLOCKED)
        traffic = 1U << TRAFFIC_WAL;
    if (fault != LASTING_CANNOT_RECEIVE)
        lasting_cut(victim, peer, traffic);
    if (fault != LASTING_CANNOT_SEND)
        lasting_cut(peer, victim, traffic);
}

/* The fault affects the links to all other members, or to one. Large packets vanish on all of them: on a single idle
 * link, only the fallback of src/net to small packets helps, and the model lacks that. */
static void lasting_strike_links(struct host *victim, enum lasting_fault fault)
{
    struct world *world = victim->world;
    int64_t only = world_permille(world, 500) ? world_chance(world, 1, world->profile.hosts - 1) : 0;

    for (uint32_t i = 1; i < world->profile.hosts; i++)
        if (only == 0 || only == i || fault == LASTING_LARGE_PACKETS_DROPPED)
            lasting_strike_link(victim, &world->hosts[(victim->index + i) % world->profile.hosts], fault);
}

static void lasting_strike_host(struct host *victim, enum lasting_fault fault)
{
    switch (fault) {
    case LASTING_HOST_LOST:
        host_power_off(victim);
        break;
    case LASTING_HOST_FROZEN:
        host_freeze(victim, FOR_GOOD_US, 0);
        break;
    case LASTING_DAEMON_DEAD:
        host_daemon_crash(victim);
        break;
    case LASTING_DAEMON_STOPPED:
        absence_stop_daemon(victim, RESTART_MS, 0);
        break;
    case LASTING_DAEMON_HANGS:
        victim->paused_until_us = FOR_GOOD_US;
        break;
    case LASTING_DAEMON_WAITS_FOR_DISK:
        victim->paused_until_us = victim->absence.disk_until_us = FOR_GOOD_US;
        break;
    default:
        victim->lasting.log_hangs = true;
        break;
    }
}

static void lasting_strike_server(struct host *victim, enum lasting_fault fault)
{
    struct server *server = &victim->server;

    switch (fault) {
    case LASTING_DISK_READ_ONLY:
        server->read_only_until_us = FOR_GOOD_US;
        victim->lasting.start_fails = true;
        break;
    case LASTING_SENDERS_HANG:
        victim->lasting.senders_hang = true;
        break;
    case LASTING_SERVER_CANNOT_START:
        victim->lasting.start_fails = true;
        server_kill(victim, false);
        break;
    case LASTING_SESSIONS_FAIL:
        server->no_library_until_us = FOR_GOOD_US;
        break;
    case LASTING_ADDRESS_LOST:
        server->no_address_until_us = FOR_GOOD_US;
        for (uint32_t i = 0; i < victim->world->profile.hosts; i++)
            if (i != victim->index)
                lasting_strike_link(victim, &victim->world->hosts[i], LASTING_SERVER_PORT_BLOCKED);
        break;
    case LASTING_REPLAY_PAUSED:
        server->replay_stuck_until_us = FOR_GOOD_US;
        break;
    default:
        server->hung_until_us = FOR_GOOD_US;
        server->hang = fault == LASTING_SERVER_HANGS ? HANG_WHOLLY : HANG_DISK;
        server->disk_works = fault == LASTING_DISK_HANGS_BESIDE_WRITES;
        victim->lasting.start_fails = true;
        victim->lasting.hangs_again = fault == LASTING_DISK_HANGS_NOW_AND_THEN;
        victim->lasting.senders_hang = fault == LASTING_DISK_HANGS_WITH_SENDERS || fault == LASTING_SERVER_HANGS;
        break;
    }
}

/* In the model, a standby's disk and WAL senders have no effect on the WAL that it receives. */
static bool lasting_can_strike(const struct host *victim, enum lasting_fault fault)
{
    if (fault >= LASTING_DISK_HANGS && fault <= LASTING_SENDERS_HANG)
        return victim->server.state == SERVER_PRIMARY;
    if (fault == LASTING_REPLAY_PAUSED)
        return victim->server.state == SERVER_STANDBY;
    return victim->data || fault < LASTING_DISK_HANGS;
}

bool lasting_strike(struct host *victim)
{
    static const char *const names[] = { LASTING_FAULTS(AS_TEXT) };
    enum lasting_fault fault;

    do
        fault = (enum lasting_fault)rand_below(&victim->world->rand, LASTING_COUNT);
    while (!lasting_can_strike(victim, fault));
    world_trace(victim, "fault for good: %s", names[fault]);
    check_disturbed(victim->world);
    if (fault < LASTING_HOST_LOST)
        lasting_strike_links(victim, fault);
    else if (fault < LASTING_DISK_HANGS)
        lasting_strike_host(victim, fault);
    else
        lasting_strike_server(victim, fault);
    return fault < LASTING_HOST_LOST;
}

bool lasting_receiver_is_stopped(const struct host *host)
{
    return host->lasting.stopped_run != 0 && host->lasting.stopped_run == host->server.run;
}

struct link_counts lasting_count_packets(void *ctx, uint64_t raft_id)
{
    const struct host *host = ctx;
    const struct host *to = world_host_by_raft(host, raft_id);

    return to ? host->lasting.counts[to->index] : (struct link_counts){ 0 };
}

int32_t lasting_find_stopped_process(void *ctx)
{
    const struct host *host = ctx;

    return lasting_receiver_is_stopped(host) || host->world->plant == PLANT_SYMPTOM_RESTARTS ? STOPPED_PID : 0;
}
