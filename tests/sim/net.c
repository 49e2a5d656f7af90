/*
 * net.c - the network: three kinds of traffic between any two hosts. Each kind can be cut in one direction or both.
 * Messages can be slow, lost, repeated, or overtake each other.
 */
#include "world.h"

#define RETRANSMIT_US (200 * MS)
#define RETRANSMIT_MAX_US (3 * SEC)

bool net_open(const struct world *world, uint32_t from, uint32_t to, enum traffic traffic)
{
    return world->now_us >= world->cut_until_us[from][to][traffic];
}

/* TCP sends a lost packet again, and waits twice as long each time. Returns the delay that this causes. */
static int64_t net_retransmit(struct world *world, uint32_t from, uint32_t to)
{
    const uint32_t permille = world->hosts[from].lasting.lost_permille[to];
    int64_t delay_us = 0;

    while (permille != 0 && delay_us < RETRANSMIT_MAX_US && world_permille(world, permille))
        delay_us += delay_us + RETRANSMIT_US;
    return delay_us;
}

/* Counts a message as its sender's kernel does. A lost acknowledgment causes a retransmission too. */
static void net_count(struct host *from, const struct host *to)
{
    struct world *world = from->world;
    struct link_counts *counts = &from->lasting.counts[to->index];
    const bool answered = to->up && net_open(world, from->index, to->index, TRAFFIC_PEER) &&
                          net_open(world, to->index, from->index, TRAFFIC_PEER);

    counts->delivered += answered;
    counts->resent += !answered || net_retransmit(world, from->index, to->index) != 0 ||
                      net_retransmit(world, to->index, from->index) != 0;
}

int64_t net_delay(struct world *world, uint32_t from, uint32_t to)
{
    int64_t delay_us = world_chance(world, 50, 400) + (int64_t)world->profile.fast_link_us;

    if (world->now_us < world->bad_net_until_us)
        delay_us += world_chance(world, 0, world->delay_us);
    return delay_us + sites_delay(world, from, to) +
           (from < HOSTS_MAX && to < HOSTS_MAX ? net_retransmit(world, from, to) : 0);
}

static struct slot *slot_take(struct world *world, uint16_t *ret_number)
{
    if (world->free_count == 0)
        return NULL;
    *ret_number = world->free_slots[--world->free_count];
    world->slots[*ret_number].refs = 1;
    return &world->slots[*ret_number];
}

static void slot_release(struct world *world, uint16_t number)
{
    assert(world->slots[number].refs > 0);
    if (--world->slots[number].refs == 0)
        world->free_slots[world->free_count++] = number;
}

static size_t net_message_size(const struct message *message)
{
    switch (message->kind) {
    case MESSAGE_REPORT:
        return offsetof(struct message, report); /* net_copy_message() adds the parts that are in use */
    case MESSAGE_LEASE_ASK:
        return offsetof(struct message, ask) + sizeof message->ask;
    case MESSAGE_LEASE_REPLY:
        return offsetof(struct message, reply) + sizeof message->reply;
    case MESSAGE_FORWARD:
        return offsetof(struct message, forward) + sizeof message->forward;
    case MESSAGE_TAIL:
        break;
    }
    return sizeof *message;
}

void net_copy_message(struct message *to, const struct message *from)
{
    size_t size = net_message_size(from);

    memcpy(to, from, size);
    if (from->kind == MESSAGE_REPORT)
        report_copy(&to->report, &from->report);
    if (from->kind != MESSAGE_FORWARD || from->forward.length == 0)
        return;
    assert(size + from->forward.length <= sizeof *to);
    to->forward.bytes = memcpy((char *)to + size, from->forward.bytes, from->forward.length);
}

/* Decides what happens to one message: it is lost, arrives once, or arrives twice. extra_us: the receiver's disk. */
static void send_slot(struct host *from, struct host *to, uint16_t number, enum traffic traffic, int64_t extra_us)
{
    struct world *world = from->world;
    enum moment_kind kind = traffic == TRAFFIC_PEER ? AT_MESSAGE : AT_RAFT;
    bool bad = world->now_us < world->bad_net_until_us;

    if (!net_open(world, from->index, to->index, traffic) || (bad && world_permille(world, world->loss_permille))) {
        slot_release(world, number);
        return;
    }
    world_put(to, kind, net_delay(world, from->index, to->index) + extra_us, number, from->index);
    if (bad && world_permille(world, world->twice_permille)) {
        world->slots[number].refs++;
        world_put(to, kind,
                  net_delay(world, from->index, to->index) + world_chance(world, 0, 2 * world->delay_us) + extra_us,
                  number, from->index);
    }
}

void net_send(struct host *host, uint64_t raft_id, const struct message *message)
{
    struct host *to = world_host_by_raft(host, raft_id);
    uint16_t number = 0;
    struct slot *slot;

    assert(raft_id != host->raft.raft_id);
    if (!to || !(slot = slot_take(host->world, &number)))
        return;
    slot->from = host->raft.raft_id;
    net_copy_message(&slot->message, message);
    if (message->kind == MESSAGE_LEASE_ASK && message->ask.length_us != 0)
        check_asked(host, &message->ask);
    net_count(host, to);
    send_slot(host, to, number, TRAFFIC_PEER, 0);
    host->world->check.messages++;
}

static int64_t disk_delay(struct host *host)
{
    struct world *world = host->world;
    bool slow = world->now_us < host->slow_disk_until_us;

    return slow ? world_chance(world, 20 * MS, 600 * MS) : world_chance(world, 200, 2500);
}

static bool net_needs_disk(const struct raft_message *message)
{
    return (message->kind == RAFT_APPEND && message->count > 0) || message->kind == RAFT_INSTALL ||
           (message->kind == RAFT_VOTE && !message->pre);
}

void net_send_raft(struct host *host, const struct raft_message *message)
{
    struct host *to = world_host_by_raft(host, message->to);
    uint16_t number = 0;
    struct slot *slot;

    if (!to || !(slot = slot_take(host->world, &number)))
        return;
    slot->from = host->raft.raft_id;
    slot->raft = *message;
    send_slot(host, to, number, TRAFFIC_RAFT, net_needs_disk(message) ? disk_delay(to) : 0);
}

/* A fault that lasts keeps the daemon from ever handling this message (lasting.h). */
static bool net_is_stuck(const struct host *host, const struct moment *moment, const struct slot *slot)
{
    if (host->paused_until_us == FOR_GOOD_US && !absence_handles(host, moment))
        return true;
    if (moment->kind != AT_RAFT || !net_needs_disk(&slot->raft))
        return false;
    return host->lasting.log_hangs || (slot->raft.kind != RAFT_VOTE && (host->lasting.small_only >> moment->b & 1));
}

/* Also called for messages to a daemon that is gone: then it only frees their slots. */
void net_arrived(struct host *host, const struct moment *moment)
{
    struct world *world = host->world;
    uint16_t number = (uint16_t)moment->a;
    struct slot *slot = &world->slots[number];
    enum traffic traffic = moment->kind == AT_MESSAGE ? TRAFFIC_PEER : TRAFFIC_RAFT;

    /* A real connection is admitted once, here each message is. So a member that is refused for ever is noticed. */
    if (host->up && host->daemon_up && !net_is_stuck(host, moment, slot) &&
        net_open(world, (uint32_t)moment->b, host->index, traffic) &&
        !untrusted_is_unknown(host, &world->hosts[moment->b]) &&
        host_admit(host, &world->hosts[moment->b], slot->from, traffic == TRAFFIC_RAFT).verdict == ADMIT_WELCOME) {
        if (moment->kind == AT_RAFT) {
            if (!host->removed)
                group_message(host, &slot->raft);
        } else if (versions_carry(host, &slot->message)) {
            plant_message(host, slot->from, &slot->message);
            manager_message(&host->manager, slot->from, &slot->message, clock_of(host));
            host_turn(host);
        }
    }
    slot_release(world, number);
}
