/* check.c - the checkers of leases, tokens and writers. See check.h. The checkers of commits are in check_data.c. */
#include "core/epoch.h"
#include "core/log/apply.h"
#include "core/log/blank.h"
#include "core/log/codec.h"
#include "core/node/facts/address.h"
#include "log.h"
#include "world.h"

#include <stdarg.h>

#define CALM_AFTER_US (15 * SEC)
#define SLACK_US 2000 /* two events of one moment may come in either order */

static bool check_is_listed(const char *name)
{
    static const char *const checkers[] = { CHECKERS };

    for (size_t i = 0; i < ARRAY_LEN(checkers); i++)
        if (strcmp(checkers[i], name) == 0)
            return true;
    return false;
}

void check_fail(struct world *world, const char *name, const char *format, ...)
{
    struct check *check = &world->check;
    va_list args;

    assert(check_is_listed(name));
    if (check->failed || (check->alarm.aftermath && strcmp(name, "ALARM") != 0 && strcmp(name, "CIRCLE") != 0))
        return;
    check->failed = true;
    check->at_us = world->now_us;
    (void)text_copy(check->name, sizeof check->name, name);
    va_start(args, format);
    (void)vsnprintf(check->text, sizeof check->text, format, args);
    va_end(args);
    if (world->trace)
        printf("%3" PRId64 ".%06" PRId64 " *** %s: %s\n", world->now_us / SEC, world->now_us % SEC, name, check->text);
}

void check_begin(struct world *world)
{
    memset(&world->check, 0, sizeof world->check);
    world->check.present = -1;
    world->check.async = world->profile.policy.durability == DURABILITY_ASYNC;
}

void check_leader(const struct host *host)
{
    struct check *check = &host->world->check;
    uint64_t term = host->raft.term;

    if (host->epoch != check->epoch)
        return;
    if (term >= TERMS_MAX) {
        check_fail(host->world, "RAFT", "term %" PRIu64 ": elections without end", term);
        return;
    }
    if (check->leader_of[term] != 0)
        check_fail(host->world, "RAFT", "two leaders in term %" PRIu64, term);
    check->leader_of[term] = host->raft.raft_id;
}

/* -- the log ------------------------------------------------------------------------------------------------------ */

static uint64_t state_hash(const struct cluster *cluster)
{
    static struct buf buf; /* kept between calls */
    uint64_t hash = 14695981039346656037u;

    if (buf.max == 0)
        buf_init(&buf, SNAPSHOT_BYTES_MAX);
    buf.length = 0;
    cluster_encode(cluster, &buf);
    for (size_t i = 0; i < buf.length; i++)
        hash = (hash ^ buf.bytes[i]) * 1099511628211u;
    return hash;
}

static void token_given(struct world *world, const struct cluster *cluster)
{
    struct check *check = &world->check;
    uint64_t token = epoch_token_count(cluster->primary.token.no);

    if (token >= TOKENS_MAX) {
        check_fail(world, "G2", "token %" PRIu64 ": elections without end", token);
        return;
    }
    if (check->token_owner[token] != 0)
        check_fail(world, "G2", "token %" PRIu64 " was given to n%d before", token, check->token_owner[token]);
    check->token_owner[token] = cluster->primary.node_id;
    check->token_timeline[token] = cluster->primary.timeline.no;
}

/* Nothing has disturbed the cluster yet, or all was repaired long ago and it has accepted writes since. After the end,
 * claim.c takes a host away. */
static bool check_is_calm(const struct world *world)
{
    const struct check *check = &world->check;

    if (world->now_us > world->end_us)
        return false;
    return (check->faults == 0 && check->commands[COMMAND_SWITCHOVER] == 0) ||
           (world->healed && world->now_us > world->heal_us + CALM_AFTER_US && check->last_ack_us > world->heal_us);
}

static void on_commit(struct host *host, const struct command *command)
{
    struct world *world = host->world;
    struct check *check = &world->check;
    uint64_t token = check->reference.token.no;
    char reason[TEXT_SIZE];

    unfit_check_command(world, command);
    enum apply_result result = cluster_apply(&check->reference, command, reason);
    if (result == APPLY_UNSOUND)
        check_fail(world, "STATE", "a member proposed %s: %s", command_name(command->kind), reason);
    if (check->reference.token.no < token)
        check_fail(world, "G2", "the token went back from %" PRIu64 " to %" PRIu64, token, check->reference.token.no);
    if (result != APPLY_OK)
        return;
    if (command->kind == COMMAND_FENCE && check_is_calm(world))
        check_fail(world, "CALM", "a healthy cluster replaces its primary: %s", command->fence.reason);
    check->commands[command->kind]++;
    untrusted_check_command(host, command);
    override_committed(world, command);
    check_change_committed(world, command);
    versions_committed(world, command);
    check_source_command(world, command);
    if (command->kind == COMMAND_BEGIN_ANEW)
        anew_committed(world);
    if (command->kind == COMMAND_ELECT || command->kind == COMMAND_FOUND || command->kind == COMMAND_TAKE_OVER)
        token_given(world, &check->reference);
    if (command->kind == COMMAND_RESERVE && command->reserve.token.no != 0 && !check->failed)
        check->token_timeline[epoch_token_count(command->reserve.token.no)] = check->reference.primary.timeline.no;
    if (check->reference.policy.durability == DURABILITY_ASYNC)
        check->async = true;
    if (command->kind == COMMAND_SWITCHOVER)
        check->switchover_until_us = world->now_us + ((int64_t)command->switchover.timeout_ms + 15000) * MS;
    else if (check->reference.operation.kind == OPERATION_NONE)
        check->switchover_until_us = 0;
    if (command->kind != COMMAND_JOIN && command->kind != COMMAND_REGISTER)
        fault_strike(host);
}

/* The first host that applies an entry defines what is committed. Every other host must apply the same entry. */
void check_before_apply(struct host *host, uint64_t index, uint32_t entry)
{
    struct world *world = host->world;
    struct check *check = &world->check;
    struct command command;
    struct err err = { 0 };

    if (host->epoch != check->epoch)
        return;
    if (index >= INDEXES_MAX) {
        check_fail(world, "CIRCLE", "proposals without end");
        return;
    }
    if (check->committed[index] != 0) {
        if (check->committed[index] != entry + 1)
            check_fail(world, "RAFT", "n%u applies another entry %" PRIu64, host->index + 1, index);
        return;
    }
    check->committed[index] = entry + 1;
    check->reference_index = index;
    const struct entry *bytes = &world->entries[entry];
    if (command_decode(world->store + bytes->at, bytes->length, &command, &err) < 0)
        check_fail(world, "STATE", "entry %" PRIu64 " cannot be read: %s", index, err.text);
    else
        on_commit(host, &command);
    if (index % 8 == 0)
        check->hashes[index] = state_hash(&check->reference);
    if (index % 8 == 0 && profile_has(world, FAMILY_UNTRUSTED, false)) {
        struct cluster blanked;
        cluster_copy(&blanked, &check->reference);
        blank_cluster(&blanked);
        check->blanked_hashes[index] = state_hash(&blanked);
    }
}

static void note_token(struct host *host)
{
    uint64_t *seen = &host->world->check.token_seen[host->index];

    if (host->manager.cluster.token.no > *seen)
        *seen = host->manager.cluster.token.no;
}

void check_applied(struct host *host, uint64_t index)
{
    struct check *check = &host->world->check;

    if (host->epoch != check->epoch)
        return;
    const uint64_t *hashes = untrusted_host(host) ? check->blanked_hashes : check->hashes;
    if (index < INDEXES_MAX && check->hashes[index] != 0 && hashes[index] != state_hash(&host->manager.cluster))
        check_fail(host->world, "STATE", "n%u differs after entry %" PRIu64, host->index + 1, index);
    note_token(host);
}

void check_restored(struct host *host, uint64_t index)
{
    check_applied(host, index);
}

void check_made_alone(const struct host *host)
{
    const struct raft_node *raft = &host->raft;
    struct check *check = &host->world->check;

    if (!epoch_prevails(host->epoch, check->epoch))
        return;
    check->epoch = host->epoch;
    log_read(host, &check->reference);
    check_generation(host->world);
    check->reference_index = raft->last;
    memset(check->token_owner, 0, sizeof check->token_owner);
    memset(check->leader_of, 0, sizeof check->leader_of);
    memset(check->hashes, 0, sizeof check->hashes);
    for (uint64_t index = raft->snapshot.index + 1; index < INDEXES_MAX; index++)
        check->committed[index] = index <= raft->last ? raft->log[index - raft->first] + 1 : 0;
}

void check_daemon_started(struct host *host)
{
    struct check *check = &host->world->check;

    check->last_node_why[host->index] = WHY_COUNT;
    check->last_lead_why[host->index] = WHY_COUNT;
}

/* -- leases ------------------------------------------------------------------------------------------------------- */

static bool check_waives_writers(const struct world *world)
{
    return world->profile.policy.fence_wait == FENCE_WAIT_NONE;
}

void check_asked(struct host *host, const struct lease_ask *ask)
{
    int64_t end_us = host->manager.node.lease.sent_us + ask->length_us - ask->length_us / LEASE_DRIFT;
    struct told_round *round = &host->rounds[host->round_count % ROUNDS_KEPT];

    if (host->round_count > 0 && host->rounds[(host->round_count - 1) % ROUNDS_KEPT].end_us == end_us)
        return;
    host->round_count++;
    *round = (struct told_round){ end_us, ask->lsn.at };
    /* The holder says that it does not know its position: then all WAL that its server has counts. */
    if (ask->lsn.at == LAG_BLIND)
        round->lsn = host->server.wal.end;
}

/* The lease has just been renewed. Notes the position that this renewal reported. */
static void note_told(struct host *host)
{
    for (uint32_t i = 0; i < ROUNDS_KEPT; i++)
        if (host->rounds[i].end_us == host->manager.node.lease.end_us && host->rounds[i].lsn != 0)
            host->world->check.told_lsn[host->index] = host->rounds[i].lsn;
}

static void check_lease(struct host *host)
{
    struct world *world = host->world;
    struct check *check = &world->check;
    const struct manager *manager = &host->manager;
    int64_t *until_us = &check->lease_until_us[host->index];

    if (!lease_valid(&manager->node.lease, &manager->cluster, clock_of(host))) {
        *until_us = 0;
        return;
    }
    *until_us = world->now_us + clock_until(host, manager->node.lease.end_us);
    check->lease_boot[host->index] = host->boot;
    /* The daemon before this one had a longer lease. It has ended, now that the guard has this deadline (G1.10). */
    if (*until_us + SLACK_US < check->lease_end_us[host->index] && host->guard.alive &&
        host->guard.mode == WISH_PRIMARY && host->guard.kill_at_us <= manager->node.lease.end_us)
        check->lease_end_us[host->index] = 0;
    /* A renewal: a new end, not the same end computed anew. */
    if (*until_us > check->lease_end_us[host->index] + SLACK_US || check->lease_end_us[host->index] == UNMANAGED_US) {
        check->lease_end_us[host->index] = *until_us;
        note_told(host);
    }
    if (manager->cluster.token.no < check->token_seen[host->index])
        check_fail(world, "G2", "n%u holds a lease on token %" PRIu64 " and had applied %" PRIu64, host->index + 1,
                   manager->cluster.token.no, check->token_seen[host->index]);
    for (uint32_t i = 0; i < world->profile.hosts; i++)
        if (i != host->index && check->lease_until_us[i] > world->now_us + SLACK_US && !check_waives_writers(world) &&
            !anew_is_waived(host) && !anew_is_waived(&world->hosts[i]))
            check_fail(world, "G1",
                       "n%u holds a lease on token %" PRIu64 ", and n%u's is valid for %" PRId64 " us more",
                       host->index + 1, manager->cluster.token.no, i + 1, check->lease_until_us[i] - world->now_us);
}

/* A host that serves writes has the virtual address, and no host has it for longer than its lease. */
static void check_address(struct host *host)
{
    const struct manager *manager = &host->manager;
    int64_t until_us = node_address_until_us(&manager->node, &manager->cluster, clock_of(host));
    bool has = until_us > clock_of(host);

    if (!has && until_us != ADDRESS_AS_BEFORE && manager->cluster.pause != PAUSE_ENDING &&
        manager_serves_writes(manager, clock_of(host)))
        check_fail(host->world, "LIVE", "n%u serves writes without the virtual address", host->index + 1);
    if (has && manager->cluster.pause != PAUSE_ON && !anew_is_waived(host) &&
        clock_until(host, until_us) > host->world->check.lease_end_us[host->index] - host->world->now_us + 2 * SLACK_US)
        check_fail(host->world, "G1", "n%u has the virtual address for longer than its lease", host->index + 1);
}

/* A daemon that has no HELLO yet takes a pause in its Raft log for real, agreed or not (core/node/gate/unguarded.h). */
static bool check_logs_pause(const struct host *host)
{
    const struct cluster *logged = manager_known_cluster(&host->manager);

    return !host->manager.node.hello && logged->pause != PAUSE_OFF && host->world->check.reference.pause != PAUSE_OFF;
}

static void check_gate(const struct host *host)
{
    const struct node_plan *plan = &host->manager.node_plan;

    if (plan->withheld == ACT_PROMOTE || plan->withheld == ACT_START_PRIMARY)
        check_fail(host->world, "GATE", "only the final gate has kept n%u from the action %s: %s", host->index + 1,
                   act_name(plan->withheld), plan->waiting);
}

void check_cranked(struct host *host)
{
    struct check *check = &host->world->check;
    enum why node = host->manager.node_plan.why;
    enum why lead = host->manager.leader_plan.why;

    if (check->last_node_why[host->index] != node)
        check->node_why[node]++;
    if (check->last_lead_why[host->index] != lead)
        check->leader_why[lead]++;
    check->last_node_why[host->index] = node;
    check->last_lead_why[host->index] = lead;
    if (check_logs_pause(host))
        check->logged_pause_us[host->index] = host->world->now_us;
    check_lease(host);
    check_address(host);
    check_gate(host);
    last_copies_check_plan(host);
}

/* The guard begins guard_kill_time before the lease's end, or now. */
void check_guard(const struct host *host)
{
    const struct check *check = &host->world->check;
    int64_t kill_us = (int64_t)host->world->profile.policy.guard_kill_time_ms * MS;
    int64_t left_us = clock_until(host, host->guard.kill_at_us);
    int64_t lease_us = clock_until(host, host->manager.node.lease.end_us);
    int64_t end_us = check->lease_end_us[host->index];

    if (host->guard.mode == WISH_PRIMARY && left_us > 0)
        host->world->check.unguarded[host->index] = false;
    /* The manager may have renewed within this turn. */
    if (host->world->now_us + lease_us > end_us)
        end_us = host->world->now_us + lease_us;
    /* check_lease() ignores a renewal that adds less than SLACK_US, and the host's clock measures kill_us. */
    int64_t slack_us = 2 * SLACK_US + kill_us / LEASE_DRIFT;
    if (host->guard.mode == WISH_PRIMARY && left_us > 0 && host->world->now_us + left_us > end_us - kill_us + slack_us)
        check_fail(host->world, "G1", "n%u's guard would stop PostgreSQL too late for its lease", host->index + 1);
}

/*
 * After a host thaws, its server may write until the guard runs (docs/guarantees.md, Assumptions). With fence_wait =
 * none more is allowed.
 */
static bool check_has_just_thawed(const struct host *host)
{
    int64_t grace_us = (int64_t)host->world->profile.policy.guard_kill_time_ms * MS + THAW_LATE_US;

    return host->frozen_until_us != 0 && host->world->now_us < host->frozen_until_us + grace_us;
}

/*
 * After guard and daemon have died together, the server may write until the next daemon has run for lease_ttl, and
 * while failover is paused.
 */
static bool check_is_unguarded(const struct host *host)
{
    const struct world *world = host->world;
    int64_t lease_us = (int64_t)host->logged.policy.lease_ttl_ms * MS;
    int64_t held_us = host->paused_until_us > host->frozen_until_us ? host->paused_until_us : host->frozen_until_us;

    if (!world->check.unguarded[host->index])
        return false;
    if (check_logs_pause(host) || world->now_us < world->check.logged_pause_us[host->index] + lease_us)
        return true;
    return !host->daemon_up || world->now_us < held_us + lease_us ||
           clock_of(host) < host->manager.started_us + lease_us + lease_us / 2;
}

bool check_is_excused(const struct host *host)
{
    return check_has_just_thawed(host) || check_is_unguarded(host);
}

/* -- starts and promotions ---------------------------------------------------------------------------------------- */

static void check_permitted(struct host *host, struct token token, const char *what)
{
    struct world *world = host->world;
    const struct check *check = &world->check;
    uint64_t place = epoch_token_count(token.no);

    if (anew_is_waived(host))
        return;
    if (place >= TOKENS_MAX || check->token_owner[place] != host->node_id)
        check_fail(world, "G2", "n%u %s under token %" PRIu64 ", which is not its own", host->index + 1, what,
                   token.no);
    else if (token.no < check->token_seen[host->index])
        check_fail(world, "G2", "n%u %s under token %" PRIu64 " and had applied %" PRIu64, host->index + 1, what,
                   token.no, check->token_seen[host->index]);
}

void check_promote(struct host *host, const struct pg_action *action)
{
    check_permitted(host, action->token, "promotes");
    if (!host->world->check.failed && !anew_is_waived(host) &&
        host->world->check.token_timeline[epoch_token_count(action->token.no)] != action->timeline.no)
        check_fail(host->world, "G2", "n%u promotes to timeline %u, which was not reserved for it", host->index + 1,
                   action->timeline.no);
}

void check_start(struct host *host, bool as_primary)
{
    const struct cluster *cluster = &host->manager.cluster;

    if (!as_primary)
        return;
    check_source_writer(host);
    check_permitted(host, host->server.conf.token, "starts as primary");
    if (cluster->primary.permitted_at <= host->world->check.stopped_at[host->index])
        check_fail(host->world, "G2", "n%u starts as primary on a permission of before its stop", host->index + 1);
    host->world->check.restarts++;
}

void check_promoted(struct host *host, uint32_t timeline)
{
    struct check *check = &host->world->check;

    check->promotions++;
    if (check->timeline_used[timeline] && !host->world->misuse.acts)
        check_fail(host->world, "G2", "n%u promotes to timeline %u, which exists already", host->index + 1, timeline);
    check->timeline_used[timeline] = true;
    fault_strike(host);
}

void check_stopped(struct host *host)
{
    struct check *check = &host->world->check;

    check->stopped_at[host->index] = host->daemon_up ? host->manager.cluster.version : check->stopped_at[host->index];
}

static void check_alone(struct host *host)
{
    struct world *world = host->world;

    for (uint32_t i = 0; i < world->profile.data && !check_waives_writers(world) && !anew_is_waived(host); i++) {
        const struct host *other = &world->hosts[i];
        if (other != host && other->up && server_writable(other) && !host_frozen(other) && !anew_is_waived(other) &&
            !check_is_excused(other) && !check_is_excused(host) && !module_is_closed(other) && !module_is_closed(host))
            check_fail(world, "G1", "n%u and n%u are writable at once", host->index + 1, i + 1);
    }
}

void check_writable(struct host *host)
{
    struct world *world = host->world;
    struct check *check = &world->check;

    if (anew_is_waived(host) || !check_opens(host))
        return;
    /*
     * After a host thaws, its server may open for a moment under an older token. With fence_wait = none any server may.
     */
    if (host->server.conf.token.no < check->present_token && (check_is_excused(host) || check_waives_writers(world)))
        return;
    check->present = (int32_t)host->index;
    check->present_token = host->server.conf.token.no;
    check_alone(host);
    /* A pause is a lease without end. A start that began in one may outlast BEGIN_ANEW, which ends it. */
    bool paused = check->reference.pause != PAUSE_OFF ||
                  (host->guard.mode == WISH_PAUSED && cluster_awaits_first_election(&check->reference));
    if (check->lease_end_us[host->index] < world->now_us && !check_is_excused(host) && !paused)
        check_fail(world, "G1", "n%u becomes writable without a lease", host->index + 1);
    check_source_kept(host);
    check_loss(host);
}

void check_wrote(struct host *host)
{
    struct world *world = host->world;
    struct check *check = &world->check;
    bool paused = check->reference.pause != PAUSE_OFF || host->guard.mode == WISH_PAUSED;

    check->writes++;
    check_source_writer(host);
    if (anew_is_waived(host))
        return;
    check_alone(host);
    if (check->lease_end_us[host->index] == 0 || paused || world->now_us <= check->lease_end_us[host->index] + SLACK_US)
        return;
    if (check_is_excused(host))
        check_excuse(host, GAP_LATE_WRITE);
    else
        check_fail(world, "G1", "n%u writes %" PRId64 " us after its lease's end", host->index + 1,
                   world->now_us - check->lease_end_us[host->index]);
}
