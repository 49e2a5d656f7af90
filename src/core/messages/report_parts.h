/* report_parts.h - what a report says about a fence, a server's trouble, and the lease holder's position. */
#ifndef RAFTMGR_CORE_MESSAGES_REPORT_PARTS_H
#define RAFTMGR_CORE_MESSAGES_REPORT_PARTS_H

#include "core/types.h"

/* How far a member has come under a FENCE that it has applied (R4, R5). */
struct fence_report {
    struct token token; /* of the fence, or the token reserved for the switchover; 0: nothing reported */
    bool stopped;       /* the old primary: no PostgreSQL process is left, lease and pending actions given up */
    bool clean;         /* stopped by a fast shutdown, and the shutdown checkpoint ends at `end` */
    bool data;          /* detached for good, and timeline and end below are the end of WAL on disk */
    struct directory_id directory;
    struct timeline timeline;
    struct lsn end;
    bool grants_over; /* voter: all its grants have ended, including forgotten ones */
    bool unserved;    /* the replaced winner: its promotion has failed before any client could commit */
};

/* What a node has found out about its own WAL (core/node/state/high_water.h). */
struct wal_check {
    struct wal_point end; /* where it ends; 0: not known, or the WAL is growing */
    bool is_short;        /* it ends before a position that the node had flushed */
    bool broken;          /* it ends before the data directory is consistent */
    bool unstartable;     /* the server's recovery fails at each start */
    bool unopened;        /* the running server has read all of it, and accepts no connections yet */
};

static inline bool wal_check_is_damaged(struct wal_check check)
{
    return check.is_short || check.broken;
}

enum trouble {
    TROUBLE_NONE = 0,
    TROUBLE_STOPPED = 1,   /* primary: PostgreSQL died while the daemon watched */
    TROUBLE_DOWN = 2,      /* primary: the daemon started and found it stopped */
    TROUBLE_HUNG = 3,      /* primary: its postmaster or a commit hangs */
    TROUBLE_READ_ONLY = 4, /* primary: cannot write */
    TROUBLE_GIVING_UP = 5, /* primary: no majority renews the lease */
    TROUBLE_FAILED = 6,    /* winner: the promotion failed. Primary: it may not start in place */
    TROUBLE_NO_SPACE = 7,  /* primary, standby: no room in the data directory */
    TROUBLE_NO_XIDS = 8,   /* primary: it refuses writes until VACUUM has set transaction IDs free */
    TROUBLE_UNHEARD = 9,   /* primary: it asks for a failover (node/state/service.h) */
};

/* Whether parameters of PostgreSQL wait for a restart. */
enum restart_need {
    RESTART_NOT_NEEDED = 0,
    RESTART_NEEDED = 1,
    /* Primary: a lowered parameter that standbys need as high as it is here. A switchover would keep its old value. */
    RESTART_IN_PLACE = 2,
};

/* How the installed PostgreSQL differs from the running server. INCOMPATIBLE: the server cannot load a library. */
enum binaries { BINARIES_SAME = 0, BINARIES_UPDATED = 1, BINARIES_INCOMPATIBLE = 2 };

/* What a voter remembers of the lease holder's position: the newest report that it has granted (lag_limit.h). */
struct reported_lsn {
    struct token token; /* of that holder */
    bool known; /* this voter has granted no renewal with a newer report than `lsn`, not even before a restart */
    uint64_t start_no;
    uint64_t round;
    struct lsn lsn;    /* 0: no renewal has reported a position */
    uint64_t voted_at; /* not sent. config_version by which it got its vote, if `known` rests on that alone */
};

/* A primary that was replaced for its silence, and has come back without a restart of its daemon. */
struct silent_primary {
    struct token token; /* of that failover; 0: none */
    int32_t node_id;
    uint32_t silent_ms; /* 0: it is not back */
    bool stalled;       /* its server answered */
    bool graced;        /* and had the fence module */
};

/* The primary's longest silences of the last days that ended by themselves, as one member has measured them. */
struct silence_record {
    uint32_t host_ms;   /* nothing of it answered */
    uint32_t daemon_ms; /* only its server did */
    struct silent_primary replaced;
};

/* Why the primary itself may be the cause if a synchronous standby confirms nothing (leader/kept.c). */
enum primary_doubt {
    DOUBT_NONE = 0,
    DOUBT_UNVISITED = 1, /* no client and no standby is seen to reach it */
    DOUBT_SENDING = 2,   /* it writes WAL, but has a fault that keeps it from sending any */
    DOUBT_WRITING = 3,   /* it hangs, or has flushed no WAL since it lost the standby */
};

/* See node/report/waiting.h. */
struct wait_report {
    char name[NAME_SIZE];     /* of the row in wait.def; "": the node waits for nothing */
    uint32_t left_ms;         /* until its limit; 0: none, or not known */
    bool clients_commit;      /* primary: some clients have just committed all the same */
    enum primary_doubt doubt; /* primary */
};

/* See leader/silence.h. */
struct silence_report {
    bool answered;        /* the primary's server has answered a knock of this member, */
    uint32_t answered_ms; /* so long ago */
    uint32_t grace_ms;    /* primary: its guard lets the server outlive the lease by so much */
    struct silence_record record;
};

#endif
