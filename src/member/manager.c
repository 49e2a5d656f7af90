/*
 * manager.c - the main cycle of a member: observe, decide, perform.
 *
 * The functions at the end of the file note what has happened. Only manager_turn() decides and acts. Reports and
 * messages are in report.c, the leader's plan in lead.c, PostgreSQL's news in server.c, and the identity of the data
 * directory in directory.c.
 * core/node/memory.h and core/leader/memory.h keep what is remembered from turn to turn.
 */
#include "member/parts.h"

#include "base/log.h"
#include "base/memory.h"
#include "core/epoch.h"
#include "core/leader/memory.h"
#include "core/log/apply.h"
#include "core/log/check.h"
#include "core/log/codec.h"
#include "core/log/proposal.h"
#include "core/node/facts/facts.h"
#include "core/node/facts/permission.h"
#include "core/node/gate/gate.h"
#include "core/node/gate/unguarded.h"
#include "core/node/observe/observe.h"

#include <stdarg.h>

#define FIRST_LOGIN_US INT64_C(1000000)
#define HELLO_EVERY_US 300000
#define LAST_REPORTS 3 /* for so many failure_timeouts a daemon that waits for its disk reports without renewals */
#define QUERY_EVERY_US 10000
#define THAW_EVERY_US 20000
#define RESTART_ORDER_US INT64_C(60000000) /* as long as `rmctl restart` waits */

void manager_event(struct manager *manager, enum event event, const char *format, ...)
{
    char text[1024];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    manager->ports.event(manager->ports.ctx, event, text);
}

struct manager *manager_new(void)
{
    struct manager *manager = memory_new(sizeof *manager);

    return manager;
}

/* Leaves out the unused rows of the peers' reports, which would otherwise take a megabyte of memory. */
static void manager_clear(struct manager *manager)
{
    char *const rest = (char *)&manager->peers[MEMBERS_MAX];

    memset(manager, 0, offsetof(struct manager, peers));
    for (struct received_report *peer = manager->peers; peer < manager->peers + MEMBERS_MAX; peer++) {
        memset(peer, 0, offsetof(struct received_report, report));
        report_clear(&peer->report);
    }
    memset(rest, 0, (size_t)((char *)(manager + 1) - rest));
}

void manager_init(struct manager *manager, const struct manager_config *config, const struct ports *ports)
{
    manager_clear(manager);
    manager->ports = *ports;
    manager->config = *config;
    manager->started_us = config->now_us;
    manager->node.node_id = config->self.node_id;
    manager->node.raft_id = config->self.raft_id;
    manager->node.start_no = config->self.start_no;
    manager->node.kind = config->self.kind;
    manager->node.rejoin = config->rejoin;
    manager->node.removed = config->removed;
    manager->node.pause_noted = config->pause_noted;
    manager->lead.disconnect_after_us = config->disconnect_after_s * INT64_C(1000000);
    manager->node.directory = config->directory;
    manager->node.trail = config->trail;
    manager->node.high_water = config->high_water;
    manager->node.pg.wal.archive.mark = config->archive.mark;
    manager->node.pg.wal.archive.own = config->archive.own;
    manager->node.guard_mode = WISH_LEAVE;
    manager->lead.node_id = config->self.node_id;
    manager->lead.raft_id = config->self.raft_id;
    manager->lead.releases.own = config->release.format_max != 0 ? config->release : release_this;
    lease_voter_init(&manager->voter, config->now_us);
}

/* -- proposals ---------------------------------------------------------------------------------------------------- */

void manager_sign(struct manager *manager, struct command *command)
{
    command->raft_id = manager->node.raft_id;
    command->start_no = manager->node.start_no;
    command->wall_us = manager->ports.wall_us(manager->ports.ctx);
    if (command->kind == COMMAND_FOUND)
        command->format = manager->lead.releases.own.format_max;
    else if (command->kind != COMMAND_FORMAT)
        command->format = manager->cluster.format;
}

int manager_submit(struct manager *manager, struct command *command, int64_t now_us, struct err *err)
{
    AUTO(buf) bytes = { .max = COMMAND_BYTES_MAX };
    struct message message = { .kind = MESSAGE_FORWARD };

    if (!manager->node.hello && border_holds(&manager->cluster))
        return err_set(err, ERR_REFUSED, "the cluster has not been converted yet: look at \"rmctl status\"");
    manager_sign(manager, command);
    command_encode(command, &bytes);
    if (bytes.failed)
        return err_set(err, ERR_TOO_BIG, "a command of kind %s does not fit", command_name(command->kind));
    if (manager->lead.raft.leader) {
        if (!manager_may_propose(manager, command, manager->node.raft_id, now_us))
            return err_set(err, ERR_REFUSED, "a command of kind %s is out of bounds", command_name(command->kind));
        manager->ports.propose(manager->ports.ctx, bytes.bytes, bytes.length, TICKET_OTHER);
        return 0;
    }
    uint64_t leader = manager->lead.raft.leader_id;
    if (leader == 0 || leader == manager->node.raft_id)
        return err_set(err, ERR_NOT_LEADER, "no Raft leader is known");
    message.forward = (struct borrowed){ bytes.bytes, bytes.length };
    manager_send(manager, leader, &message);
    return 0;
}

/*
 * This member goes on alone after the majority was lost for good, and the log does not say so yet (R18). HELLO follows
 * later, so this member does nothing under the old agreement. A data directory without a valid identity gets a new one,
 * because its data is all that is left. Another system's data gets none: its file system has to return first.
 * The log may have ended with a COMMIT that this node has applied only now. Then its data is the candidate.
 */
static void begin_anew(struct manager *manager, const struct member *self, int64_t now_us)
{
    struct command command = { .kind = COMMAND_BEGIN_ANEW, .begin_anew = { .epoch = manager->config.epoch } };
    struct directory_id directory = manager->node.directory;
    const struct pg_status *pg = &manager->node.pg;
    bool switches = self->part.data == DATA_TO_SWITCH;

    if (!manager->lead.raft.leader || pg->state == PG_UNKNOWN ||
        (!switches && node_other_system(&manager->cluster, pg)))
        return;
    if (!switches && (directory.no == 0 || directory_is_unpermitted(directory)))
        manager_change_identity(manager, IDENTITY_NEW);
    command.begin_anew.stays = manager->config.stays;
    command.begin_anew.directory = switches ? self->directory : manager->node.directory;
    if (manager_submit(manager, &command, now_us, NULL) == 0)
        manager->hello_at_us = now_us;
}

static void tell_border(struct manager *manager)
{
    const struct cluster *cluster = manager_known_cluster(manager);
    char text[2 * TEXT_SIZE] = "the cluster is converted as soon as all running daemons have this release";

    if (manager->border_told || manager->node.hello || !border_holds(cluster))
        return;
    manager->border_told = true;
    if (!border_is_prepared(cluster))
        border_describe_step(cluster, text, sizeof text);
    manager_event(manager, EVENT_UPGRADE_WAITS, "node=%d text=%s", manager->node.node_id, log_quoted(text).text);
}

/*
 * Returns whether HELLO waits for the first login with a changed conninfo. HELLO publishes that value, and standbys
 * would leave a sound primary if it led them to another server. The wait is short, because a lease may be running out.
 */
static bool awaits_first_login(struct manager *manager, const struct member *self, int64_t now_us)
{
    const struct pg_status *pg = &manager->node.pg;

    if (self->kind != NODE_DATA || strcmp(self->conninfo, manager->config.self.conninfo) == 0)
        return false;
    if (manager->first_login_until_us == 0)
        manager->first_login_until_us = now_us + FIRST_LOGIN_US;
    return now_us < manager->first_login_until_us && (pg->state == PG_UNKNOWN || (pg->from_files && !pg->problem[0]));
}

/*
 * Proposes HELLO. Until the HELLO of this start is applied, this member neither grants nor takes a lease, and neither
 * starts nor changes PostgreSQL (R10).
 */
static void say_hello(struct manager *manager, int64_t now_us)
{
    const struct member *self = cluster_member_by_raft(&manager->cluster, manager->node.raft_id);

    if (manager->node.hello || !self || (manager->hello_at_us != 0 && now_us - manager->hello_at_us < HELLO_EVERY_US))
        return;
    if (border_holds(&manager->cluster))
        return;
    if (epoch_is_newer(manager->config.epoch, manager->cluster.epoch)) {
        begin_anew(manager, self, now_us);
        return;
    }
    if (awaits_first_login(manager, self, now_us))
        return;
    struct command hello = { .kind = COMMAND_HELLO };
    member_profile(&manager->config.self, &hello.hello.profile);
    if (manager->node.pg.misled)
        (void)text_copy(hello.hello.profile.conninfo, sizeof hello.hello.profile.conninfo, self->conninfo);
    if (manager_submit(manager, &hello, now_us, NULL) == 0)
        manager->hello_at_us = now_us;
}

/* -- lease -------------------------------------------------------------------------------------------------------- */

static void note_lease(struct manager *manager, int64_t now_us)
{
    bool valid = lease_valid(&manager->node.lease, &manager->cluster, now_us);
    bool planned = !manager->node_plan.lease && manager->cluster.operation.kind == OPERATION_SWITCHOVER;

    if (valid == manager->lease_logged)
        return;
    manager->lease_logged = valid;
    if (valid || planned)
        manager_event(manager, valid ? EVENT_LEASE_GAINED : EVENT_LEASE_RELEASED, "node=%d token=%" PRIu64,
                      manager->node.node_id, manager->cluster.token.no);
    else
        manager_event(manager, EVENT_LEASE_LOST, "node=%d token=%" PRIu64 " planned=no", manager->node.node_id,
                      manager->cluster.token.no);
}

static void ask_lease(struct manager *manager, int64_t now_us)
{
    struct cluster *cluster = &manager->cluster;
    struct node_view *node = &manager->node;
    struct message message; /* not cleared: a renewal is a small part of it */

    message.kind = MESSAGE_LEASE_ASK;
    lease_renew(&node->lease, cluster, node->node_id, node->start_no, manager->node_plan.healthy, now_us, &message.ask);
    manager->lease_spoken = true;
    /* A node that asks in advance has no position as a primary yet. */
    struct lsn position = { 0 };
    if (!cluster_fenced(cluster))
        position = lag_limit_report(&manager->lag, cluster, &node->pg, now_us);
    lease_add_position(&node->lease, position, &message.ask);
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        if (!cluster->members[i].voter)
            continue;
        if (cluster->members[i].raft_id == node->raft_id)
            manager_answer_lease(manager, node->raft_id, &message.ask, now_us);
        else
            manager_send(manager, cluster->members[i].raft_id, &message);
    }
}

static void keep_lease(struct manager *manager, int64_t now_us)
{
    struct node_view *node = &manager->node;

    if (!manager->node_plan.lease) {
        if (node->lease.token.no != 0)
            lease_drop(&node->lease);
    } else if (node->guard_alive && now_us >= lease_due_us(&node->lease, &manager->cluster)) {
        ask_lease(manager, now_us);
    }
    note_lease(manager, now_us);
}

/* -- performing the node's plan ----------------------------------------------------------------------------------- */

static void set_guard(struct manager *manager, int64_t now_us)
{
    struct node_view *node = &manager->node;
    struct node_plan *plan = &manager->node_plan;

    bool due = node_order_guard(&manager->cluster, node, now_us, plan);
    bool noted = unguarded_wants_note(node, plan);
    if (noted != node->pause_noted && manager->ports.note_pause(manager->ports.ctx, noted))
        node->pause_noted = noted;
    if (!node_order_grace(node, plan) && !due)
        return;
    if (plan->guard != node->guard_mode)
        manager_event(manager, EVENT_GUARD_MODE, "node=%d mode=%s", node->node_id,
                      plan->guard == WISH_PRIMARY  ? "primary"
                      : plan->guard == WISH_PAUSED ? "paused"
                                                   : "standby");
    node->guard_mode = plan->guard;
    node->guard_kill_at_us = plan->guard_kill_at_us;
    node->guard_fast_us = plan->guard_fast_us;
    node->guard_grace_us = plan->guard_grace_us;
    manager->ports.guard(manager->ports.ctx, plan->guard, plan->guard_kill_at_us, plan->guard_fast_us,
                         plan->guard_grace_us, manager->cluster.token);
}

/* Housekeeping waits for the end of a snapshot outside of the loop. A failover needs the disk in any case. */
static bool action_is_put_off(struct manager *manager, int64_t now_us)
{
    struct node_plan *plan = &manager->node_plan;
    bool keeps_house = (plan->action.kind == ACT_CONFIGURE || plan->action.kind == ACT_SLOTS) &&
                       manager->cluster.operation.kind == OPERATION_NONE;

    if (!keeps_house || !manager->ports.act_would_wait ||
        !manager->ports.act_would_wait(manager->ports.ctx, plan->action.kind))
        return false;
    if (now_us + THAW_EVERY_US < plan->wake_at_us)
        plan->wake_at_us = now_us + THAW_EVERY_US;
    return true;
}

static void start_action(struct manager *manager, int64_t now_us)
{
    struct node_plan *plan = &manager->node_plan;

    if (plan->action.kind == ACT_NONE || action_is_put_off(manager, now_us) ||
        (plan->forget_directory && !manager_save_identity(manager, (struct directory_id){ 0 })))
        return;
    plan->action.id = ++manager->action_id;
    node_observe_start(&manager->node, &manager->cluster, plan, now_us);
    if (plan->action.kind != ACT_SLOTS)
        manager_event(manager, EVENT_PG_ACTION, "node=%d action=\"%s\" why=%s token=%" PRIu64, manager->node.node_id,
                      act_name(plan->action.kind), why_name(plan->why), manager->cluster.token.no);
    manager->ports.act(manager->ports.ctx, &plan->action);
}

static void perform_node(struct manager *manager, int64_t now_us)
{
    struct node_plan *plan = &manager->node_plan;

    node_observe_plan(&manager->node, &manager->cluster, plan, now_us);
    keep_lease(manager, now_us);
    set_guard(manager, now_us);
    manager_save_mark(manager);
    if (plan->new_identity)
        manager_change_identity(manager, IDENTITY_NEW);
    if (plan->cancel)
        manager->ports.act_cancel(manager->ports.ctx);
    start_action(manager, now_us);
    manager_perform_work(manager);
    for (uint32_t i = 0; i < plan->command_count; i++)
        (void)manager_submit(manager, &plan->commands[i], now_us, NULL);
    if (plan->query_status) {
        if (now_us - manager->node.pg.at_us >= QUERY_EVERY_US)
            manager->ports.query_status(manager->ports.ctx);
        plan->wake_at_us = now_us + QUERY_EVERY_US;
    }
}

static void decide_node(struct manager *manager, int64_t now_us)
{
    struct node_view *node = &manager->node;

    node->grants_end_us = lease_voter_over_at(&manager->voter, &manager->cluster);
    node->holder_guard_us = lease_voter_guard_at(&manager->voter, &manager->cluster);
    node->cut_off = manager->lead.leaderless_since_us != 0 &&
                    now_us - manager->lead.leaderless_since_us > assess_current_us(&manager->cluster);
    if (node->kind == NODE_DATA)
        service_observe(node, &manager->cluster, now_us);
    else
        node->service.report.hindered = node->service.told & HINDERED(OWN_FILES);
    staleness_observe(node, &manager->cluster, now_us);
    node_observe_seal(node, &manager->cluster);
    node_observe_marks(node, &manager->cluster);
    confirmed_observe_reports(node, &manager->cluster);
    manager_compare_wal(manager, now_us);
    manager_watch_source(manager, now_us);
    high_water_observe_others(node, &manager->cluster);
    manager->observes = false;
    node_decide(&manager->cluster, node, now_us, &manager->node_plan);
    unguarded_decide(manager_known_cluster(manager), node, manager->started_us, now_us, &manager->node_plan);
    manager_tell_why(manager);
    perform_node(manager, now_us);
}

bool manager_serves_writes(const struct manager *manager, int64_t now_us)
{
    const struct cluster *cluster = &manager->cluster;

    return cluster->cluster_id != 0 && manager->node.hello && cluster_is_primary(cluster, manager->node.node_id) &&
           cluster->primary.phase == PRIMARY_ACTIVE && manager->node.pg.state == PG_PRIMARY &&
           !manager->node.pg.stopping && manager->node.pg.conf_present &&
           (cluster->pause != PAUSE_OFF || lease_valid(&manager->node.lease, cluster, now_us));
}

int64_t manager_turn(struct manager *manager, int64_t now_us)
{
    int64_t wake_at_us;

    if (manager_is_held_up(manager, now_us))
        manager->node.service.steady_since_us = now_us; /* it has tried nothing meanwhile */
    manager->turned_at_us = now_us;
    tell_border(manager);
    say_hello(manager, now_us);
    manager_link_reports(manager, now_us);
    manager_heed_witnesses(manager, now_us);
    manager->observes = true;
    int64_t care_at_us = manager_care_for_wal(manager, now_us);
    decide_node(manager, now_us);
    manager_decide_lead(manager, now_us);
    manager_tell_outage(manager, now_us);
    manager_try_upstreams(manager, now_us);
    manager_test_contacts(manager, now_us);
    int64_t knock_at_us = manager_knock(manager, now_us);
    wake_at_us = manager_send_report(manager, now_us);
    manager_offer_tails(manager);
    wake_at_us = knock_at_us < wake_at_us ? knock_at_us : wake_at_us;
    wake_at_us = care_at_us < wake_at_us ? care_at_us : wake_at_us;
    if (manager->node_plan.wake_at_us < wake_at_us)
        wake_at_us = manager->node_plan.wake_at_us;
    if (manager->lead.raft.leader && manager->leader_plan.wake_at_us < wake_at_us)
        wake_at_us = manager->leader_plan.wake_at_us;
    if (manager->node_plan.lease && manager->node.guard_alive) {
        int64_t due_us = lease_due_us(&manager->node.lease, &manager->cluster);
        wake_at_us = due_us < wake_at_us ? due_us : wake_at_us;
    }
    if (!manager->node.hello && now_us + HELLO_EVERY_US < wake_at_us)
        wake_at_us = now_us + HELLO_EVERY_US;
    return wake_at_us > now_us ? wake_at_us : now_us + 1000;
}

/* The last reports keep the others from taking this for a new silence, which would get a stall_timeout of its own. */
bool manager_keep_up(struct manager *manager, int64_t now_us)
{
    struct node_plan *plan = &manager->node_plan;
    int64_t over_us = now_us - manager->turned_at_us - wait_limit_us(WAIT_DAEMON_HELD, &manager->cluster.policy);

    if (over_us > LAST_REPORTS * assess_current_us(&manager->cluster))
        return false;
    if (over_us <= 0 && node_keeps_lease(&manager->cluster, &manager->node, plan, now_us)) {
        keep_lease(manager, now_us);
        plan->guard = WISH_LEAVE; /* the deadline follows the lease */
        set_guard(manager, now_us);
    }
    (void)manager_send_report(manager, now_us);
    return true;
}

/* -- what happened ------------------------------------------------------------------------------------------------ */

static void state_moved(struct manager *manager, enum command_kind kind, int64_t now_us)
{
    lag_limit_applied(&manager->reported_lsn, &manager->cluster, manager->node.hello);
    node_observe_state(&manager->node, &manager->cluster);
    confirmed_observe_state(&manager->node, &manager->cluster, kind);
    leader_observe_state(&manager->lead, &manager->cluster, manager->node.hello, kind, now_us);
}

/* This member has got a vote. */
static void note_vote(struct manager *manager, const struct command *command)
{
    if (command->kind == COMMAND_VOTER && command->voter.votes && command->voter.node_id == manager->node.node_id &&
        manager->node.hello)
        lag_limit_voted(&manager->reported_lsn, &manager->cluster);
}

/* Notes the result of a proposal of this start of the daemon. */
static void note_result(struct manager *manager, const struct command *command, enum apply_result result)
{
    if (command->raft_id != manager->node.raft_id || command->start_no != manager->node.start_no)
        return;
    node_observe_proposal(&manager->node, command->kind, result);
    leader_observe_result(&manager->lead, command->kind, result);
}

/* Commands that this daemon reads again after its start were carried out by the one before it. */
static void obey_restart_order(struct manager *manager, const struct command *command, int64_t now_us)
{
    if (command->kind == COMMAND_RESTART_ORDER && manager->node.hello &&
        command->restart_order.raft_id == manager->node.raft_id)
        node_observe_restart(&manager->node, now_us + RESTART_ORDER_US);
}

int manager_apply(struct manager *manager, const uint8_t *bytes, size_t length, int64_t now_us, struct err *err)
{
    struct applied_entry applied;
    const struct command *command = &applied.command;
    struct err unread = { 0 };
    const struct release *own = &manager->lead.releases.own;
    uint32_t format = format_of(bytes, length);
    uint64_t record_count = manager->cluster.record_count;
    bool took_part = manager->node.hello;

    if (format > own->format_max || cluster_apply_entry(&manager->cluster, bytes, length, &applied, &unread) < 0)
        return release_refuse(own, "a command", format, unread.text, err);
    enum apply_result result = applied.result;
    note_result(manager, command, result);
    if (result == APPLY_OK) {
        state_moved(manager, command->kind, now_us);
        leave_observe(&manager->node, &manager->cluster);
        service_observe_command(&manager->node.service, command);
        note_vote(manager, command);
        obey_restart_order(manager, command, now_us);
    }
    manager_tell_command(manager, &applied, took_part, record_count);
    if (manager->lead.raft.leader &&
        (command->kind == COMMAND_FENCE || command->kind == COMMAND_REPLACE || command->kind == COMMAND_ELECT ||
         command->kind == COMMAND_SWITCHOVER || command->kind == COMMAND_PROMOTED || command->kind == COMMAND_ADD ||
         command->kind == COMMAND_ADVANCE || command->kind == COMMAND_PART || command->kind == COMMAND_FOLLOW ||
         command->kind == COMMAND_TAKE_OVER))
        manager->ports.flush(manager->ports.ctx);
    return 0;
}

/* The consensus layer has compared checksums, so a version of raftmgr wrote these bytes. */
int manager_restore(struct manager *manager, const uint8_t *bytes, size_t length, int64_t now_us, struct err *err)
{
    struct cluster cluster;
    struct err unread = { 0 };
    const char *broken = NULL;
    const struct release *own = &manager->lead.releases.own;
    uint32_t format = format_of(bytes, length);

    if (format > own->format_max || cluster_decode(bytes, length, &cluster, &unread) < 0 ||
        (broken = cluster_check(&cluster)))
        return release_refuse(own, "the agreed state", format, broken ? broken : unread.text, err);
    manager->cluster = cluster;
    state_moved(manager, COMMAND_COUNT, now_us);
    leave_observe(&manager->node, &manager->cluster);
    return 0;
}

void manager_raft(struct manager *manager, const struct raft_status *seen, int64_t now_us)
{
    const struct raft_status *raft = &manager->lead.raft;

    if (seen->leader != raft->leader || seen->leader_id != raft->leader_id)
        manager_event(manager, EVENT_RAFT_ROLE, "node=%d leads=%s leader=%" PRIu64 " term=%" PRIu64,
                      manager->node.node_id, seen->leader ? "yes" : "no", seen->leader_id, seen->term);
    leader_observe_raft(&manager->lead, seen, now_us);
}

void manager_proposed(struct manager *manager, uint64_t ticket, bool committed, int64_t now_us)
{
    (void)now_us;
    if (ticket == TICKET_ADD)
        leader_observe_add_answered(&manager->lead);
    if (ticket != TICKET_OTHER && !committed)
        leader_observe_lost_proposal(&manager->lead);
}

void manager_removed(struct manager *manager)
{
    if (!manager->node.removed && !manager->node.stays)
        manager_event(manager, EVENT_NODE_REMOVED, "node=%d raft_id=%" PRIu64, manager->node.node_id,
                      manager->node.raft_id);
    manager->node.removed = true;
}

void manager_farewell(struct manager *manager, int64_t now_us)
{
    manager->leaving = true;
    manager->reported_at_us = 0;
    (void)manager_send_report(manager, now_us);
}

void manager_guard(struct manager *manager, bool alive, enum guard_wish mode, int64_t kill_at_us, int64_t now_us)
{
    struct node_view *node = &manager->node;

    (void)now_us;
    if (alive != node->guard_alive)
        manager_event(manager, alive ? EVENT_GUARD_UP : EVENT_GUARD_DOWN, "node=%d", node->node_id);
    node->guard_alive = alive;
    node->guard_mode = mode;
    node->guard_kill_at_us = kill_at_us;
}
