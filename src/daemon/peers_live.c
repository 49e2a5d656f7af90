/* peers_live.c - the callbacks of the network in the running daemon, and which connections it keeps. */
#include "daemon/daemon.h"

#include "base/clock.h"
#include "base/fixed_words.h"
#include "core/epoch.h"
#include "core/log/codec.h"
#include "daemon/common/event_log.h"
#include "daemon/disk_calls.h"

/* An address is new: live_keep_peers() calls it. */
static void live_call_peers(struct daemon *daemon)
{
    daemon->peers_version = 0;
    daemon_wake(daemon);
}

static struct admit_answer live_judge_peer(const struct daemon *daemon, const struct net_hello *hello)
{
    const struct identity *identity = &daemon->identity;
    const struct admit_call call = {
        .self = { daemon->consensus ? identity->cluster_id : 0, identity->epoch, identity->raft_id },
        .caller = { hello->cluster_id, hello->epoch, hello->raft_id },
        .stream = hello->kind == NET_RAFT,
    };

    return manager_admit(daemon->manager, &call, clock_boot_us());
}

static bool live_believes(void *ctx, const struct net_claim *claim, char *ret_reason, size_t size)
{
    const struct daemon *daemon = ctx;

    return keys_believe(&daemon->keys, claim, ret_reason, size);
}

static bool live_find_answer(void *ctx, const struct key *pass, struct key_seed *ret_answer)
{
    const struct daemon *daemon = ctx;

    return keys_find_answer(&daemon->keys, pass, ret_answer);
}

/* A witness that has joined again has a raft id that this node may not know yet, but shows no admission for it. */
static bool live_is_posing(const struct daemon *daemon, const struct net_hello *hello)
{
    return hello->epoch == daemon->identity.epoch &&
           (keyring_row(&daemon->keys.ring, hello->raft_id) || hello->proof->chain.count > 0);
}

static bool live_admit_peer(void *ctx, const struct net_hello *hello, char *ret_reason, size_t size)
{
    struct daemon *daemon = ctx;

    bool ours = daemon->consensus && hello->cluster_id == daemon->identity.cluster_id;
    if (hello->doubt && (hello->kind == NET_REQUEST || (ours && hello->epoch == daemon->identity.epoch)))
        refusals_note(&daemon->refusals, hello->raft_id, hello->doubt, clock_boot_us());
    if (hello->kind == NET_REQUEST)
        return true;
    if (hello->kind == NET_RELAY)
        keys_accuse(&daemon->keys, hello->proof, "a request for files");
    else if (ours && hello->doubt && live_is_posing(daemon, hello))
        keys_accuse(&daemon->keys, hello->proof, "a call as another member");
    if (ours && !hello->doubt && !older_peers_admit(daemon->net, hello, ret_reason, size))
        return false;
    struct admit_answer answer = live_judge_peer(daemon, hello);
    switch (answer.verdict) {
    case ADMIT_WELCOME:
        if (hello->kind == NET_RELAY)
            return hello->doubt || relays_admit(&daemon->relays, hello, ret_reason, size);
        if (!hello->doubt && !copies_admit(&daemon->copies, daemon->manager, hello, clock_boot_us(), ret_reason, size))
            return false;
        if (!hello->doubt && addresses_greeted(&daemon->addresses, hello))
            live_call_peers(daemon);
        return true;
    case ADMIT_NO_CLUSTER:
        (void)snprintf(ret_reason, size, "node %d is not a member of a cluster yet", daemon->settings.node_id);
        break;
    case ADMIT_EPOCH_BEHIND:
        (void)snprintf(ret_reason, size,
                       "the cluster has had a forced promotion without this member (epoch %" PRIu32 ")",
                       epoch_count(daemon->identity.epoch));
        if (answer.stays)
            (void)text_copy(ret_reason, size, STAYS_TEXT);
        break;
    case ADMIT_OTHER_CLUSTER:
    case ADMIT_EPOCH_AHEAD:
        (void)snprintf(ret_reason, size, "node %d belongs to another cluster or epoch", daemon->settings.node_id);
        break;
    case ADMIT_NOT_KNOWN_YET:
        (void)snprintf(ret_reason, size,
                       "raft id %" PRIu64 " is not known to node %d yet: the connection is tried again", hello->raft_id,
                       daemon->settings.node_id);
        break;
    case ADMIT_REMOVED:
        (void)snprintf(ret_reason, size,
                       "raft id %" PRIu64 " is not a member any more: to let its node join again, run \"rmctl "
                       "standby register --force\" on it",
                       hello->raft_id);
        break;
    }
    return false;
}

static bool live_expels_peer(void *ctx, const struct net_hello *hello)
{
    struct daemon *daemon = ctx;
    struct admit_answer answer = live_judge_peer(daemon, hello);

    if (hello->cluster_id != daemon->identity.cluster_id || !epoch_prevails(hello->epoch, daemon->identity.epoch) ||
        !keyring_knows(&daemon->keys.ring, hello->proof, &keys_checks))
        return answer.expelled;
    if (daemon->identity.removed)
        join_return(&daemon->join, hello->address);
    else if (answer.verdict == ADMIT_EPOCH_AHEAD && addresses_met(&daemon->addresses, hello))
        live_call_peers(daemon);
    return answer.expelled;
}

static void live_expelled(void *ctx, const char *reason)
{
    struct daemon *daemon = ctx;

    if (!daemon->consensus || daemon->closing)
        return;
    if (fixed_words_stays(reason))
        manager_left_behind(daemon->manager, true);
    manager_removed(daemon->manager);
    daemon_wake(daemon);
}

static void peer_message(void *ctx, const struct net_hello *from, const uint8_t *bytes, size_t length)
{
    struct daemon *daemon = ctx;
    struct message message;
    struct err err;

    if (daemon->closing || !daemon->consensus)
        return;
    if (message_is_outdated(bytes, length)) {
        manager_note_earlier(daemon->manager, from->raft_id, clock_boot_us());
        return;
    }
    if (message_decode(bytes, length, &message, &err) < 0) {
        (void)unreadable_note(&daemon->unreadable, from->raft_id, err.text, clock_boot_us());
        return;
    }
    /* libraft may be the one that waits. The proposer asks again, and so does a node that needs a tail. */
    if (disk_calls_are_waiting() && (message.kind == MESSAGE_FORWARD || message.kind == MESSAGE_TAIL))
        return;
    daemon->takes_message = true;
    manager_message(daemon->manager, from->raft_id, &message, clock_boot_us());
    daemon->takes_message = false;
    daemon_wake(daemon);
}

static void raft_stream(void *ctx, const struct net_hello *from, int fd)
{
    struct daemon *daemon = ctx;

    consensus_accept(daemon->consensus, from->raft_id, from->address, fd);
}

static void live_take_relay(void *ctx, const struct net_hello *from, int fd)
{
    struct daemon *daemon = ctx;

    (void)from;
    relays_serve(&daemon->relays, fd);
}

static void live_log_relay(void *ctx, uint64_t raft_id, uint64_t sent_bytes, uint64_t received_bytes)
{
    (void)ctx;
    event_log(EVENT_RELAY_ENDED, "raft_id=%" PRIu64 " sent=%" PRIu64 " received=%" PRIu64, raft_id, sent_bytes,
              received_bytes);
}

void live_open_relays(struct daemon *daemon)
{
    daemon->relays = (struct relays){ .settings = &daemon->settings,
                                      .config_path = daemon->config_path,
                                      .manager = daemon->manager,
                                      .addresses = &daemon->addresses,
                                      .net = daemon->net };
    relays_open(&daemon->relays, &daemon->loop);
}

static void live_take_request(void *ctx, struct net_reply *reply, const uint8_t *bytes, size_t length)
{
    struct daemon *daemon = ctx;
    const struct key_proof *proof = net_reply_proof(reply);

    if (password_keeper_answer(&daemon->password_keeper, reply, cursor_of(bytes, length)))
        keys_accuse(&daemon->keys, proof, "a request for the passwords");
    else
        admission_request(&daemon->admission, reply, bytes, length);
}

static void peer_reached(void *ctx, const char *address, const char *number)
{
    struct daemon *daemon = ctx;

    addresses_reached(&daemon->addresses, address, number);
}

/* Tries the addresses of the setting `join`, and then asks the members that are connected. */
static bool live_guess_address(void *ctx, uint64_t raft_id, unsigned index, char ret_address[NET_ADDRESS_MAX])
{
    const struct daemon *daemon = ctx;
    const struct cluster *cluster = manager_known_cluster(daemon->manager);

    if (!cluster_member_by_raft(cluster, raft_id))
        return false;
    for (const char *at = daemon->settings.join; settings_next_address(&at, ret_address, NET_ADDRESS_MAX);)
        if (strcmp(ret_address, daemon->settings.peer_advertise) != 0 && index-- == 0)
            return true;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct net_call call = net_peer_call(daemon->net, cluster->members[i].raft_id);
        if (call.up && index-- == 0)
            return text_copy(ret_address, NET_ADDRESS_MAX, call.address);
    }
    return false;
}

static void peer_state(void *ctx, uint64_t raft_id, bool up, const char *reason)
{
    struct daemon *daemon = ctx;
    const struct member *member = cluster_member_by_raft(manager_snapshot(daemon->manager).cluster, raft_id);

    event_log(up ? EVENT_PEER_UP : EVENT_PEER_DOWN, "node=%d raft_id=%" PRIu32 " reason=%s",
              member ? member->node_id : 0, (uint32_t)raft_id, log_quoted(reason).text);
    if (up)
        manager_peer_up(daemon->manager);
    daemon_wake(daemon);
}

struct net_callbacks live_net_callbacks(struct daemon *daemon)
{
    return (struct net_callbacks){
        .ctx = daemon,
        .believes = live_believes,
        .find_answer = live_find_answer,
        .admit = live_admit_peer,
        .expels = live_expels_peer,
        .expelled = live_expelled,
        .peer_message = peer_message,
        .raft_stream = raft_stream,
        .relay = live_take_relay,
        .relay_ended = live_log_relay,
        .request = live_take_request,
        .peer_state = peer_state,
        .peer_reached = peer_reached,
        .guess_address = live_guess_address,
    };
}

/* Keeps a connection to this node, and notes that in `peers`. */
static void live_keep_peer(struct daemon *daemon, uint64_t peers[ADDRESSES_MAX], uint64_t raft_id, const char *address)
{
    uint32_t free = 0;

    if (raft_id == daemon->identity.raft_id)
        return;
    while (free < ADDRESSES_MAX && peers[free] != 0 && peers[free] != raft_id)
        free++;
    if (free == ADDRESSES_MAX || peers[free] == raft_id)
        return;
    peers[free] = raft_id;
    net_peer_set(daemon->net, raft_id, address);
}

/* Two epochs give out the same raft ids. So the number of this connection also has the epoch, and no member has it. */
static uint64_t live_number_stranger(const struct known_address *known)
{
    return ((uint64_t)known->epoch + 1) << 32 | known->raft_id;
}

void live_keep_peers(struct daemon *daemon)
{
    const struct cluster *cluster = manager_known_cluster(daemon->manager);
    const struct addresses *addresses = &daemon->addresses;
    uint64_t peers[ADDRESSES_MAX] = { 0 };

    copies_turn(&daemon->copies, daemon->manager, clock_boot_us());
    older_peers_note_state(daemon->net, manager_snapshot(daemon->manager).cluster);
    if (daemon->peers_version == cluster->version || cluster->cluster_id == 0)
        return;
    daemon->peers_version = cluster->version;
    /* A restarted daemon applies its log again, and older epochs had other members. */
    if (cluster == manager_snapshot(daemon->manager).cluster && cluster->epoch == daemon->identity.epoch)
        addresses_agreed(&daemon->addresses, cluster);
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        live_keep_peer(daemon, peers, member->raft_id,
                       addresses_find(addresses, cluster->epoch, member->raft_id, member->address));
    }
    for (uint32_t i = 0; i < addresses->count; i++)
        if (addresses->known[i].epoch != cluster->epoch && addresses->known[i].epoch != daemon->identity.epoch)
            live_keep_peer(daemon, peers, live_number_stranger(&addresses->known[i]), addresses->known[i].address);
    for (uint32_t i = 0; i < ADDRESSES_MAX; i++) {
        bool kept = false;
        for (uint32_t j = 0; j < ADDRESSES_MAX; j++)
            kept = kept || peers[j] == daemon->peers[i];
        if (!kept)
            net_peer_drop(daemon->net, daemon->peers[i]);
    }
    memcpy(daemon->peers, peers, sizeof daemon->peers);
}
