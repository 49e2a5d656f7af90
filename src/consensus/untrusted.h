/* untrusted.h - how a Raft member treats untrusted members, and behaves as one. See trust.h. For this folder alone. */
#ifndef RAFTMGR_CONSENSUS_UNTRUSTED_H
#define RAFTMGR_CONSENSUS_UNTRUSTED_H

#include <raft.h>

#include "base/buf.h"

#define COPIES_KEPT 512
#define HANDED_BACK UINT64_MAX /* in place of the commit index: the sender of these entries does not lead */

struct consensus;

/* Times are uv_now(). */
struct untrusted {
    uint64_t silent_until; /* this member neither leads nor asks for votes */
    uint64_t term_at;      /* before then, no untrusted member ends a term */
    uint64_t hand_at;      /* before then, this member hands nothing back */
    uint64_t refusal_at;   /* before then, no untrusted member makes this leader send again */
    unsigned letters[64];  /* messages that wait to be sent, by the end of the id */
    struct kept_entry {    /* libraft shows nobody its log */
        raft_index index;
        struct raft_entry entry;
    } *kept; /* COPIES_KEPT, by index; NULL: this member has never got an entry with a copy */
};

/* -- untrusted.c -- */
bool untrusted_is(const struct consensus *consensus, raft_id id);
/*
 * libraft writes this term. If an election begins with it, it becomes one that no other member can lead in. Otherwise a
 * member that votes twice would get two leaders into one term, and Raft would take their entries for the same.
 */
raft_term untrusted_own_term(struct consensus *consensus, raft_term term);
/* In place of io.send, with its results. */
int untrusted_send(struct consensus *consensus, struct raft_io_send *request, const struct raft_message *message,
                   raft_io_send_cb done);
/* Passes a message on to `receive`, as far as its sender may say it. Releases the rest. */
void untrusted_receive(struct consensus *consensus, struct raft_message *message, raft_io_recv_cb receive);
/* A message of this member may end the term now. */
bool untrusted_may_end_term(struct consensus *consensus, raft_id id);
/* The trusted voter with the longest log, other than this leader; 0: there is none. */
raft_id untrusted_find_successor(const struct consensus *consensus);

/* -- copies.c -- */
/* Sends entries or a snapshot to an untrusted member. */
int copies_send(struct consensus *consensus, struct raft_io_send *request, const struct raft_message *message,
                raft_io_send_cb done);
/* These entries are in this member's log now. */
void copies_keep(struct consensus *consensus, raft_index first, const struct raft_entry *entries, size_t count);
void copies_release(struct consensus *consensus);
/* Answers a request for a vote with the kept entries and the term, if the candidate is behind. */
void copies_hand_back(struct consensus *consensus, const struct raft_message *request);
/* The true entries among those that were handed back, if they make this member's log a later one. Else it has none. */
struct raft_append_entries copies_take(struct consensus *consensus, const struct raft_message *message);

#endif
