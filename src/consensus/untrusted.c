/* untrusted.c - which Raft messages an untrusted member sends, and which of its messages count (G10.1). */
#include "consensus/private.h"

#define TERM_EVERY 10 /* election timeouts: the trusted members have most of the time for their work */
#define REFUSAL_EVERY_MS 10
#define TERM_STEP 16000 /* so that it cannot use up the terms, or take two members far apart */

bool untrusted_is(const struct consensus *consensus, raft_id id)
{
    const struct consensus_trust *trust = &consensus->callbacks.trust;

    /* It may not have applied that yet, but its log lacks the secrets already. */
    if (id == consensus->id && consensus->untrusted.kept)
        return true;
    return trust->distrusts && trust->distrusts(trust->ctx, id);
}

static bool untrusted_is_any(const struct consensus *consensus)
{
    const struct raft_configuration *members = &consensus->raft.configuration;

    for (unsigned i = 0; i < members->n; i++)
        if (untrusted_is(consensus, members->servers[i].id))
            return true;
    return false;
}

raft_term untrusted_own_term(struct consensus *consensus, raft_term term)
{
    struct raft *raft = &consensus->raft;

    if (raft->state != RAFT_CANDIDATE || raft->candidate_state.in_pre_vote || !untrusted_is_any(consensus))
        return term;
    raft->current_term =
        term + (consensus->id % CONSENSUS_TERM_OWNERS + CONSENSUS_TERM_OWNERS - term % CONSENSUS_TERM_OWNERS) %
                   CONSENSUS_TERM_OWNERS;
    return raft->current_term;
}

static bool untrusted_is_answer(const struct raft_message *message)
{
    return message->type == RAFT_APPEND_ENTRIES_RESULT || message->type == RAFT_REQUEST_VOTE_RESULT;
}

int untrusted_send(struct consensus *consensus, struct raft_io_send *request, const struct raft_message *message,
                   raft_io_send_cb done)
{
    bool has_log = message->type == RAFT_INSTALL_SNAPSHOT || message->type == RAFT_APPEND_ENTRIES;

    if (!untrusted_is_answer(message) &&
        (untrusted_is(consensus, consensus->id) || uv_now(consensus->loop) < consensus->untrusted.silent_until))
        return RAFT_CANCELED;
    if (has_log && untrusted_is(consensus, message->server_id))
        return copies_send(consensus, request, message, done);
    struct raft_message sent = *message; /* libraft has made it before untrusted_own_term() */
    if (sent.type == RAFT_REQUEST_VOTE && !sent.request_vote.pre_vote)
        sent.request_vote.term = consensus->raft.current_term;
    return consensus->io_of_uv.send(&consensus->io, request, &sent, done);
}

bool untrusted_may_end_term(struct consensus *consensus, raft_id id)
{
    uint64_t now = uv_now(consensus->loop);

    if (!untrusted_is(consensus, id))
        return true;
    if (now < consensus->untrusted.term_at)
        return false;
    consensus->untrusted.term_at = now + (uint64_t)TERM_EVERY * consensus->raft.election_timeout;
    return true;
}

raft_id untrusted_find_successor(const struct consensus *consensus)
{
    const struct raft *raft = &consensus->raft;
    raft_index longest = 0;
    raft_id best = 0;

    for (unsigned i = 0; i < raft->configuration.n; i++) {
        const struct raft_server *server = &raft->configuration.servers[i];
        raft_index match = 0;
        if (server->id == consensus->id || server->role != RAFT_VOTER || untrusted_is(consensus, server->id) ||
            raft_match_index(raft, server->id, &match) != 0 || (best != 0 && match <= longest))
            continue;
        best = server->id;
        longest = match;
    }
    return best;
}

/* The term that this member has after the message. */
static raft_term untrusted_next_term(struct consensus *consensus, raft_id id, raft_term named)
{
    raft_term own = consensus->raft.current_term;

    if (named <= own || !untrusted_may_end_term(consensus, id))
        return own;
    return named - own > TERM_STEP ? own + TERM_STEP : named;
}

static void untrusted_forget_leader(struct raft *raft)
{
    if (raft->state != RAFT_FOLLOWER)
        return;
    raft->follower_state.current_leader.id = 0;
    raft->follower_state.match = 0; /* entries that are still being written are confirmed to nobody */
}

/* libraft takes entries and a term from a leader. So the sender passes for one during the call, and no longer. */
static void untrusted_catch_up(struct consensus *consensus, const struct raft_message *cause,
                               struct raft_append_entries append, raft_io_recv_cb receive)
{
    struct raft *raft = &consensus->raft;
    struct raft_message message = *cause;

    message.type = RAFT_APPEND_ENTRIES;
    message.append_entries = append;
    receive(&consensus->io, &message);
    untrusted_forget_leader(raft);
    consensus->eager_until = uv_now(consensus->loop) + raft->election_timeout;
}

static void untrusted_take_back(struct consensus *consensus, const struct raft_message *message,
                                raft_io_recv_cb receive)
{
    struct raft_append_entries append = copies_take(consensus, message);

    if (consensus->raft.state != RAFT_CANDIDATE)
        return;
    append.term = untrusted_next_term(consensus, message->server_id, message->append_entries.term);
    if (append.n_entries > 0 && append.entries[append.n_entries - 1].term > append.term)
        append.term = append.entries[append.n_entries - 1].term;
    if (append.n_entries > 0 || append.term > consensus->raft.current_term)
        untrusted_catch_up(consensus, message, append, receive);
}

/* Terms leap here, and libraft's refusal of a pre-vote does not tell a candidate that its term is behind. */
static void untrusted_hear_rival(struct consensus *consensus, const struct raft_message *message,
                                 raft_io_recv_cb receive)
{
    const struct raft_request_vote *vote = &message->request_vote;

    if (consensus->raft.state == RAFT_CANDIDATE && vote->pre_vote && vote->term > consensus->raft.current_term + 1 &&
        untrusted_is_any(consensus))
        untrusted_catch_up(consensus, message, (struct raft_append_entries){ .term = vote->term - 1 }, receive);
}

/* False: the message does not count. */
static bool untrusted_may_say(struct consensus *consensus, struct raft_message *message)
{
    const struct consensus_trust *trust = &consensus->callbacks.trust;
    const struct raft *raft = &consensus->raft;
    raft_term *term = &message->request_vote.term; /* each kind of message begins with a version and its term */

    switch (message->type) {
    case RAFT_APPEND_ENTRIES_RESULT:
        if (message->append_entries_result.rejected != 0) {
            if (uv_now(consensus->loop) < consensus->untrusted.refusal_at)
                return false;
            consensus->untrusted.refusal_at = uv_now(consensus->loop) + REFUSAL_EVERY_MS;
        }
        if (raft->state != RAFT_LEADER || *term <= raft->current_term)
            return raft->state == RAFT_LEADER;
        *term = untrusted_next_term(consensus, message->server_id, *term);
        return *term > raft->current_term;
    case RAFT_REQUEST_VOTE_RESULT:
        return raft->state == RAFT_CANDIDATE && *term == raft->current_term + raft->candidate_state.in_pre_vote;
    case RAFT_REQUEST_VOTE: /* it may have been away when it became untrusted */
        return false;
    default:
        if (*term >= raft->current_term)
            trust->refused(trust->ctx, message->server_id,
                           message->type == RAFT_INSTALL_SNAPSHOT ? "a snapshot"
                           : message->type == RAFT_TIMEOUT_NOW    ? "an order to begin an election"
                                                                  : "entries as the Raft leader");
        return false;
    }
}

/* This member never becomes a candidate that could win. So it does not wait for its own timeout before it votes. */
static void untrusted_hear_candidate(struct consensus *consensus, const struct raft_message *message)
{
    struct raft *raft = &consensus->raft;

    if (raft->state == RAFT_LEADER ||
        uv_now(consensus->loop) - consensus->leader_heard_at < raft->election_timeout * 3 / 4)
        return;
    untrusted_forget_leader(raft);
    copies_hand_back(consensus, message);
}

static void untrusted_release(struct raft_message *message)
{
    if (message->type == RAFT_APPEND_ENTRIES && message->append_entries.n_entries > 0) {
        raft_free(message->append_entries.entries[0].batch);
        raft_free(message->append_entries.entries);
    } else if (message->type == RAFT_INSTALL_SNAPSHOT) {
        raft_configuration_close(&message->install_snapshot.conf);
        raft_free(message->install_snapshot.data.base);
    }
}

void untrusted_receive(struct consensus *consensus, struct raft_message *message, raft_io_recv_cb receive)
{
    bool self = untrusted_is(consensus, consensus->id);
    bool counts = !self || message->type != RAFT_TIMEOUT_NOW;

    if (message->type == RAFT_APPEND_ENTRIES && message->append_entries.leader_commit == HANDED_BACK) {
        if (!self && consensus->callbacks.trust.decrypt && consensus->raft_phase == RAFT_OPEN)
            untrusted_take_back(consensus, message, receive);
        counts = false;
    } else if (untrusted_is(consensus, message->server_id)) {
        counts = untrusted_may_say(consensus, message);
    } else if (message->type == RAFT_REQUEST_VOTE && consensus->raft_phase == RAFT_OPEN && !consensus->down) {
        if (self)
            untrusted_hear_candidate(consensus, message);
        else
            untrusted_hear_rival(consensus, message, receive);
    }
    if (counts)
        receive(&consensus->io, message);
    else
        untrusted_release(message);
}
