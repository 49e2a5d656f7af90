/*
 * consensus.c - opens and closes libraft, reports the state of this member, and submits proposals. See consensus.h.
 *
 * libraft has no callback for a change of its role. So its state is compared before and after each poll of the loop: it
 * changes only in between, inside callbacks of the same loop. An idle handle delivers the callbacks to the caller, so
 * that they never run inside a call into libraft or into this module.
 */
#include "consensus/consensus.h"

#include "base/memory.h"
#include "base/rand.h"
#include "base/text.h"
#include "consensus/envelope.h"
#include "consensus/private.h"

#include <unistd.h>

#define DIRECTORY_BYTES_MAX 800
#define ELECTION_MS_MIN 150
#define ELECTION_MS_MAX 60000
#define HEARTBEAT_MS_MIN 20
#define SNAPSHOT_THRESHOLD 1024 /* entries since the last snapshot */
#define SNAPSHOT_TRAILING 512   /* entries kept before the snapshot, for members that lag a little */
#define SEGMENT_BYTES (1u << 20)
#define CONNECT_RETRY_MS 100
#define DISK_RETRY_MS 1000
#define INSTALL_SNAPSHOT_MS 2000 /* then libraft sends it again */
#define CATCH_UP_ROUNDS 4
#define LEADER_SILENT 3 /* in election timeouts; a voter begins an election after less than two */
#define CATCH_UP_ROUND_MS 5000
#define GIVE_WAY 4 /* in election timeouts: this leader steps down, and another member is elected */

static void consensus_deliver(uv_idle_t *idle);

void consensus_defer(struct consensus *consensus)
{
    if (!uv_is_closing((uv_handle_t *)&consensus->idle))
        (void)uv_idle_start(&consensus->idle, consensus_deliver);
}

void consensus_down(struct consensus *consensus, const char *format, ...)
{
    if (consensus->down)
        return;
    consensus->down = true;
    TEXT_PRINT_ARGUMENTS(consensus->problem, sizeof consensus->problem, format);
    consensus->changed = true;
    consensus_defer(consensus);
}

/* --- proposals --- */

static void proposal_settle(struct proposal *proposal, enum consensus_outcome outcome)
{
    struct consensus *consensus = proposal->consensus;

    proposal->outcome = outcome;
    proposal->next = NULL;
    *consensus->finished_end = proposal;
    consensus->finished_end = &proposal->next;
    consensus_defer(consensus);
}

static void proposal_applied(struct raft_apply *request, int status, void *result)
{
    struct proposal *proposal = request->data;

    (void)result;
    proposal->consensus->in_flight--;
    proposal_settle(proposal, status ? CONSENSUS_UNKNOWN : CONSENSUS_COMMITTED);
}

static void proposal_report_finished(struct consensus *consensus)
{
    struct proposal *proposal;

    while ((proposal = consensus->finished)) {
        struct proposal told = *proposal;
        consensus->finished = proposal->next;
        if (!consensus->finished)
            consensus->finished_end = &consensus->finished;
        free(proposal);
        if (told.done)
            told.done(told.ctx, told.outcome);
    }
}

static bool may_propose(struct consensus *consensus)
{
    struct raft *raft = &consensus->raft;

    return consensus->raft_phase == RAFT_OPEN && !consensus->down && !consensus->closing &&
           raft_state(raft) == RAFT_LEADER && raft_transferee(raft) == 0 &&
           consensus->leading_term == raft->current_term && consensus->in_flight < CONSENSUS_IN_FLIGHT_MAX;
}

/* Hands the proposal to libraft, or settles it. */
static void proposal_submit(struct proposal *proposal, const uint8_t *bytes, size_t length)
{
    struct consensus *consensus = proposal->consensus;
    struct raft_buffer buffer = { .len = entry_size(length) };

    buffer.base = raft_malloc(buffer.len);
    if (!buffer.base)
        abort();
    entry_encode(buffer.base, bytes, length);
    proposal->request.data = proposal;
    int status = raft_apply(&consensus->raft, &proposal->request, &buffer, 1, proposal_applied);
    if (status == RAFT_NOTLEADER || status == RAFT_NOSPACE) {
        /* libraft refused the request before it took the buffer (client.c, ClientSubmit): the buffer is still ours. */
        raft_free(buffer.base);
        proposal_settle(proposal, CONSENSUS_REFUSED);
    } else if (status) {
        /* libraft failed halfway, and may have freed the buffer or not. So the buffer is not freed here. */
        consensus_down(consensus, "libraft could not take an entry: %s", raft_strerror(status));
        proposal_settle(proposal, CONSENSUS_UNKNOWN);
    } else {
        consensus->in_flight++;
    }
}

void consensus_propose(struct consensus *consensus, const uint8_t *bytes, size_t length,
                       void (*done)(void *ctx, enum consensus_outcome outcome), void *ctx)
{
    struct proposal *proposal = memory_new(sizeof *proposal);

    proposal->consensus = consensus;
    proposal->done = done;
    proposal->ctx = ctx;
    if (may_propose(consensus) && length <= CONSENSUS_PROPOSAL_BYTES_MAX)
        proposal_submit(proposal, bytes, length);
    else
        proposal_settle(proposal, CONSENSUS_REFUSED);
}

void consensus_flush(struct consensus *consensus)
{
    consensus_propose(consensus, NULL, 0, NULL, NULL);
}

/* --- what we are now --- */

struct barrier {
    struct raft_barrier request; /* data: consensus */
    uint64_t term;
};

static void barrier_applied(struct raft_barrier *request, int status)
{
    struct barrier *barrier = (struct barrier *)request;
    struct consensus *consensus = request->data;

    if (status == 0) {
        consensus->leading_term = barrier->term;
        consensus->changed = true;
        consensus_defer(consensus);
    }
    free(barrier);
}

/* A new leader knows the commit index only after an entry of its own term is committed (Raft's dissertation, 6.4). */
static void barrier_request(struct consensus *consensus)
{
    struct barrier *barrier = memory_new(sizeof *barrier);

    consensus->barrier_term = consensus->raft.current_term;
    barrier->term = consensus->raft.current_term;
    barrier->request.data = consensus;
    if (raft_barrier(&consensus->raft, &barrier->request, barrier_applied) == 0)
        return;
    free(barrier);
    consensus_down(consensus, "libraft could not begin a term as leader");
}

/* libraft forgets a silent leader when it begins an election, and a learner begins none. */
static uint64_t leader_of(struct consensus *consensus)
{
    raft_id id = 0;
    const char *address;

    if (raft_state(&consensus->raft) == RAFT_LEADER)
        return consensus->id; /* libraft does not name the leader while leadership is handed over */
    if (uv_now(consensus->loop) - consensus->leader_heard_at > consensus->raft.election_timeout * LEADER_SILENT)
        return 0;
    raft_leader(&consensus->raft, &id, &address);
    return id;
}

/* Compares libraft's state with the last known state, and reports changes. */
static void consensus_check_changes(struct consensus *consensus)
{
    struct raft *raft = &consensus->raft;
    bool moved =
        consensus->change.active && !consensus->change.told && uv_now(consensus->loop) >= consensus->change.deadline_at;

    if (consensus->raft_phase != RAFT_OPEN || consensus->down)
        return;
    int state = (int)raft_state(raft);
    uint64_t leader = leader_of(consensus);
    uint64_t configuration = raft->configuration_uncommitted_index ? raft->configuration_uncommitted_index
                                                                   : raft->configuration_committed_index;
    if (state == RAFT_UNAVAILABLE) {
        consensus_down(consensus, "libraft has stopped: %s", raft_errmsg(raft));
        return;
    }
    if (state != consensus->seen_state || raft->current_term != consensus->seen_term ||
        leader != consensus->seen_leader) {
        consensus->seen_state = state;
        consensus->seen_term = raft->current_term;
        consensus->seen_leader = leader;
        consensus->changed = true;
    }
    bool uncommitted = raft->configuration_uncommitted_index != 0;
    if (configuration != consensus->seen_configuration || raft->configuration.n != consensus->seen_members ||
        uncommitted != consensus->seen_uncommitted) {
        consensus->seen_configuration = configuration;
        consensus->seen_uncommitted = uncommitted;
        consensus->seen_members = raft->configuration.n;
        consensus->changed = true;
    }
    if (state == RAFT_LEADER && consensus->barrier_term != raft->current_term)
        barrier_request(consensus);
    guard_look(consensus);
    committed_keep(consensus);
    transport_keep_open(consensus);
    if (consensus->changed || moved)
        consensus_defer(consensus);
}

static void before_poll(uv_prepare_t *prepare)
{
    struct consensus *consensus = prepare->data;

    consensus_check_changes(consensus);
    if (consensus->raft_phase == RAFT_OPEN)
        pace_arm(consensus);
}

static void after_poll(uv_check_t *check)
{
    consensus_check_changes(check->data);
}

static enum consensus_role role_now(const struct consensus *consensus)
{
    if (consensus->down || consensus->raft_phase != RAFT_OPEN)
        return CONSENSUS_DOWN;
    switch (consensus->raft.state) {
    case RAFT_LEADER:
        return consensus->leading_term == consensus->raft.current_term ? CONSENSUS_LEADER : CONSENSUS_LEADER_PENDING;
    case RAFT_CANDIDATE:
        return CONSENSUS_CANDIDATE;
    default:
        return CONSENSUS_FOLLOWER;
    }
}

static enum consensus_member_role member_role(int role)
{
    return role == RAFT_VOTER ? CONSENSUS_VOTER : role == RAFT_STANDBY ? CONSENSUS_LEARNER : CONSENSUS_SPARE;
}

static uint64_t member_stored(const struct consensus *consensus, raft_id id)
{
    raft_index match = 0;

    if (id == consensus->id)
        return consensus->raft.last_stored;
    return consensus->raft.state == RAFT_LEADER && raft_match_index(&consensus->raft, id, &match) == 0 ? match : 0;
}

void consensus_status(const struct consensus *consensus, struct consensus_status *ret_status)
{
    const struct raft *raft = &consensus->raft;

    *ret_status = (struct consensus_status){ .role = role_now(consensus), .outdated = consensus->outdated };
    (void)text_copy(ret_status->problem, sizeof ret_status->problem, consensus->problem);
    if (consensus->raft_phase != RAFT_OPEN)
        return;
    ret_status->term = raft->current_term;
    ret_status->leader_id = consensus->down ? 0 : consensus->seen_leader;
    ret_status->last_index = raft_last_index((struct raft *)raft); /* it only reads */
    ret_status->commit_index = raft->commit_index;
    ret_status->applied_index = raft->last_applied;
    ret_status->unwritten = raft->last_stored < raft->last_applied;
    ret_status->changing = consensus->change.active || raft->transfer || raft->configuration_uncommitted_index;
    for (unsigned i = 0; i < raft->configuration.n && i < CONSENSUS_MEMBERS_MAX; i++) {
        struct consensus_member_status *member = &ret_status->members[ret_status->member_count++];
        member->id = raft->configuration.servers[i].id;
        member->stored = member_stored(consensus, member->id);
        member->role = member_role(raft->configuration.servers[i].role);
        (void)text_copy(member->address, sizeof member->address, raft->configuration.servers[i].address);
    }
}

static void transfer_ended(struct raft_transfer *request)
{
    struct consensus *consensus = request->data;

    consensus->changed = true;
    consensus_defer(consensus);
}

int consensus_transfer(struct consensus *consensus, uint64_t id, struct err *err)
{
    struct consensus_status status;

    consensus_status(consensus, &status);
    if (status.role != CONSENSUS_LEADER && status.role != CONSENSUS_LEADER_PENDING)
        return err_set(err, ERR_NOT_LEADER, "this node is not the Raft leader");
    if (status.changing)
        return err_set(err, ERR_REFUSED, "the Raft members or the leader are being changed: try again later");
    if (id != 0 && untrusted_is(consensus, id)) {
        consensus->untrusted.silent_until = uv_now(consensus->loop) + GIVE_WAY * consensus->raft.election_timeout;
        return 0;
    }
    raft_id next = id != 0 ? id : untrusted_find_successor(consensus);
    consensus->transfer = (struct raft_transfer){ .data = consensus };
    int failed = next ? raft_transfer(&consensus->raft, &consensus->transfer, next, transfer_ended) : RAFT_NOTFOUND;
    if (failed == RAFT_BADID || failed == RAFT_NOTFOUND)
        return err_set(err, ERR_NOT_FOUND, "there is no other voter%s to hand leadership to", id ? " of that id" : "");
    return failed ? err_set(err, ERR_REFUSED, "%s", raft_strerror(failed)) : 0;
}

/* --- opening and closing --- */

static void consensus_free(struct consensus *consensus)
{
    if (consensus->lock_fd >= 0)
        (void)close(consensus->lock_fd);
    committed_release(consensus);
    copies_release(consensus);
    fsm_release(consensus, UINT64_MAX);
    free(consensus->directory);
    free(consensus->address);
    free(consensus);
}

static void handle_closed(uv_handle_t *handle)
{
    struct consensus *consensus = handle->data;

    if (--consensus->handles > 0)
        return;
    void (*closed)(void *ctx) = consensus->closed;
    void *ctx = consensus->closed_ctx;
    proposal_report_finished(consensus);
    members_close(consensus);
    consensus_free(consensus);
    if (closed)
        closed(ctx);
}

static void close_handles(struct consensus *consensus)
{
    uv_close((uv_handle_t *)&consensus->idle, handle_closed);
    uv_close((uv_handle_t *)&consensus->prepare, handle_closed);
    uv_close((uv_handle_t *)&consensus->check, handle_closed);
    uv_close((uv_handle_t *)&consensus->timer, handle_closed);
}

static void raft_closed(struct raft *raft)
{
    struct consensus *consensus = raft->data;

    raft_uv_close(&consensus->io);
    consensus->raft_phase = RAFT_CLOSED;
    if (consensus->closing)
        close_handles(consensus);
}

static void close_raft(struct consensus *consensus)
{
    consensus->raft_phase = RAFT_CLOSING;
    raft_close(&consensus->raft, raft_closed);
}

void consensus_close(struct consensus *consensus, void (*done)(void *ctx), void *ctx)
{
    assert(!consensus->closing);
    consensus->closing = true;
    consensus->closed = done;
    consensus->closed_ctx = ctx;
    if (consensus->raft_phase == RAFT_OPEN)
        close_raft(consensus);
    else if (consensus->raft_phase == RAFT_CLOSED)
        close_handles(consensus);
}

/* Calls the caller's pending callbacks. Only apply, snapshot, restore and dial are called elsewhere. */
static void consensus_deliver(uv_idle_t *idle)
{
    struct consensus *consensus = idle->data;

    (void)uv_idle_stop(idle);
    /* libraft is not reliable after a failed write, so it is closed at once. */
    if (consensus->down && consensus->raft_phase == RAFT_OPEN)
        close_raft(consensus);
    proposal_report_finished(consensus);
    members_proceed(consensus);
    if (consensus->changed && !consensus->closing) {
        consensus->changed = false;
        consensus->callbacks.changed(consensus->callbacks.ctx);
    }
}

static int check_config(const struct consensus_config *config, struct err *err)
{
    unsigned election_ms = config->election_timeout_ms;
    unsigned heartbeat_ms = config->heartbeat_ms;

    if (config->id == 0)
        return err_set(err, ERR_CONFIG, "a raft member needs an id other than 0");
    if (election_ms < ELECTION_MS_MIN || election_ms > ELECTION_MS_MAX)
        return err_set(err, ERR_CONFIG, "a raft election timeout of %u ms is not between %d and %d", election_ms,
                       ELECTION_MS_MIN, ELECTION_MS_MAX);
    if (heartbeat_ms < HEARTBEAT_MS_MIN || heartbeat_ms > election_ms / 3)
        return err_set(err, ERR_CONFIG,
                       "a raft heartbeat of %u ms is not between %d and a third of the election "
                       "timeout (%u)",
                       heartbeat_ms, HEARTBEAT_MS_MIN, election_ms / 3);
    if (strlen(config->directory) > DIRECTORY_BYTES_MAX || strlen(config->address) >= CONSENSUS_ADDRESS_MAX)
        return err_set(err, ERR_CONFIG, "the raft directory or address is too long");
    return 0;
}

static void init_handles(struct consensus *consensus)
{
    (void)uv_prepare_init(consensus->loop, &consensus->prepare);
    (void)uv_check_init(consensus->loop, &consensus->check);
    (void)uv_idle_init(consensus->loop, &consensus->idle);
    consensus->prepare.data = consensus->check.data = consensus->idle.data = consensus;
    pace_init(consensus);
    consensus->handles = 4;
    (void)uv_prepare_start(&consensus->prepare, before_poll);
    (void)uv_check_start(&consensus->check, after_poll);
}

/* Opens libraft on the locked directory. After a failure raft_phase says whether libraft must still be closed. */
static int start_raft(struct consensus *consensus, const struct consensus_config *config, struct err *err)
{
    struct raft *raft = &consensus->raft;
    struct raft_io *io = &consensus->io;

    fsm_init(consensus);
    transport_init(consensus);
    int status = raft_uv_init(io, consensus->loop, consensus->directory, &consensus->transport);
    if (status)
        return store_failure(consensus->directory, status, io->errmsg, err);
    raft_uv_set_auto_recovery(io, false);
    raft_uv_set_segment_size(io, SEGMENT_BYTES);
    raft_uv_set_connect_retry_delay(io, CONNECT_RETRY_MS);
    raft_uv_set_disk_retry(io, DISK_RETRY_MS);
    guard_io(consensus);
    pace_io(consensus);
    fsm_io(consensus);
    status = raft_init(raft, io, &consensus->fsm, consensus->id, consensus->address);
    if (status) {
        int failed = store_failure(consensus->directory, status, raft_errmsg(raft), err);
        raft_uv_close(io);
        return failed;
    }
    raft->data = consensus;
    raft->tracer = NULL; /* libraft's own tracer formats a line for every heartbeat and then drops it */
    consensus->raft_phase = RAFT_OPEN;
    raft_seed(raft, (unsigned)rand_identity()); /* members that start together need different election timeouts */
    raft_set_election_timeout(raft, config->election_timeout_ms);
    raft_set_heartbeat_timeout(raft, config->heartbeat_ms);
    raft_set_install_snapshot_timeout(raft, INSTALL_SNAPSHOT_MS);
    raft_set_pre_vote(raft, true);
    raft_set_snapshot_threshold(raft, SNAPSHOT_THRESHOLD);
    raft_set_snapshot_trailing(raft, SNAPSHOT_TRAILING);
    raft_set_max_catch_up_rounds(raft, CATCH_UP_ROUNDS);
    raft_set_max_catch_up_round_duration(raft, CATCH_UP_ROUND_MS);
    /* Our segments are smaller than libraft's default threshold. Also, with any threshold, a leader that is elected
     * on a full disk aborts. */
    raft_set_capacity_threshold(raft, 0);
    status = raft_start(raft);
    if (!status && !consensus->down)
        return 0;
    if (consensus->down && status == RAFT_MALFORMED && !consensus->outdated) /* fsm_restore() has refused it */
        return store_failure(consensus->directory, status, consensus->problem, err);
    if (consensus->down)
        return err_set(err, ERR_CORRUPT, "%s", consensus->problem);
    return store_failure(consensus->directory, status, raft_errmsg(raft), err);
}

void consensus_set_timing(struct consensus *consensus, unsigned election_timeout_ms, unsigned heartbeat_ms)
{
    struct raft *raft = &consensus->raft;

    if (consensus->down || consensus->closing || election_timeout_ms < ELECTION_MS_MIN ||
        election_timeout_ms > ELECTION_MS_MAX || heartbeat_ms < HEARTBEAT_MS_MIN ||
        heartbeat_ms > election_timeout_ms / 3)
        return;
    /* Each call of raft_set_election_timeout draws a new random timeout, and so puts off an election. */
    if (raft->election_timeout != election_timeout_ms)
        raft_set_election_timeout(raft, election_timeout_ms);
    if (raft->heartbeat_timeout != heartbeat_ms)
        raft_set_heartbeat_timeout(raft, heartbeat_ms);
}

int consensus_open(struct consensus **ret_consensus, uv_loop_t *loop, const struct consensus_config *config,
                   const struct consensus_callbacks *callbacks, struct err *err)
{
    struct consensus *consensus;
    int lock_fd;
    int failed = check_config(config, err);

    if (!failed)
        failed = store_lock(config->directory, &lock_fd, err);
    if (failed)
        return failed;
    failed = store_check(config->directory, err);
    if (failed) {
        (void)close(lock_fd);
        return failed;
    }
    consensus = memory_new(sizeof *consensus);
    consensus->loop = loop;
    consensus->callbacks = *callbacks;
    consensus->id = config->id;
    consensus->lock_fd = lock_fd;
    consensus->directory = strdup(config->directory);
    consensus->address = strdup(config->address);
    if (!consensus->directory || !consensus->address)
        abort();
    consensus->finished_end = &consensus->finished;
    consensus->seen_state = -1;
    consensus->applied_at = uv_now(loop);
    consensus->eager_until = config->has_led ? uv_now(loop) + config->election_timeout_ms : 0;
    init_handles(consensus);
    failed = start_raft(consensus, config, err);
    if (failed) {
        consensus_close(consensus, NULL, NULL);
        return failed;
    }
    consensus_check_changes(consensus);
    *ret_consensus = consensus;
    return 0;
}
