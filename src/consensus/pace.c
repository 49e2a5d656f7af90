/*
 * pace.c - decides when libraft's timer runs, and which heartbeats need not be sent. An idle member sleeps.
 *
 * libraft's own timer ticks at each heartbeat on every member. A follower has nothing to do then, because the leader's
 * heartbeats put off its election. Here the timer of a follower ends exactly at its election timeout. So its election
 * is not late by up to a heartbeat, and does not begin together with another member's.
 *
 * A heartbeat has two tasks: it carries the newest commit index, and it shows that the leader is alive. A new commit
 * index is never delayed. For the second task a few heartbeats in an election timeout are enough, however often libraft
 * requests them. A leader whose followers know everything sleeps until the next of these.
 */
#include "consensus/private.h"

#include <limits.h>

#define REPEATS_PER_ELECTION_TIMEOUT 5 /* heartbeats in an election timeout: a few may be lost */
#define EAGER_EVERY_MS 20

#define OF_IO(pointer) ((struct consensus *)(void *)((char *)(pointer)-offsetof(struct consensus, io)))

/* A former leader has just restarted. A pre-vote changes nothing, and members that have a leader refuse it. */
static bool pace_is_eager(const struct consensus *consensus)
{
    const struct raft *raft = &consensus->raft;

    return uv_now(consensus->loop) < consensus->eager_until &&
           (raft->state == RAFT_FOLLOWER ? raft->follower_state.current_leader.id == 0
                                         : raft->state == RAFT_CANDIDATE && raft->candidate_state.in_pre_vote);
}

/*
 * A candidate that has lost asks for pre-votes again. libraft would raise its term at each timeout. A member that is
 * cut off at that moment would depose the leader when it is back, or be refused for its term (guard.c).
 */
static void pace_repeat_pre_vote(struct consensus *consensus)
{
    struct raft *raft = &consensus->raft;

    if (raft->state != RAFT_CANDIDATE || uv_now(consensus->loop) < raft_timeout(raft))
        return;
    raft->candidate_state.in_pre_vote = true;
    raft->candidate_state.disrupt_leader = false;
}

static void pace_tick(uv_timer_t *timer)
{
    struct consensus *consensus = timer->data;

    consensus->ticked_at = uv_now(consensus->loop);
    consensus->tick_due_at = 0;
    if (pace_is_eager(consensus))
        consensus->raft.election_timer_start = 0;
    if (!consensus->tick || consensus->raft_phase != RAFT_OPEN)
        return;
    pace_repeat_pre_vote(consensus);
    consensus->tick(&consensus->io);
}

static int pace_start(struct raft_io *io, unsigned period_ms, raft_io_tick_cb tick_libraft, raft_io_recv_cb receive)
{
    struct consensus *consensus = OF_IO(io);

    (void)period_ms; /* the period of libraft's own timer, which is not used */
    consensus->tick = tick_libraft;
    consensus->receive = receive;
    return consensus->io_of_uv.start(io, UINT_MAX, tick_libraft, guard_receive);
}

/* When a heartbeat has to be repeated to this member; 0: it may have something to learn. */
static uint64_t pace_repeat_at(const struct consensus *consensus, raft_id id)
{
    const struct raft *raft = &consensus->raft;

    for (size_t i = 0; i < CONSENSUS_MEMBERS_MAX; i++) {
        const struct appended *appended = &consensus->appended[i];
        if (appended->to == id && appended->term == raft->current_term &&
            appended->prev_log_index == raft->commit_index && appended->leader_commit == raft->commit_index)
            return appended->at + raft->election_timeout / REPEATS_PER_ELECTION_TIMEOUT;
    }
    return 0;
}

uint64_t pace_leader_due_at(const struct consensus *consensus, raft_index last_index)
{
    const struct raft *raft = &consensus->raft;
    uint64_t soonest = consensus->ticked_at + raft->heartbeat_timeout;
    uint64_t due = consensus->ticked_at + raft->election_timeout / REPEATS_PER_ELECTION_TIMEOUT;

    if (last_index != raft->commit_index || raft->transfer || consensus->change.active)
        return soonest;
    for (unsigned i = 0; i < raft->configuration.n; i++) {
        const struct raft_server *server = &raft->configuration.servers[i];
        if (server->id == consensus->id || server->role == RAFT_SPARE)
            continue;
        uint64_t repeat_at = pace_repeat_at(consensus, server->id);
        due = repeat_at < due ? repeat_at : due;
    }
    return due > soonest ? due : soonest;
}

/* When libraft must run next, by uv_now(). */
static uint64_t pace_due_at(struct consensus *consensus)
{
    struct raft *raft = &consensus->raft;

    if (raft->state == RAFT_LEADER)
        return pace_leader_due_at(consensus, raft_last_index(raft));
    return pace_is_eager(consensus) ? consensus->ticked_at + EAGER_EVERY_MS : raft_timeout(raft);
}

void pace_arm(struct consensus *consensus)
{
    uint64_t due = pace_due_at(consensus);
    uint64_t now = uv_now(consensus->loop);

    if (!consensus->tick || due == consensus->tick_due_at)
        return;
    consensus->tick_due_at = due;
    (void)uv_timer_start(&consensus->timer, pace_tick, due > now ? due - now : 0, 0);
}

/* The last AppendEntries to this member. For a member without one: the oldest entry, to be reused. */
static struct appended *appended_to(struct consensus *consensus, raft_id id)
{
    struct appended *oldest = &consensus->appended[0];

    for (size_t i = 0; i < CONSENSUS_MEMBERS_MAX; i++) {
        struct appended *appended = &consensus->appended[i];
        if (appended->to == id)
            return appended;
        if (appended->at < oldest->at)
            oldest = appended;
    }
    return oldest;
}

/* libraft sends heartbeats at its ticks, about a heartbeat apart. Each heartbeat is sent at the tick nearest to its
 * time. */
bool pace_says_nothing_new(struct consensus *consensus, const struct raft_message *message)
{
    const struct raft_append_entries *append = &message->append_entries;
    uint64_t now = uv_now(consensus->loop);
    uint64_t nearest_until = now + consensus->raft.heartbeat_timeout / 2;

    if (message->type != RAFT_APPEND_ENTRIES)
        return false;
    struct appended *appended = appended_to(consensus, message->server_id);
    if (append->n_entries == 0 && appended->to == message->server_id && append->term == appended->term &&
        append->prev_log_index == appended->prev_log_index && append->prev_log_term == appended->prev_log_term &&
        append->leader_commit == appended->leader_commit &&
        nearest_until - appended->at < consensus->raft.election_timeout / REPEATS_PER_ELECTION_TIMEOUT)
        return true;
    *appended = (struct appended){ .to = message->server_id,
                                   .term = append->term,
                                   .prev_log_index = append->prev_log_index,
                                   .prev_log_term = append->prev_log_term,
                                   .leader_commit = append->leader_commit,
                                   .at = now };
    return false;
}

void pace_init(struct consensus *consensus)
{
    (void)uv_timer_init(consensus->loop, &consensus->timer);
    consensus->timer.data = consensus;
}

void pace_io(struct consensus *consensus)
{
    consensus->io.start = pace_start;
}
