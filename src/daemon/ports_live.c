/*
 * ports_live.c - the manager's ports in the running daemon: messages by net, proposals by consensus, actions by pg, and
 * orders to the guard.
 *
 * Callbacks record an event and wake the crank. The manager alone decides.
 */
#include "daemon/daemon.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/our_file.h"
#include "base/rand.h"
#include "base/traffic.h"
#include "core/log/apply.h"
#include "core/log/codec.h"
#include "daemon/common/event_log.h"
#include "daemon/common/frozen.h"
#include "daemon/disk_calls.h"
#include "daemon/high_water_file.h"
#include "daemon/membership/distrust.h"
#include "member/following.h"
#include "pg/wal_ports.h"
#include "view/change.h"

#include <stdlib.h>

#define LONG_STEP_MS 100

_Static_assert(2 * COMMAND_BYTES_MAX + 1024 <= CONSENSUS_PROPOSAL_BYTES_MAX &&
                   SNAPSHOT_BYTES_MAX <= CONSENSUS_STATE_BYTES_MAX,
               "consensus must take every command with its copy, and every state");
_Static_assert(MESSAGE_BYTES_MAX <= NET_MESSAGE_BYTES_MAX, "the network must take every message");
_Static_assert(MEMBERS_MAX <= CONSENSUS_MEMBERS_MAX, "the Raft group must have room for every member");
_Static_assert(ADDRESS_SIZE <= NET_ADDRESS_MAX && ADDRESS_SIZE <= CONSENSUS_ADDRESS_MAX, "addresses must not be cut");

/* -- ports -------------------------------------------------------------------------------------------------------- */

/*
 * A renewal, or its answer, waits for the report at the end of the turn. It does so only while nothing is under way,
 * and never behind a call that may wait for the disk (live_send_gathered()).
 */
static bool live_may_gather(const struct daemon *daemon, const struct message *message)
{
    const struct manager_snapshot seen = manager_snapshot(daemon->manager);

    return (message->kind == MESSAGE_LEASE_ASK || message->kind == MESSAGE_LEASE_REPLY) &&
           seen.cluster->operation.kind == OPERATION_NONE && !daemon->stopping && !disk_calls_are_waiting();
}

void live_send_gathered(struct daemon *daemon)
{
    if (daemon->net)
        net_send_gathered(daemon->net);
}

static void port_send_held(void *ctx)
{
    live_send_gathered(ctx);
}

static void port_send(void *ctx, uint64_t raft_id, const struct message *message)
{
    struct daemon *daemon = ctx;
    AUTO(buf) bytes = { .max = MESSAGE_BYTES_MAX };

    message_encode(message, &bytes);
    if (bytes.failed || !daemon->net)
        return;
    if (live_may_gather(daemon, message))
        net_gather(daemon->net, raft_id, bytes.bytes, bytes.length);
    else
        net_send(daemon->net, raft_id, bytes.bytes, bytes.length);
}

static struct link_counts port_count_packets(void *ctx, uint64_t raft_id)
{
    struct daemon *daemon = ctx;
    const struct net_packets packets = daemon->net ? net_peer_packets(daemon->net, raft_id) : (struct net_packets){ 0 };

    return (struct link_counts){ .delivered = packets.delivered, .resent = packets.resent };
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

    live_send_gathered(daemon);
    pg_act(daemon->pg, action);
}

static bool port_act_would_wait(void *ctx, enum act_kind kind)
{
    struct daemon *daemon = ctx;

    if (kind != ACT_SLOTS)
        return frozen_now(&daemon->settings, FROZEN_DATA);
    return wal_ports_makes_spares(daemon->pg) || frozen_now(&daemon->settings, FROZEN_STATE) ||
           !pg_may_log_in(daemon->pg);
}

static void port_act_cancel(void *ctx)
{
    struct daemon *daemon = ctx;

    pg_act_cancel(daemon->pg);
}

static bool port_prepares_stop(void *ctx)
{
    return pg_prepares_stop(((const struct daemon *)ctx)->pg);
}

static void port_try_upstream(void *ctx, const char *conninfo)
{
    struct daemon *daemon = ctx;

    live_send_gathered(daemon);
    pg_try_upstream(daemon->pg, conninfo);
}

void live_look_at_source(void *ctx, const struct source_question *question)
{
    pg_look_at_source(((struct daemon *)ctx)->pg, question);
}

static void port_knock(void *ctx, const char *conninfo, int64_t timeout_us)
{
    knocker_knock(&((struct daemon *)ctx)->knocker, conninfo, timeout_us);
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

static struct path pause_note_path(const struct daemon *daemon)
{
    return our_file_numbered(OUR_FILE_PAUSED, daemon->settings.runtime_directory, daemon->settings.node_id);
}

bool live_pause_is_noted(const struct daemon *daemon)
{
    return file_exists(pause_note_path(daemon).text);
}

/* An empty file in /run: no disk can delay this, and it needs no room. */
static bool port_note_pause(void *ctx, bool noted)
{
    const struct path path = pause_note_path(ctx);
    if (!noted)
        return file_drop(path.text, NULL) == 0;
    return file_exists(path.text) || file_write(path.text, "", 0, 0600 | FILE_NEW, NULL) == 0;
}

static int port_save_directory(void *ctx, struct directory_id directory)
{
    struct daemon *daemon = ctx;
    struct err err = { 0 };
    int failed = identity_copy_forget(&daemon->identity_copy, &daemon->identity, &err);

    /* The mark of an unpermitted primary must not wait for the state directory. */
    if (!failed || directory.no != 0)
        failed = identity_save_directory(&daemon->identity, directory, &err);
    if (failed)
        event_log(EVENT_PG_FAILED, "node=%d action=\"identity\" ms=0 error=%s", daemon->settings.node_id,
                  log_quoted(err.text).text);
    return failed;
}

static bool port_save_trail(void *ctx, const struct trail_mark *mark)
{
    struct daemon *daemon = ctx;

    live_send_gathered(daemon);
    return distrust_write_mark(&daemon->identity, mark);
}

static struct wal_lookup port_find_record(void *ctx, struct wal_point end)
{
    return pg_find_record(((const struct daemon *)ctx)->pg, end);
}

static void port_explain_missing(void *ctx, int64_t server_us, bool with_slots, struct wal_lookup *found)
{
    pg_explain_missing(((const struct daemon *)ctx)->pg, server_us, with_slots, found);
}

static void port_save_wal(void *ctx, enum saving task, struct directory_id directory, struct wal_point end)
{
    pg_save_wal(((struct daemon *)ctx)->pg, task, directory, end);
}

static const struct err *port_saving_result(void *ctx)
{
    return pg_saving_result(((const struct daemon *)ctx)->pg);
}

static void port_save_high_water(void *ctx, const struct high_water *mark)
{
    struct daemon *daemon = ctx;
    struct err err = { 0 };

    high_water_file_save(daemon->settings.state_directory, mark, &err);
    manager_problem(daemon->manager, SOURCE_HIGH_WATER,
                    err.code ? text_of("a loss of WAL would go unnoticed after a reboot: %s", err.text).text : "");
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

static void port_try_port(void *ctx, const char *conninfo, int64_t timeout_us)
{
    knocker_try_port(&((struct daemon *)ctx)->knocker, conninfo, timeout_us);
}

static int32_t port_find_stopped_process(void *ctx)
{
    const struct daemon *daemon = ctx;

    return daemon->pg ? pg_find_stopped_process(daemon->pg) : 0;
}

static void port_work(void *ctx, const struct work_order *order, bool owns)
{
    live_send_gathered(ctx);
    work_keeper_begin(&((struct daemon *)ctx)->work_keeper, order, owns);
}

static void port_work_cancel(void *ctx)
{
    work_keeper_cancel(&((struct daemon *)ctx)->work_keeper);
}

struct ports live_ports(struct daemon *daemon)
{
    return (struct ports){
        .ctx = daemon,
        .send = port_send,
        .send_held = port_send_held,
        .count_packets = port_count_packets,
        .find_stopped_process = port_find_stopped_process,
        .propose = port_propose,
        .flush = port_flush,
        .transfer = port_transfer,
        .raft_change = port_raft_change,
        .act = port_act,
        .act_cancel = port_act_cancel,
        .prepares_stop = port_prepares_stop,
        .count_traffic = traffic_count,
        .act_would_wait = port_act_would_wait,
        .work = port_work,
        .work_cancel = port_work_cancel,
        .try_upstream = port_try_upstream,
        .look_at_source = live_look_at_source,
        .knock = port_knock,
        .try_port = port_try_port,
        .query_status = port_query_status,
        .guard = port_guard,
        .note_pause = port_note_pause,
        .save_directory = port_save_directory,
        .save_trail = port_save_trail,
        .save_high_water = port_save_high_water,
        .find_record = port_find_record,
        .explain_missing = port_explain_missing,
        .save_wal = port_save_wal,
        .saving_result = port_saving_result,
        .identity = port_identity,
        .wall_us = port_wall,
        .event = port_event,
        .wal = pg_wal_ports(daemon->pg),
    };
}

/* -- consensus ---------------------------------------------------------------------------------------------------- */

static int live_apply_command(void *ctx, const uint8_t *bytes, size_t length, struct err *err)
{
    struct daemon *daemon = ctx;
    uint64_t raft_id_last = manager_snapshot(daemon->manager).cluster->raft_id_last;

    change_note_drilled(&daemon->drilled, manager_snapshot(daemon->manager).cluster);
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
    seen.last_index = status.last_index;
    seen.changing = status.changing;
    for (unsigned i = 0; i < status.member_count && i < MEMBERS_MAX; i++) {
        seen.servers[i].raft_id = status.members[i].id;
        seen.servers[i].role = role_of(status.members[i].role);
        seen.servers[i].stored = status.members[i].stored;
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

static void live_note_forgery(void *ctx, uint64_t raft_id, const char *what)
{
    struct daemon *daemon = ctx;

    refusals_note(&daemon->refusals, raft_id, what, clock_boot_us());
    manager_accuse(daemon->manager, raft_id, what, clock_boot_us());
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
        .forged = live_note_forgery,
        .dial = live_dial_raft,
        .trust = distrust_callbacks(&daemon->keys),
    };
}

/* -- PostgreSQL --------------------------------------------------------------------------------------------------- */

/* No worker is moving or replacing the files of the data directory. */
static bool pg_data_is_in_place(const struct daemon *daemon, const struct pg_status *status)
{
    if (!daemon_is_managed(daemon) || status->state == PG_ABSENT || status->state == PG_UNKNOWN)
        return false;
    const struct node_view *node = manager_snapshot(daemon->manager).node;
    return node->acting != ACT_REWIND && node->acting != ACT_CLONE && !work_owns_data(&node->work);
}

static void pg_has_status(void *ctx, const struct pg_status *status)
{
    struct daemon *daemon = ctx;

    memcpy(&daemon->seen, status, offsetof(struct pg_status, wal) + wal_status_size(&status->wal));
    if (pg_data_is_in_place(daemon, status))
        identity_copy_keep(&daemon->identity_copy, &daemon->identity);
    identity_add_to_status(&daemon->identity, &daemon->seen);
    daemon->seen.module.grace_ms = daemon->settings.fence_module_grace;
    if (daemon_is_managed(daemon))
        manager_pg_status(daemon->manager, &daemon->seen, clock_boot_us());
    daemon_wake(daemon);
}

static void pg_end_step(struct daemon *daemon, enum act_kind kind)
{
    int64_t took_ms = (clock_boot_us() - daemon->step_begun_us) / 1000;
    bool rejoins = kind == ACT_START_STANDBY || kind == ACT_STOP || kind == ACT_REWIND || kind == ACT_CLONE;

    if (daemon->step[0] && rejoins && took_ms >= LONG_STEP_MS)
        event_log(EVENT_PG_STEP_DONE, "node=%" PRId32 " action=\"%s\" step=\"%s\" ms=%" PRId64,
                  daemon->settings.node_id, act_name(kind), daemon->step, took_ms);
    daemon->step[0] = '\0';
}

static void pg_began_step(void *ctx, enum act_kind kind, const char *name)
{
    struct daemon *daemon = ctx;

    pg_end_step(daemon, kind);
    (void)text_copy(daemon->step, sizeof daemon->step, name);
    daemon->step_begun_us = clock_boot_us();
    if (kind == ACT_STOP)
        daemon_wake(daemon); /* the report tells the others when the outage begins */
    event_log(EVENT_PG_STEP, "action=\"%s\" step=\"%s\"", act_name(kind), name);
}

static void pg_has_done(void *ctx, const struct pg_result *result)
{
    struct daemon *daemon = ctx;

    pg_end_step(daemon, result->kind);
    manager_acted(daemon->manager, result, clock_boot_us());
    daemon_wake(daemon);
}

static void live_looked_at_source(void *ctx, const struct source_look *look)
{
    struct daemon *daemon = ctx;

    manager_looked_at_source(daemon->manager, look, clock_boot_us());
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

struct pg_callbacks live_pg_callbacks(struct daemon *daemon)
{
    return (struct pg_callbacks){
        .ctx = daemon,
        .status = pg_has_status,
        .step = pg_began_step,
        .done = pg_has_done,
        .tried_upstream = live_tried_upstream,
        .looked_at_source = live_looked_at_source,
        .tried_parameter = live_tried_parameter,
        .schema_done = schema_done,
        .details_done = live_details_done,
    };
}
