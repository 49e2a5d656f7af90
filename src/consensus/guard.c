/*
 * guard.c - checks between libraft and its disk: a node that could not write its log or vote sends no more messages.
 * And checks between libraft and its peers: one forged message must not use up the terms.
 *
 * libraft 0.22 treats some failures as temporary. If segments cannot be allocated, it tries again, and so recovers from
 * a full disk by itself. It does not survive other failures: it continues after a failed write of term or vote, and it
 * asserts that snapshots can be written. After a failed write of an entry it starts the wrong timer (uv_append.c),
 * whose callback then crashes. This file turns each of these other failures into an orderly end with a reason, before a
 * message that relies on the failed write can reach another member. The process is then restarted, and libraft handles
 * a restart correctly.
 */
#include "consensus/private.h"

#include "base/blocking.h"
#include "base/file.h"
#include "base/memory.h"

#define LOOK_MS 500
#define ENOUGH_ROOM_BYTES (8u << 20)
#define WRITE_SLOW_MS 3000    /* a longer write is reported as a problem */
#define APPLY_WEDGED_MS 10000 /* an entry is committed but not applied, and no write is pending */

/*
 * A term grows by one with each election. 2^32 elections take more than a hundred years, so a larger step is forged or
 * damaged. If a majority wrote the term 2^64-1, no leader could be elected any more.
 */
#define TERM_STEP_MAX ((raft_term)1 << 32)
/* A member with an empty log has no term to compare with. It accepts its group's term, as long as that term can
 * still grow. */
#define TERM_FIRST_MAX ((raft_term)1 << 63)
#define FAR_TERM_TOLD_MS 60000
#define SET_BACK_REFUSALS 5 /* late answers do not come so often in a row, each LOOK_MS after the last */
#define SET_BACK_GAP_MS 10000

#define OF_IO(pointer) ((struct consensus *)(void *)((char *)(pointer)-offsetof(struct consensus, io)))

/* libraft syncs term and vote in the caller's thread. */
static int ballot_write(struct raft_io *io, int (*write)(struct raft_io *io, unsigned long long value),
                        unsigned long long value)
{
    blocking_begin();
    int failed = write(io, value);
    blocking_end();
    return failed;
}

static int set_term(struct raft_io *io, raft_term term)
{
    struct consensus *consensus = OF_IO(io);

    term = untrusted_own_term(consensus, term);
    /* Returns success also after a failure: an error makes libraft abort, and it is enough that this node sends
     * nothing. */
    if (!consensus->down && ballot_write(io, consensus->io_of_uv.set_term, term))
        consensus_down(consensus, "could not write the raft term: %s", io->errmsg);
    return 0;
}

static int set_vote(struct raft_io *io, raft_id id)
{
    struct consensus *consensus = OF_IO(io);

    if (!consensus->down && ballot_write(io, consensus->io_of_uv.set_vote, id))
        consensus_down(consensus, "could not write the raft vote: %s", io->errmsg);
    return 0;
}

/*
 * Answers a request for a vote. libraft refuses its vote where this member's own log says that it is a learner. But the
 * candidate's log may be later, and may say that this member has become a voter. If its vote is needed, no leader could
 * ever be elected again. Raft asks each server for its vote, whatever its own log says (dissertation 4.1).
 */
static void guard_vote(struct consensus *consensus, struct raft_io *io, struct raft_message *message)
{
    struct raft_configuration *members = &consensus->raft.configuration;

    for (unsigned i = 0; i < members->n; i++) {
        if (members->servers[i].id != consensus->id || members->servers[i].role != RAFT_STANDBY)
            continue;
        members->servers[i].role = RAFT_VOTER;
        consensus->receive(io, message);
        members->servers[i].role = RAFT_STANDBY; /* a vote does not change the members */
        return;
    }
    consensus->receive(io, message);
}

/* Each record of the trail names the last entry of a term. */
raft_term guard_term_at(const struct raft *raft, raft_index index)
{
    const struct raft_trail *trail = &raft->trail;

    if (index == trail->snapshot.index)
        return trail->snapshot.term;
    for (unsigned at = trail->front; at != trail->back && index > trail->offset; at = (at + 1) % trail->size)
        if (index <= trail->records[at].index)
            return trail->records[at].term;
    return 0;
}

/* A leader has another entry where this member has a committed one. libraft would free the message twice, and abort. */
static bool guard_is_split(const struct raft *raft, const struct raft_append_entries *append)
{
    for (unsigned i = 0; i <= append->n_entries && append->prev_log_index + i <= raft->commit_index; i++) {
        raft_term own = guard_term_at(raft, append->prev_log_index + i);
        if (own != 0 && own != (i > 0 ? append->entries[i - 1].term : append->prev_log_term))
            return append->term >= raft->current_term;
    }
    return false;
}

/* The entries may replace a configuration that is not known to be committed. guard_append() still needs it then. */
static void guard_receive_entries(struct consensus *consensus, struct raft_io *io, struct raft_message *message)
{
    const struct raft *raft = &consensus->raft;

    if (consensus->raft_phase == RAFT_OPEN && guard_is_split(raft, &message->append_entries)) {
        consensus_down(consensus,
                       "the Raft leader lacks entries that were committed here, so a member has broken its vote. If "
                       "this repeats at each start, stop raftmgrd and copy its data directory. Then run \"rmctl node "
                       "forget\", and join again");
        message->append_entries.term = 0; /* libraft refuses an old term */
    }
    if (raft->configuration_uncommitted_index != 0 &&
        raft_configuration_encode(&raft->configuration, &consensus->open_change) == 0)
        consensus->open_change_index = raft->configuration_uncommitted_index;
    consensus->receive(io, message);
    if (consensus->open_change_index != 0)
        raft_free(consensus->open_change.base);
    consensus->open_change_index = 0;
}

/* A member refuses entries, because it lacks earlier ones that it has confirmed to this leader. */
static bool guard_is_set_back(const struct raft *raft, const struct raft_message *message)
{
    const struct raft_append_entries_result *result = &message->append_entries_result;
    raft_index match;

    return message->type == RAFT_APPEND_ENTRIES_RESULT && result->rejected != 0 && result->term == raft->current_term &&
           raft->state == RAFT_LEADER && raft_match_index(raft, message->server_id, &match) == 0 &&
           (result->rejected <= match || result->last_log_index < match);
}

/*
 * The answer is late, or the member was restored from a backup. Then libraft would abort (progressMaybeDecrement()), so
 * the answer is dropped. If such answers go on, this term ends: the next leader sends the missing entries again.
 */
static void guard_receive_set_back(struct consensus *consensus, struct raft_io *io, struct raft_message *message)
{
    uint64_t since_last = uv_now(consensus->loop) - consensus->set_back_at;

    if (since_last < LOOK_MS)
        return;
    consensus->set_back_at = uv_now(consensus->loop);
    consensus->set_back_count = since_last < SET_BACK_GAP_MS ? consensus->set_back_count + 1 : 1;
    if (consensus->set_back_count < SET_BACK_REFUSALS || !untrusted_may_end_term(consensus, message->server_id))
        return;
    consensus->set_back_count = 0;
    message->append_entries_result.term++;
    consensus->receive(io, message);
}

/* libraft's handlers write the term of a message before they check the rest of it. */
static void guard_pass_on(struct raft_io *io, struct raft_message *message)
{
    struct consensus *consensus = OF_IO(io);
    raft_term own = consensus->raft.current_term;
    raft_term max = own ? own + TERM_STEP_MAX : TERM_FIRST_MAX;
    raft_term *term = &message->request_vote.term; /* each kind of message begins with a version and its term */

    if (*term > max) {
        consensus->far_term = *term;
        consensus->far_term_at = uv_now(consensus->loop);
        *term = 0; /* libraft refuses an old term, and frees the data of the message */
    }
    /* The stream proves server_id. libraft would give its vote to candidate_id. */
    if (message->type == RAFT_REQUEST_VOTE && message->request_vote.candidate_id != message->server_id) {
        if (consensus->callbacks.forged)
            consensus->callbacks.forged(consensus->callbacks.ctx, message->server_id,
                                        "a request for a vote in the name of another member");
        return;
    }
    if (message->type == RAFT_APPEND_ENTRIES || message->type == RAFT_INSTALL_SNAPSHOT)
        consensus->leader_heard_at = uv_now(consensus->loop);
    if (message->type == RAFT_REQUEST_VOTE)
        guard_vote(consensus, io, message);
    else if (message->type == RAFT_APPEND_ENTRIES)
        guard_receive_entries(consensus, io, message);
    else if (guard_is_set_back(&consensus->raft, message))
        guard_receive_set_back(consensus, io, message);
    else
        consensus->receive(io, message);
}

void guard_receive(struct raft_io *io, struct raft_message *message)
{
    untrusted_receive(OF_IO(io), message, guard_pass_on);
}

/* Returns no error, because that makes libraft abort. Raft treats a message that was not sent as lost, and repeats
 * it if needed. */
static int send_message(struct raft_io *io, struct raft_io_send *request, const struct raft_message *message,
                        raft_io_send_cb done)
{
    struct consensus *consensus = OF_IO(io);

    if (consensus->down || pace_says_nothing_new(consensus, message)) {
        done(request, RAFT_CANCELED);
        return 0;
    }
    int failed = untrusted_send(consensus, request, message, done);
    if (failed)
        done(request, failed);
    return 0;
}

/*
 * A leader appends a change only after the one before is committed. libraft 0.22.1 forgets that earlier one if the next
 * arrives before it is applied. If the next one were taken back, this member would count the voters from before both.
 */
static void guard_commit_change(struct consensus *consensus, const struct raft_buffer *bytes, raft_index index)
{
    struct raft *raft = &consensus->raft;
    struct raft_configuration members;

    if (raft_configuration_decode(bytes, &members) != 0) {
        consensus_down(consensus, "could not read the members in entry %llu of the raft log", index);
        return;
    }
    raft_configuration_close(&raft->configuration_committed);
    raft->configuration_committed = members;
    raft->configuration_committed_index = index;
}

/*
 * When a change of the members arrives behind other entries, libraft 0.22.1 notes it under the index of the first of
 * them (replicationAppend()). It would never see that change committed. As the leader, this member could then neither
 * change the members nor hand over. libraft calls this function before it applies any of the entries.
 */
static int guard_append(struct raft_io *io, struct raft_io_append *request, const struct raft_entry entries[],
                        unsigned count, raft_io_append_cb done)
{
    struct consensus *consensus = OF_IO(io);
    raft_index first = raft_last_index(&consensus->raft) + 1 - count;
    raft_index *change = &consensus->raft.configuration_uncommitted_index;
    const struct raft_buffer *earlier = &consensus->open_change;
    raft_index earlier_index = consensus->open_change_index < first ? consensus->open_change_index : 0;

    for (unsigned i = 0; i < count && *change >= first; i++) {
        if (entries[i].type != RAFT_CHANGE)
            continue;
        if (earlier_index != 0)
            guard_commit_change(consensus, earlier, earlier_index);
        earlier = &entries[i].buf;
        earlier_index = *change = first + i;
    }
    copies_keep(consensus, first, entries, count);
    fsm_keep(consensus, first, entries, count);
    return consensus->io_of_uv.append(io, request, entries, count, done);
}

struct snapshot_write {                  /* our request, which wraps libraft's */
    struct raft_io_snapshot_put request; /* must be first: libraft returns its address */
    struct consensus *consensus;
    struct raft_io_snapshot_put *theirs;
    raft_io_snapshot_put_cb done;
};

static void snapshot_written(struct raft_io_snapshot_put *request, int status)
{
    struct snapshot_write *write = (struct snapshot_write *)request;
    struct consensus *consensus = write->consensus;
    struct raft_io_snapshot_put *theirs = write->theirs;
    raft_io_snapshot_put_cb done = write->done;

    free(write);
    consensus->snapshot_since = 0;
    if (status && status != RAFT_CANCELED) {
        consensus_down(consensus, "could not write a snapshot: %s", raft_strerror(status));
        return; /* libraft would abort if done() reported this; the memory of its request is lost */
    }
    if (!status && consensus->raft.legacy.snapshot_taking && consensus->raft.legacy.snapshot_pending) {
        /* libraft 0.22.1 follows a null pointer here (legacy.c, takeSnapshotCb). */
        consensus_down(consensus,
                       "a snapshot arrived while another one was being written: the daemon restarts to load it");
        return;
    }
    done(theirs, status);
}

static int put_snapshot(struct raft_io *io, unsigned trailing, struct raft_io_snapshot_put *request,
                        const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb done)
{
    struct consensus *consensus = OF_IO(io);
    struct snapshot_write *write = memory_new(sizeof *write);

    write->consensus = consensus;
    write->theirs = request;
    write->done = done;
    int failed = consensus->io_of_uv.snapshot_put(io, trailing, &write->request, snapshot, snapshot_written);
    if (failed)
        free(write);
    else
        consensus->snapshot_since = uv_now(consensus->loop);
    return failed;
}

/* libraft reports a failed write of entries only by a line for its tracer, just before it starts the wrong timer.
 * The thread pool also writes such lines. */
static void guard_read_trace(struct raft_tracer *tracer, int type, const void *info)
{
    struct consensus *consensus = tracer->impl;
    const struct raft_tracer_info *line = info;
    static const char retry[] = "retry failed write";

    if (type == RAFT_TRACER_DIAGNOSTIC && strncmp(line->diagnostic.message, retry, sizeof retry - 1) == 0 &&
        pthread_equal(consensus->thread, pthread_self()))
        consensus_down(consensus, "could not write the raft log: %s", line->diagnostic.message + sizeof retry - 1);
}

void guard_io(struct consensus *consensus)
{
    consensus->thread = pthread_self();
    consensus->tracer = (struct raft_tracer){ .impl = consensus, .version = 2, .emit = guard_read_trace };
    raft_uv_set_tracer(&consensus->io, &consensus->tracer);
    consensus->io_of_uv = consensus->io;
    consensus->io.set_term = set_term;
    consensus->io.set_vote = set_vote;
    consensus->io.send = send_message;
    consensus->io.append = guard_append;
    consensus->io.snapshot_put = put_snapshot;
}

/* Sets consensus->problem while this member continues with a problem, and clears it when the problem is over. */
static void guard_report_problem(struct consensus *consensus, bool slow)
{
    bool far = consensus->far_term && uv_now(consensus->loop) - consensus->far_term_at < FAR_TERM_TOLD_MS;
    enum problem_kind kind = slow ? PROBLEM_SLOW_WRITE : far ? PROBLEM_FAR_TERM : PROBLEM_NONE;

    if (kind == consensus->problem_kind)
        return;
    consensus->problem_kind = kind;
    consensus->problem[0] = '\0';
    if (kind == PROBLEM_FAR_TERM) {
        (void)snprintf(consensus->problem, sizeof consensus->problem,
                       "a message with Raft term %llu was refused, because this member's term is %llu: another member "
                       "forges messages, or a member's state directory is damaged",
                       consensus->far_term, consensus->raft.current_term);
    } else if (slow) {
        unsigned long long free_bytes = file_room(consensus->directory, 0);
        (void)snprintf(
            consensus->problem, sizeof consensus->problem,
            "the raft log in '%s' cannot be written (%llu KiB free): %s, then the member continues automatically",
            consensus->directory, free_bytes / 1024,
            free_bytes < ENOUGH_ROOM_BYTES ? "free some disk space" : "repair its disk (\"dmesg\") or its quota");
    }
    consensus->changed = true;
    consensus_defer(consensus);
}

void guard_look(struct consensus *consensus)
{
    struct raft *raft = &consensus->raft;
    uint64_t now = uv_now(consensus->loop);

    if (now - consensus->looked_at < LOOK_MS)
        return;
    consensus->looked_at = now;
    if (raft->last_stored >= raft_last_index(raft))
        consensus->append_since = 0;
    else if (!consensus->append_since || raft->last_stored != consensus->seen_stored)
        consensus->append_since = now;
    consensus->seen_stored = raft->last_stored;
    uint64_t since = consensus->append_since;
    if (consensus->snapshot_since && (!since || consensus->snapshot_since < since))
        since = consensus->snapshot_since;
    guard_report_problem(consensus, since && now - since >= WRITE_SLOW_MS);

    if (raft->last_applied >= raft->commit_index || raft->last_applied != consensus->seen_applied || since)
        consensus->applied_at = now;
    consensus->seen_applied = raft->last_applied;
    if (now - consensus->applied_at > APPLY_WEDGED_MS)
        consensus_down(consensus, "entry %llu of the raft log is committed but has not been applied for %d s",
                       raft->last_applied + 1, APPLY_WEDGED_MS / 1000);
}
