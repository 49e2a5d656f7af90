/*
 * ports_live.c - the manager's ports in the running daemon: messages by net, proposals by consensus, actions by pg, and
 * orders to the guard.
 *
 * Callbacks record an event and wake the crank. The manager alone decides.
 */
#include "daemon/daemon.h"

#include "base/clock.h"
#include "base/rand.h"
#include "core/epoch.h"
#include "core/log/apply.h"
#include "core/log/codec.h"
#include "daemon/common/event_log.h"
#include "daemon/disk_calls.h"

#include <stdlib.h>

_Static_assert(COMMAND_BYTES_MAX <= CONSENSUS_PROPOSAL_BYTES_MAX && SNAPSHOT_BYTES_MAX <= CONSENSUS_STATE_BYTES_MAX,
               "consensus must take every command and every state");
_Static_assert(MESSAGE_BYTES_MAX <= NET_MESSAGE_BYTES_MAX, "the network must take every message");
_Static_assert(MEMBERS_MAX <= CONSENSUS_MEMBERS_MAX, "the Raft group must have room for every member");
_Static_assert(ADDRESS_SIZE <= NET_ADDRESS_MAX && ADDRESS_SIZE <= CONSENSUS_ADDRESS_MAX, "addresses must not be cut");

/* -- ports -------------------------------------------------------------------------------------------------------- */

static void port_send(void *ctx, uint64_t raft_id, const struct message *message)
{
    struct daemon *daemon = ctx;
    AUTO(buf) bytes;

    buf_init(&bytes, MESSAGE_BYTES_MAX);
    message_encode(message, &bytes);
    if (!bytes.failed && daemon->net)
        net_send(daemon->net, raft_id, bytes.bytes, bytes.length);
}

struct proposal {
    struct daemon *daemon;
    uint64_t ticket;
};

static void proposal_done(void *ctx, enum consensus_outcome outcome)
{
    struct proposal *proposal = ctx;

    if (!proposal->daemon->closing) {
        manager_proposed(proposal->daemon->manager, proposal->ticket, outcome == CONSENSUS_COMMITTED, clock_boot_us());
        daemon_wake(proposal->daemon);
    }
    free(proposal);
}

static void port_propose(void *ctx, const uint8_t *bytes, size_t length, uint64_t ticket)
{
    struct daemon *daemon = ctx;
    struct proposal *proposal = calloc(1, sizeof *proposal);

    if (!proposal || !daemon->consensus) {
        free(proposal);
        return;
    }
    *proposal = (struct proposal){ .daemon = daemon, .ticket = ticket };
    consensus_propose(daemon->consensus, bytes, length, proposal_done, proposal);
}

static void port_flush(void *ctx)
{
    struct daemon *daemon = ctx;

    daemon->flush_wanted = true;
}

static void port_transfer(void *ctx, uint64_t raft_id)
{
    struct daemon *daemon = ctx;

    (void)consensus_transfer(daemon->consensus, raft_id, NULL);
}

static void raft_changed(void *ctx, int status, const struct err *err)
{
    struct daemon *daemon = ctx;

    if (status != 0)
        event_log(EVENT_RAFT_MEMBER, "error=\"%s\"", err ? err->text : err_text((enum err_code) - status));
    daemon_wake(daemon);
}

static void port_raft_change(void *ctx, uint64_t raft_id, const char *address, enum raft_role role)
{
    struct daemon *daemon = ctx;
    struct err err = { 0 };
    int failed;

    if (role == RAFT_ROLE_NONE)
        failed = consensus_remove(daemon->consensus, raft_id, raft_changed, daemon, &err);
    else
        failed = consensus_member(daemon->consensus, raft_id, address,
                                  role == RAFT_ROLE_VOTER     ? CONSENSUS_VOTER
                                  : role == RAFT_ROLE_LEARNER ? CONSENSUS_LEARNER
                                                              : CONSENSUS_SPARE,
                                  raft_changed, daemon, &err);
    if (failed)
        event_log(EVENT_RAFT_MEMBER, "error=\"%s\"", err.text);
}

static void port_act(void *ctx, const struct pg_action *action)
{
    struct daemon *daemon = ctx;

    pg_act(daemon->pg, action);
}

static void port_act_cancel(void *ctx)
{
    struct daemon *daemon = ctx;

    pg_act_cancel(daemon->pg);
}

static void port_try_upstream(void *ctx, const char *conninfo)
{
    struct daemon *daemon = ctx;

    pg_try_upstream(daemon->pg, conninfo);
}

static void port_query_status(void *ctx)
{
    struct daemon *daemon = ctx;

    if (daemon->pg)
        pg_refresh(daemon->pg);
}

static void port_guard(void *ctx, enum guard_wish wish, int64_t kill_at_us, int64_t fast_us, int64_t grace_us,
                       struct token token)
{
    struct daemon *daemon = ctx;

    guard_keeper_order(&daemon->guard_keeper, wish, kill_at_us, fast_us, grace_us, token);
    address_keeper_order(&daemon->address_keeper, clock_boot_us()); /* also while no turn ends: manager_keep_up() */
}

static int port_save_directory(void *ctx, struct directory_id directory)
{
    struct daemon *daemon = ctx;
    struct err err = { 0 };
    char quoted[ERR_TEXT_MAX * 2];
    int failed = identity_save_directory(&daemon->identity, directory, &err);

    if (failed)
        event_log(EVENT_PG_FAILED, "node=%d action=\"identity\" ms=0 error=%s", daemon->settings.node_id,
                  log_quoted(quoted, sizeof quoted, err.text));
    return failed;
}

static uint64_t port_identity(void *ctx)
{
    (void)ctx;
    return rand_identity();
}

static int64_t port_wall(void *ctx)
{
    (void)ctx;
    return clock_wall_us();
}

static void port_event(void *ctx, enum event event, const char *text)
{
    (void)ctx;
    event_log(event, "%s", text);
}

struct ports live_ports(struct daemon *daemon)
{
    return (struct ports){
        .ctx = daemon,
        .send = port_send,
        .propose = port_propose,
        .flush = port_flush,
        .transfer = port_transfer,
        .raft_change = port_raft_change,
        .act = port_act,
        .act_cancel = port_act_cancel,
        .try_upstream = port_try_upstream,
        .query_status = port_query_status,
        .guard = port_guard,
        .save_directory = port_save_directory,
        .identity = port_identity,
        .wall_us = port_wall,
        .event = port_event,
    };
}

/* -- net ---------------------------------------------------------------------------------------------------------- */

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

static bool live_admit_peer(void *ctx, const struct net_hello *hello, char *ret_reason, size_t size)
{
    struct daemon *daemon = ctx;

    if (hello->kind == NET_REQUEST)
        return true;
    if (daemon->consensus && hello->cluster_id == daemon->identity.cluster_id &&
        !older_peers_admit(&daemon->older_peers, daemon->net, hello, clock_boot_us(), ret_reason, size))
        return false;
    switch (live_judge_peer(daemon, hello).verdict) {
    case ADMIT_WELCOME:
        if (addresses_greeted(&daemon->addresses, hello))
            live_call_peers(daemon);
        return true;
    case ADMIT_NO_CLUSTER:
        (void)snprintf(ret_reason, size, "node %d is not a member of a cluster yet", daemon->settings.node_id);
        break;
    case ADMIT_EPOCH_BEHIND:
        (void)snprintf(ret_reason, size, "the cluster has begun anew without this member (epoch %" PRIu32 ")",
                       epoch_count(daemon->identity.epoch));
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
                       "raft id %" PRIu64 " is not a member any more: to let its node join again, run 'rmctl "
                       "standby register --force' on it",
                       hello->raft_id);
        break;
    }
    return false;
}

static bool live_expels_peer(void *ctx, const struct net_hello *hello)
{
    struct daemon *daemon = ctx;
    struct admit_answer answer = live_judge_peer(daemon, hello);

    if (answer.verdict == ADMIT_EPOCH_AHEAD && addresses_met(&daemon->addresses, hello))
        live_call_peers(daemon);
    return answer.expelled;
}

static void live_expelled(void *ctx)
{
    struct daemon *daemon = ctx;

    if (!daemon->consensus || daemon->closing)
        return;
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
    if (message_decode(bytes, length, &message, &err) < 0) {
        (void)unreadable_note(&daemon->unreadable, from->raft_id, err.text, clock_boot_us());
        return;
    }
    /* libraft may be the one that waits. The proposer asks again. */
    if (disk_calls_are_waiting() && message.kind == MESSAGE_FORWARD)
        return;
    manager_message(daemon->manager, from->raft_id, &message, clock_boot_us());
    daemon_wake(daemon);
}

static void raft_stream(void *ctx, const struct net_hello *from, int fd)
{
    struct daemon *daemon = ctx;

    consensus_accept(daemon->consensus, from->raft_id, from->address, fd);
}

static void live_take_request(void *ctx, struct net_reply *reply, const uint8_t *bytes, size_t length)
{
    struct daemon *daemon = ctx;

    admission_request(&daemon->admission, reply, bytes, length);
}

static void peer_reached(void *ctx, const char *address, const char *number)
{
    struct daemon *daemon = ctx;

    addresses_reached(&daemon->addresses, address, number);
}

static void peer_state(void *ctx, uint64_t raft_id, bool up, const char *reason)
{
    struct daemon *daemon = ctx;
    const struct member *member = cluster_member_by_raft(manager_snapshot(daemon->manager).cluster, raft_id);
    char text[TEXT_SIZE * 2];

    event_log(up ? EVENT_PEER_UP : EVENT_PEER_DOWN, "node=%d raft_id=%" PRIu32 " reason=%s",
              member ? member->node_id : 0, (uint32_t)raft_id, log_quoted(text, sizeof text, reason));
    if (up)
        manager_peer_up(daemon->manager);
    daemon_wake(daemon);
}

struct net_callbacks live_net_callbacks(struct daemon *daemon)
{
    return (struct net_callbacks){
        .ctx = daemon,
        .admit = live_admit_peer,
        .expels = live_expels_peer,
        .expelled = live_expelled,
        .peer_message = peer_message,
        .raft_stream = raft_stream,
        .request = live_take_request,
        .peer_state = peer_state,
        .peer_reached = peer_reached,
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

    older_peers_turn(&daemon->older_peers, daemon->net, daemon->manager, clock_boot_us());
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

/* -- consensus ---------------------------------------------------------------------------------------------------- */

static int live_apply_command(void *ctx, const uint8_t *bytes, size_t length, struct err *err)
{
    struct daemon *daemon = ctx;
    uint64_t raft_id_last = manager_snapshot(daemon->manager).cluster->raft_id_last;

    int failed = manager_apply(daemon->manager, bytes, length, clock_boot_us(), err);
    if (!failed)
        admission_applied(&daemon->admission, bytes, length,
                          manager_snapshot(daemon->manager).cluster->raft_id_last != raft_id_last);
    daemon_wake(daemon);
    return failed;
}

static int live_write_snapshot(void *ctx, struct buf *ret_state)
{
    struct daemon *daemon = ctx;

    cluster_encode(manager_snapshot(daemon->manager).cluster, ret_state);
    return ret_state->failed ? -ERR_TOO_BIG : 0;
}

static int live_restore_snapshot(void *ctx, const uint8_t *bytes, size_t length, struct err *err)
{
    struct daemon *daemon = ctx;

    daemon_wake(daemon);
    return manager_restore(daemon->manager, bytes, length, clock_boot_us(), err);
}

static enum raft_role role_of(enum consensus_member_role role)
{
    switch (role) {
    case CONSENSUS_VOTER:
        return RAFT_ROLE_VOTER;
    case CONSENSUS_LEARNER:
        return RAFT_ROLE_LEARNER;
    case CONSENSUS_SPARE:
        break;
    }
    return RAFT_ROLE_SPARE;
}

void live_note_raft(struct daemon *daemon)
{
    struct consensus_status status;
    struct raft_status seen = { 0 };

    if (!daemon->consensus)
        return;
    consensus_status(daemon->consensus, &status);
    seen.leader = status.role == CONSENSUS_LEADER;
    seen.leader_id = status.leader_id;
    seen.term = status.term;
    seen.changing = status.changing;
    for (unsigned i = 0; i < status.member_count && i < MEMBERS_MAX; i++) {
        seen.servers[i].raft_id = status.members[i].id;
        seen.servers[i].role = role_of(status.members[i].role);
        seen.server_count++;
    }
    manager_raft(daemon->manager, &seen, clock_boot_us());
}

/* Commands that were refused when they were applied are refused here too. */
static void live_note_logged(void *ctx, const uint8_t *bytes, size_t length, bool state)
{
    struct daemon *daemon = ctx;
    struct applied_entry applied;

    if (state)
        (void)cluster_decode(bytes, length, &daemon->logged, NULL);
    else if (cluster_apply_entry(&daemon->logged, bytes, length, &applied, NULL) < 0)
        return;
    older_peers_note_state(daemon->net, &daemon->logged);
}

static void raft_moved(void *ctx)
{
    struct daemon *daemon = ctx;

    live_note_raft(daemon);
    daemon_wake(daemon);
}

static void live_note_forged_vote(void *ctx, uint64_t raft_id)
{
    struct daemon *daemon = ctx;

    refusals_note(&daemon->refusals, raft_id, "a request for a vote in the name of another member", clock_boot_us());
}

static void live_dial_raft(void *ctx, uint64_t id, const char *address, void (*done)(void *dial_ctx, int fd),
                           void *dial_ctx)
{
    struct daemon *daemon = ctx;

    /* Raft's configuration keeps the address of the admission. */
    net_dial_raft(daemon->net, id, addresses_find(&daemon->addresses, daemon->identity.epoch, id, address), done,
                  dial_ctx);
}

struct consensus_callbacks live_consensus_callbacks(struct daemon *daemon)
{
    return (struct consensus_callbacks){
        .ctx = daemon,
        .apply = live_apply_command,
        .snapshot = live_write_snapshot,
        .restore = live_restore_snapshot,
        .logged = live_note_logged,
        .changed = raft_moved,
        .forged = live_note_forged_vote,
        .dial = live_dial_raft,
    };
}

/* -- PostgreSQL --------------------------------------------------------------------------------------------------- */

static void pg_has_status(void *ctx, const struct pg_status *status)
{
    struct daemon *daemon = ctx;

    daemon->seen = *status;
    daemon->seen.module.grace_ms = daemon->settings.fence_module_grace;
    if (daemon_is_managed(daemon))
        manager_pg_status(daemon->manager, &daemon->seen, clock_boot_us());
    daemon_wake(daemon);
}

static void pg_began_step(void *ctx, enum act_kind kind, const char *name)
{
    (void)ctx;
    event_log(EVENT_PG_STEP, "action=\"%s\" step=\"%s\"", act_name(kind), name);
}

static void pg_has_done(void *ctx, const struct pg_result *result)
{
    struct daemon *daemon = ctx;

    manager_acted(daemon->manager, result, clock_boot_us());
    daemon_wake(daemon);
}

static void live_tried_upstream(void *ctx, const char *reason)
{
    struct daemon *daemon = ctx;

    manager_tried_upstream(daemon->manager, reason, clock_boot_us());
    daemon_wake(daemon);
}

static void live_tried_parameter(void *ctx, const char *reason)
{
    struct daemon *daemon = ctx;

    sharer_tried(&daemon->sharer, reason);
}

static void schema_done(void *ctx, int code, const char *text)
{
    struct daemon *daemon = ctx;

    publisher_done(&daemon->publisher, code, text);
}

static void live_details_done(void *ctx, const struct server_details *details)
{
    struct daemon *daemon = ctx;

    inspector_done(&daemon->inspector, details);
}

static void pg_archive_refused(void *ctx, const char *name)
{
    const struct daemon *daemon = ctx;

    event_log(EVENT_ARCHIVE_REFUSED, "node=%d file=%s", daemon->settings.node_id, name);
}

struct pg_callbacks live_pg_callbacks(struct daemon *daemon)
{
    return (struct pg_callbacks){
        .ctx = daemon,
        .status = pg_has_status,
        .step = pg_began_step,
        .done = pg_has_done,
        .tried_upstream = live_tried_upstream,
        .tried_parameter = live_tried_parameter,
        .schema_done = schema_done,
        .details_done = live_details_done,
        .archive_refused = pg_archive_refused,
    };
}
