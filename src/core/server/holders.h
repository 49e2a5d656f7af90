/*
 * holders.h - what is done about a process of PostgreSQL that holds up a shutdown, the checkpoint before
 * it, or a promotion.
 *
 * A fast shutdown waits without a limit, three times: for sessions and workers, for logical and congested walsenders,
 * and after its checkpoint for all other walsenders and the archiver. A process counts only while it is waited for, so
 * a healthy receiver still gets the last WAL. SIGTERM and the end of a process's programs keep the shutdown clean.
 * Any harder signal makes it a crash, so that comes last.
 *
 * A promotion waits for the slot sync worker, and for whatever conflicts with the last WAL. At a barrier it waits for
 * each process: DROP DATABASE has one, and the end of recovery too from PostgreSQL 19 on. The first commit may wait for
 * the checkpointer, which publishes whether there are synchronous standbys.
 */
#ifndef RAFTMGR_CORE_SERVER_HOLDERS_H
#define RAFTMGR_CORE_SERVER_HOLDERS_H

#include "core/types.h"

#define HOLDERS_TEXT_SIZE 400
#define HOLDERS_PATIENCE_US INT64_C(600000) /* no process is touched sooner */
/* After an error the WAL summarizer sleeps for 10 s, and no signal wakes it. */
#define HOLDERS_SUMMARIZER_US INT64_C(11000000)

enum stop_phase {
    STOP_AHEAD,      /* a checkpoint is written, and clients are served */
    STOP_SESSIONS,   /* sessions and workers have got SIGTERM */
    STOP_SENDERS,    /* the checkpointer waits for walsenders */
    STOP_CHECKPOINT, /* it writes */
    STOP_LAST,       /* the data directory is clean */
    STOP_RECOVERY,   /* no shutdown: the server has got the order to promote */
};

enum holder_kind {
    HOLDER_HELPER, /* it ends when the others have: the postmaster, the logger */
    HOLDER_CHECKPOINTER,
    HOLDER_ARCHIVER,
    HOLDER_SUMMARIZER,
    HOLDER_SESSION, /* or a worker */
    HOLDER_DECODER, /* a logical walsender */
    HOLDER_CLIENT,  /* a physical walsender of no member, or a base backup */
    HOLDER_STANDBY, /* that of a member, or one that may be */
    HOLDER_TARGET,  /* that of a switchover's target, or one that may be */
};

struct stop_holder {
    enum holder_kind kind;
    char state;         /* as ps shows it: R, S, D, T */
    bool congested;     /* a walsender waits until its client takes more bytes */
    int64_t program_us; /* the age of the oldest program that it runs; 0: it runs none */
    int64_t still_us;   /* since it last showed progress */
};

struct stop_progress {
    bool planned;      /* an operator has asked for it. Otherwise suspended processes and sessions are left alone */
    bool clients_wait; /* for a switchover or a restart */
    enum stop_phase phase;
    int64_t phase_us;    /* since that began */
    int64_t quiet_us;    /* since a process last ended, within the phase */
    bool startup_sleeps; /* STOP_RECOVERY: it runs no program, and waits for no disk */
    int64_t decoders_us; /* so much longer logical walsenders are waited for, since their slots depend on it */
};

enum holder_remedy {
    REMEDY_WAIT,
    REMEDY_CONTINUE,     /* SIGCONT */
    REMEDY_END,          /* SIGTERM, again and again: the first one may hang in its last message to the client */
    REMEDY_END_PROGRAMS, /* the process itself goes on */
    REMEDY_END_BOTH,
    REMEDY_GIVE_UP, /* an immediate shutdown */
};

enum holder_remedy holder_decide(const struct stop_holder *holder, const struct stop_progress *stop);

/* What has held up the newest stop or promotion that was held up at all. Commands tell it when `no` has changed. */
struct held_stop {
    uint64_t no;
    bool crashed; /* the shutdown was not clean */
    char by[HOLDERS_TEXT_SIZE];
};

#endif
