/* private.h - struct consensus, and the functions that the files of consensus/ share. */
#ifndef RAFTMGR_CONSENSUS_PRIVATE_H
#define RAFTMGR_CONSENSUS_PRIVATE_H

#include "consensus/consensus.h"
#include "consensus/untrusted.h"

#include <pthread.h>
#include <raft.h>
#include <raft/uv.h>

struct proposal {              /* one raft_apply */
    struct raft_apply request; /* data: this proposal */
    struct proposal *next;     /* in finished */
    struct consensus *consensus;
    void (*done)(void *ctx, enum consensus_outcome outcome);
    void *ctx;
    enum consensus_outcome outcome;
};

enum change_step { CHANGE_NONE, CHANGE_ADD, CHANGE_ASSIGN, CHANGE_REMOVE };

struct change { /* the one member change under way */
    struct raft_change request;
    bool active;           /* libraft may still point to request, or the result is not reported yet */
    enum change_step step; /* the step that libraft is doing */
    enum change_step next; /* the step to request in the next deferred call */
    bool told;             /* done has been called */
    bool finished;         /* failed or succeeded; the result can be reported */
    uint64_t id;
    char address[CONSENSUS_ADDRESS_MAX];
    enum consensus_member_role role;
    uint64_t deadline_at; /* uv_now() */
    struct err result;    /* ERR_OK: success */
    void (*done)(void *ctx, int status, const struct err *err);
    void *ctx;
};

struct dial { /* one raft stream that libraft has requested */
    struct dial *next;
    struct consensus *consensus; /* NULL: libraft has canceled the request */
    struct raft_uv_connect *request;
};

struct appended { /* the last AppendEntries that was sent to a member */
    raft_id to;   /* 0: none yet */
    raft_term term;
    raft_index prev_log_index;
    raft_term prev_log_term;
    raft_index leader_commit;
    uint64_t at; /* uv_now() */
};

enum problem_kind { PROBLEM_NONE, PROBLEM_SLOW_WRITE, PROBLEM_FAR_TERM }; /* problems that do not stop the member */

struct committed {               /* committed.c */
    uint64_t index;              /* the newest one that was read from the file, or given to it */
    uint64_t due_at;             /* uv_now() of the next save; 0: none is due */
    struct committed_save *save; /* the one in progress, or NULL */
};

struct consensus {
    uv_loop_t *loop;
    struct consensus_callbacks callbacks;
    uint64_t id;
    char *directory;
    char *address;
    int lock_fd;

    struct raft raft;
    struct raft_io io;
    struct raft_io io_of_uv; /* the functions of io before guard_io() replaced them */
    struct raft_fsm fsm;
    struct raft_uv_transport transport;
    struct raft_tracer tracer;
    raft_uv_accept_cb accept_stream; /* NULL: not listening */
    struct dial *dials;
    uint64_t kept_open_at; /* uv_now(): see transport_keep_open() */
    pthread_t thread;

    enum { RAFT_CLOSED, RAFT_OPEN, RAFT_CLOSING } raft_phase;
    bool closing;
    bool down;
    bool outdated;
    char problem[CONSENSUS_PROBLEM_MAX];
    void (*closed)(void *ctx);
    void *closed_ctx;

    uv_prepare_t prepare; /* both look for changes of libraft's state: libraft has no callback for them */
    uv_check_t check;
    uv_idle_t idle;       /* active while a callback is pending */
    uv_timer_t timer;     /* this and the next fields belong to pace.c; times are uv_now() */
    raft_io_tick_cb tick; /* NULL: not started */
    raft_io_recv_cb receive;
    uint64_t ticked_at;
    uint64_t eager_until; /* see has_led */
    uint64_t tick_due_at; /* the time that timer is set to; 0: not set */
    struct appended appended[CONSENSUS_MEMBERS_MAX];
    unsigned handles;
    bool changed;
    struct proposal *finished, **finished_end;
    unsigned in_flight;
    struct change change;
    struct raft_transfer transfer;
    struct untrusted untrusted;
    struct committed committed;
    struct unapplied *unapplied; /* fsm.c; oldest first */

    int seen_state;
    uint64_t seen_term, seen_leader;
    uint64_t leader_heard_at; /* uv_now() at the last message of a Raft leader */
    unsigned seen_members;
    uint64_t seen_configuration;    /* its index in the log */
    bool seen_uncommitted;          /* that configuration is not committed yet */
    struct raft_buffer open_change; /* while entries are received: the uncommitted configuration before them, */
    raft_index open_change_index;   /* and its index; 0: none */
    uint64_t barrier_term;          /* the last term in which a barrier was requested */
    uint64_t leading_term;          /* the last term whose barrier was applied */

    uint64_t looked_at; /* this and the next fields belong to guard.c; times are uv_now() */
    uint64_t seen_applied;
    uint64_t applied_at; /* when the applied index last advanced, or no entry was waiting */
    uint64_t seen_stored;
    uint64_t append_since;   /* entries wait for the disk, and none was written since this time; 0: no entry waits */
    uint64_t snapshot_since; /* when the write of a snapshot began; 0: no write */
    raft_term far_term;      /* the term of the last message that was refused for its term; 0: none */
    uint64_t far_term_at;
    uint64_t set_back_at;    /* when a member last lacked entries that it had confirmed, */
    unsigned set_back_count; /* and how often in a row */
    enum problem_kind problem_kind;
};

/* Stops this member for good. The text is the reason; only the first reason is kept. libraft's callbacks may call
 * this. */
void consensus_down(struct consensus *consensus, const char *format, ...) PRINTF_LIKE(2, 3);
/* Requests a call of the pending callbacks in the next turn of the loop. */
void consensus_defer(struct consensus *consensus);

/* fsm.c: fills consensus->fsm. */
void fsm_init(struct consensus *consensus);
/* Shows the log to the daemon when libraft loads it. After guard_io(), before raft_start(). */
void fsm_io(struct consensus *consensus);
/* The log ends with these entries now. libraft shows none before it is applied, so this keeps copies until then. */
void fsm_keep(struct consensus *consensus, raft_index first, const struct raft_entry *entries, size_t count);
/* Frees the copies up to this index. */
void fsm_release(struct consensus *consensus, raft_index last);

/* guard.c: puts checks in front of raft_uv's functions, so that a node with a failed write sends no more messages. */
void guard_io(struct consensus *consensus);
/* Passes a message to libraft. Refuses a message whose term is higher than any election can have reached. */
void guard_receive(struct raft_io *io, struct raft_message *message);
/* The term of this entry; 0: the log has none there. */
raft_term guard_term_at(const struct raft *raft, raft_index index);
/* Checks for writes that hang and for committed entries that are not applied. Does so only now and then. */
void guard_look(struct consensus *consensus);

/* pace.c: the timer, a handle of the loop. */
void pace_init(struct consensus *consensus);
/* Puts our own timer in place of libraft's. After guard_io(), before raft_start(). */
void pace_io(struct consensus *consensus);
/* When a leader with this log must tick next, by uv_now(). */
uint64_t pace_leader_due_at(const struct consensus *consensus, raft_index last_index);
/* Sets the timer from libraft's state. Before each poll. */
void pace_arm(struct consensus *consensus);
/*
 * True when this message is a heartbeat that need not be sent: it equals the last AppendEntries to the same member, and
 * that one is less than about a fifth of the election timeout old. A heartbeat puts off elections. Its answer shows the
 * leader, which checks this once in an election timeout, that a majority is still reachable (dissertation 3.4, 6.2). A
 * new commit index and new entries are sent at once; the next message repeats the content of a lost one. The function
 * remembers each message that is to be sent.
 */
bool pace_says_nothing_new(struct consensus *consensus, const struct raft_message *message);

/* transport.c: fills consensus->transport. */
void transport_init(struct consensus *consensus);
/* Keeps the streams between followers open, so that an election needs no connection that a firewall may refuse. */
void transport_keep_open(struct consensus *consensus);

/* members.c: takes the next step of the member change, and reports its end. Only for deferred calls. */
void members_proceed(struct consensus *consensus);
/* Ends the member change with ERR_CANCELED. */
void members_close(struct consensus *consensus);

/* committed.c: reads the mark. False: a log that ends at this index has lost committed entries. */
bool committed_is_held(struct consensus *consensus, raft_index last_index);
/* Raises the mark when that is due. */
void committed_keep(struct consensus *consensus);
void committed_release(struct consensus *consensus);

/* store.c */
int store_lock(const char *directory, int *ret_fd, struct err *err);
int store_check(const char *directory, struct err *err);
/* ERR_CORRUPT: libraft would cut off more of an open segment than an interrupted write. */
int open_segments_check(const char *directory, struct err *err);
/* Turns an error of libraft during loading into a text that says what to do. */
int store_failure(const char *directory, int status, const char *detail, struct err *err);

#endif
