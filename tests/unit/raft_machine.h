/*
 * raft_machine.h - a member of a Raft group in the tests of consensus/, and its state machine: the list of the commands
 * that it has applied, as text.
 */
#ifndef RAFTMGR_RAFT_MACHINE_H
#define RAFTMGR_RAFT_MACHINE_H

#include "unit.h"

#include "consensus/consensus.h"
#include "net/net.h"

#define LOG_MAX 1400000

struct member {
    uint64_t id;
    bool has_led;
    unsigned election_ms; /* 0: the usual one */
    char directory[512];
    char address[NET_ADDRESS_MAX];
    struct net *net;
    struct consensus *consensus;
    char log[LOG_MAX]; /* the applied commands, each followed by a blank */
    size_t log_length;
    unsigned applied, restored;
    struct consensus_status told; /* at the newest call of changed() */
    unsigned logged;              /* commands that the log held when it was opened, those in the snapshot included */
    uint64_t forger;              /* has sent a message that was refused, */
    const char *forgery;          /* and what that was */
    bool net_closed, consensus_closed;
};

#define LATER "later" /* proposed by a later version of the program */
static bool upgraded; /* to that version */

static struct member members[4]; /* index 0 is member 1 */

/* --- the state machine, and the network around a member --- */

static inline void forged(void *ctx, uint64_t id, const char *what)
{
    ((struct member *)ctx)->forger = id;
    ((struct member *)ctx)->forgery = what;
}

static inline int apply(void *ctx, const uint8_t *bytes, size_t length, struct err *err)
{
    struct member *member = ctx;

    if (!upgraded && length == strlen(LATER) && memcmp(bytes, LATER, length) == 0)
        return err_set(err, ERR_STALE, "upgrade this node");
    CU_ASSERT_FATAL(member->log_length + length + 1 <= LOG_MAX);
    memcpy(member->log + member->log_length, bytes, length);
    member->log_length += length;
    member->log[member->log_length++] = ' ';
    member->applied++;
    return 0;
}

static inline int snapshot(void *ctx, struct buf *ret_state)
{
    struct member *member = ctx;

    buf_put(ret_state, &member->applied, sizeof member->applied);
    buf_put(ret_state, member->log, member->log_length);
    return 0;
}

static inline int restore(void *ctx, const uint8_t *bytes, size_t length, struct err *err)
{
    struct member *member = ctx;

    if (length < sizeof member->applied)
        return err_set(err, ERR_CORRUPT, "too short");
    memcpy(&member->applied, bytes, sizeof member->applied);
    member->log_length = length - sizeof member->applied;
    memcpy(member->log, bytes + sizeof member->applied, member->log_length);
    member->restored++;
    return 0;
}

static inline void logged(void *ctx, const uint8_t *bytes, size_t length, bool state)
{
    struct member *member = ctx;

    if (state && length >= sizeof member->logged)
        memcpy(&member->logged, bytes, sizeof member->logged);
    else
        member->logged++;
}

#endif
