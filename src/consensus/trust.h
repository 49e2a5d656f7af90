/*
 * trust.h - what the owner of a Raft member has to provide for untrusted members.
 *
 * Such a member votes and confirms entries, and never leads. It gets each entry without its secrets, and behind that
 * an encrypted copy. It hands these copies back to a candidate that lacks them, which checks each one.
 */
#ifndef RAFTMGR_CONSENSUS_TRUST_H
#define RAFTMGR_CONSENSUS_TRUST_H

#include "base/buf.h"

/* Beside such a member, a term ends with the last digits of its leader's id. Trusted members must differ in these. */
#define CONSENSUS_TERM_OWNERS 1000

enum consensus_copy {
    CONSENSUS_COPY_TRUE,
    CONSENSUS_COPY_OTHER_KEY, /* this member cannot tell */
    CONSENSUS_COPY_FORGED,
};

/* All are called during libraft's work. Without distrusts(), each member is trusted. */
struct consensus_trust {
    void *ctx;
    /* Also for this member's own id. */
    bool (*distrusts)(void *ctx, uint64_t id);
    /* Appends a command or a state without its secrets. False: it cannot be sent. */
    bool (*blank)(const uint8_t *bytes, size_t length, bool state, struct buf *to);
    /* Appends a copy that only trusted members can read or make, and that is valid for this place in the log alone. */
    void (*encrypt)(void *ctx, struct cursor place, struct cursor entry, struct buf *to);
    enum consensus_copy (*decrypt)(void *ctx, struct cursor place, struct cursor copy, struct buf *to);
    /* That member has tried more than it may. */
    void (*refused)(void *ctx, uint64_t id, const char *what);
};

#endif
