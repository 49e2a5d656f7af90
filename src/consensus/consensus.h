/*
 * consensus.h - one member of a Raft group: takes proposed bytes, and delivers agreed bytes in the same order on every
 * node.
 *
 * Only consensus/ uses libraft: no other file includes raft.h. One loop, one thread. The loop runs the callbacks, never
 * from inside a call to this module. The exceptions are apply, snapshot and restore: libraft calls them during its own
 * work (restore also inside consensus_open), and they must not call this module.
 *
 * A Raft leader does not hold a lease: for up to about two election timeouts two members may report LEADER (Raft's
 * dissertation, 6.2). So the program never acts on a role. Only applied entries count.
 */
#ifndef RAFTMGR_CONSENSUS_H
#define RAFTMGR_CONSENSUS_H

#include "base/buf.h"
#include "base/err.h"
#include "consensus/trust.h"

#include <uv.h>

#define CONSENSUS_MEMBERS_MAX 16
#define CONSENSUS_ADDRESS_MAX 128
#define CONSENSUS_PROBLEM_MAX 512
#define CONSENSUS_PROPOSAL_BYTES_MAX (288u << 10)
#define CONSENSUS_IN_FLIGHT_MAX 64            /* proposals without an outcome; more are refused */
#define CONSENSUS_STATE_BYTES_MAX (16u << 20) /* the largest state that snapshot() may write */
#define CONSENSUS_SNAPSHOT_BYTES_MAX (CONSENSUS_STATE_BYTES_MAX + CONSENSUS_STATE_BYTES_MAX / 64 + 4096)

enum consensus_role {
    CONSENSUS_DOWN,     /* stopped for good: problem says why; close it and end the process */
    CONSENSUS_FOLLOWER, /* or not (yet) a member of any group */
    CONSENSUS_CANDIDATE,
    CONSENSUS_LEADER_PENDING, /* elected; entries of earlier terms may be unapplied here */
    CONSENSUS_LEADER,         /* has applied everything up to an own entry of its term */
};

enum consensus_outcome {
    CONSENSUS_COMMITTED, /* applied here */
    CONSENSUS_REFUSED,   /* certainly never committed: not LEADER, queue full, too big */
    CONSENSUS_UNKNOWN,   /* may be committed, now or later, or never */
};

enum consensus_member_role {
    CONSENSUS_SPARE,   /* listed, gets nothing */
    CONSENSUS_LEARNER, /* gets the log, does not vote */
    CONSENSUS_VOTER,
};

struct consensus_config {         /* borrowed during consensus_open */
    const char *directory;        /* exists, used by this member only; at most 800 bytes */
    uint64_t id;                  /* never 0; the id of a member with another log or a lost log is never used again */
    const char *address;          /* the address that other members connect to */
    unsigned election_timeout_ms; /* 150 to 60000; each timeout is random, between this and its double */
    unsigned heartbeat_ms;        /* 20 to a third of election_timeout_ms */
    bool has_led;                 /* until a planned restart a moment ago: it asks for votes at once */
};

typedef void consensus_logged_fn(void *ctx, const uint8_t *bytes, size_t length, bool state);

struct consensus_callbacks {
    void *ctx;
    /*
     * Applies agreed bytes, borrowed until return. Every node gets the same entries in the same order; empty proposals
     * are not delivered. After a restart all entries since the last snapshot are delivered again. No entry may be
     * skipped: if this fails, consensus goes DOWN, and the entry is delivered again after the next start. -ERR_STALE
     * means that only a later version of the program can read the entry.
     */
    int (*apply)(void *ctx, const uint8_t *bytes, size_t length, struct err *err);
    /* Writes the whole state (at least one byte) into *ret_state. Negative on failure: libraft requests a snapshot
     * again later. */
    int (*snapshot)(void *ctx, struct buf *ret_state);
    /* Replaces the whole state by a state that snapshot() wrote, on this node or another. Failures: as apply(). */
    int (*restore)(void *ctx, const uint8_t *bytes, size_t length, struct err *err);
    /*
     * During consensus_open: the state of the snapshot, if there is one, and then each entry that this node's log
     * holds. Nobody knows yet which of them are committed, so they are for people to read only. NULL: not wanted.
     */
    consensus_logged_fn *logged;
    /* Role, term, leader or members changed: read consensus_status. The call is deferred, and may stand for several
     * changes. */
    void (*changed)(void *ctx);
    /* A message of that member is refused: it is malformed, or asks for a vote in another one's name. Like apply(), it
     * is called during libraft's work. May be NULL. */
    void (*forged)(void *ctx, uint64_t id, const char *what);
    /* Opens a raft stream to another member. Call done exactly once, later, with an fd (libraft closes it) or -1. */
    void (*dial)(void *ctx, uint64_t id, const char *address, void (*done)(void *dial_ctx, int fd), void *dial_ctx);
    struct consensus_trust trust;
};

struct consensus;

/* True when a raft log, or the remains of one, is in directory. */
bool consensus_exists(const char *directory);

/* True when directory holds entries or a snapshot. A log never becomes empty again: if only term and vote are left,
 * the log was lost. */
bool consensus_holds(const char *directory);

/* Passes on what the callback `logged` would get, but locks and changes nothing. It may fail if the log is in use. */
[[nodiscard]] int consensus_peek(const char *directory, consensus_logged_fn *logged, void *ctx, struct err *err);

#define CONSENSUS_LOST "so this node must join again" /* in each such error */
/*
 * Sets ERR_CORRUPT: what was lost, and how the node joins again. directory: of the Raft log, in the state directory.
 * The other files stay in the state directory: diverged/ has the only copy of lost commits, and "unfinished" marks data
 * that is not whole.
 */
int consensus_set_lost(struct err *err, const char *directory, const char *format, ...) PRINTF_LIKE(3, 4);

/* Creates a group in an empty directory, with this id as its only voter. ERR_REFUSED where consensus_exists(). */
int consensus_bootstrap(const char *directory, uint64_t id, const char *address, struct err *err);

/*
 * Makes this member the only voter of the group in this directory, after the other voters were lost for good. All
 * entries of its log count as committed from then on. The other members must never use their logs again: together they
 * may still be a majority of the old group.
 */
int consensus_recover(const char *directory, uint64_t id, const char *address, struct err *err);

/* Calls `each` at once, in their order, for the entries that this log holds beyond the applied ones. */
void consensus_read_unapplied(const struct consensus *consensus,
                              void (*each)(void *ctx, const uint8_t *bytes, size_t length), void *ctx);

/*
 * Locks the directory, loads snapshot and log, and joins the group in the role that the log says. With an empty
 * directory the member has no role until a leader adds it. A lone voter is elected at once. Blocks while the log is
 * loaded. ERR_CONFIG (bounds above), ERR_REFUSED (locked by another process), ERR_CORRUPT (the text says how this node
 * can rejoin), ERR_SYSTEM, ERR_NO_SPACE. After a failure the loop must run a little before the directory is unlocked.
 * raft_uv reseeds rand(3), which this program does not use.
 */
int consensus_open(struct consensus **ret_consensus, uv_loop_t *loop, const struct consensus_config *config,
                   const struct consensus_callbacks *callbacks, struct err *err);

/* Changes the timeouts. Does nothing if they are the same, or outside the bounds of consensus_config. */
void consensus_set_timing(struct consensus *consensus, unsigned election_timeout_ms, unsigned heartbeat_ms);

/* Leaves the loop, unlocks and frees, then calls done (may be NULL), later. Before that, pending proposals end with
 * UNKNOWN, and member changes with ERR_CANCELED. Pending dials must still be answered, before or after done. */
void consensus_close(struct consensus *consensus, void (*done)(void *ctx), void *ctx);

/* Proposes a copy of bytes. Length 0 is allowed: it commits an empty entry. done (may be NULL) is called exactly
 * once, later; COMMITTED after apply() has run for the bytes. UNKNOWN at the latest when this member loses the
 * leadership, goes DOWN or is closed. There is no deadline: a majority may be unreachable for a long time. */
void consensus_propose(struct consensus *consensus, const uint8_t *bytes, size_t length,
                       void (*done)(void *ctx, enum consensus_outcome outcome), void *ctx);

/* Leader: submits an empty entry, so that the followers receive the new commit index now and not a heartbeat later
 * (R39). */
void consensus_flush(struct consensus *consensus);

/*
 * Leader: adds the member if it is unknown, then gives it the role, in two steps. A future voter first catches up. done
 * (may be NULL) is called exactly once, later, within 20 s: with status 0, or a negative code and err. After
 * ERR_TIMEOUT and ERR_UNKNOWN the change may still happen, and completed steps stay. These codes are returned at once,
 * without done: ERR_NOT_LEADER, ERR_CONFIG, ERR_REFUSED (a change or transfer is under way; the group is full; or a new
 * id has the address of an existing member). A known id keeps the address with which it was added.
 */
int consensus_member(struct consensus *consensus, uint64_t id, const char *address, enum consensus_member_role role,
                     void (*done)(void *ctx, int status, const struct err *err), void *ctx, struct err *err);

/* Leader: removes a member. Raft does not notify the removed member. ERR_NOT_FOUND; otherwise as consensus_member. A
 * leader that removes itself steps down. */
int consensus_remove(struct consensus *consensus, uint64_t id,
                     void (*done)(void *ctx, int status, const struct err *err), void *ctx, struct err *err);

/* Leader: hands leadership over to a voter (0: the most up-to-date voter). Proposals are refused meanwhile.
 * changed() reports the end, within an election timeout. ERR_NOT_LEADER, ERR_REFUSED, ERR_NOT_FOUND.
 * An untrusted voter cannot take over: this member falls silent for a while, so that it can elect another one. */
int consensus_transfer(struct consensus *consensus, uint64_t id, struct err *err);

/* Takes a raft stream that the member with this id has opened to this node. Takes fd. */
void consensus_accept(struct consensus *consensus, uint64_t id, const char *address, int fd);

struct consensus_status {
    enum consensus_role role;
    uint64_t term;
    uint64_t leader_id; /* 0: unknown */
    uint64_t last_index, commit_index, applied_index;
    bool unwritten; /* entries are applied that the others have on disk, and this member has not */
    unsigned member_count;
    struct consensus_member_status {
        uint64_t id;
        uint64_t stored; /* leader: the newest entry that this member has on disk */
        char address[CONSENSUS_ADDRESS_MAX];
        enum consensus_member_role role;
    } members[CONSENSUS_MEMBERS_MAX];    /* the newest configuration in the log, committed or not */
    bool changing;                       /* a member change or a transfer is under way */
    char problem[CONSENSUS_PROBLEM_MAX]; /* "": none; set while DOWN, or while the log cannot be written */
    bool outdated; /* DOWN, because only a later version of the program can read the log: a restart does not help */
};

void consensus_status(const struct consensus *consensus, struct consensus_status *ret_status);

#endif
