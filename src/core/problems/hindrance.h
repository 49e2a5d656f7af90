/*
 * hindrance.h - what keeps a new client from committing on a node, or would if that node were the primary.
 *
 * Each node finds its own (node/state/service.h). From their reports follow the verdict of status and of the health
 * checks (operate/verdict.h), and a handover to a standby that is better off (leader/care/handover.c).
 */
#ifndef RAFTMGR_CORE_PROBLEMS_HINDRANCE_H
#define RAFTMGR_CORE_PROBLEMS_HINDRANCE_H

#include "base/base.h"
#include "core/problems/problem_table.h"

enum hindrance {
#define HINDRANCE(kind, name, harm, remedy, problem, verdict, despite) HINDRANCE_##kind,
#include "core/problems/hindrance.def"
#undef HINDRANCE
    HINDRANCE_COUNT
};

/* Sets of hindrances are bits. */
#define HINDERED(kind) (UINT32_C(1) << HINDRANCE_##kind)

enum harm {
    HARM_ALL,  /* no new client commits */
    HARM_SOME, /* open sessions, or the clients of another route, go on. A load balancer should keep the server */
    HARM_NONE, /* clients commit, but raftmgrd could not act on the next failure */
};

enum remedy {
    REMEDY_NONE,     /* the cause moves with the primary, or an operator may mean it */
    REMEDY_OPERATOR, /* a fault of the host that clients may not feel: only an operator ends their sessions for it */
    REMEDY_HANDOVER, /* a fault of the host: a switchover, unless clients still commit */
    REMEDY_FAILOVER, /* likewise, but the server could not stop in good order, or not send its last WAL */
};

struct hindrance_row {
    const char *name;
    enum harm harm;
    enum remedy remedy;
    enum problem_name problem;
    const char *verdict;
    const char *despite;
};

/* What a data node tells the others. */
struct service_report {
    uint32_t hindered; /* as it sees itself, in its present role */
    uint32_t asks;     /* primary: of these, the ones for which it wants to hand over */
    uint32_t spared;   /* primary: of these, the ones in spite of which clients commit */
    bool repairs;      /* its server is restarted for one of them, and not by an operator's order */
    bool unsure;       /* it has not been as it is for long enough to have tried everything */
    bool shut_out;     /* its new connections do not reach the primary's server */
    bool has_address;  /* virtual_address is set for it */
};

/* The row of the first hindrance in a set; NULL: it has none. */
const struct hindrance_row *hindrance_first(uint32_t set);
/* The words of the hindrance with this name for the first line of status, also while clients commit; "": none. */
const char *hindrance_verdict(const char *name, bool writes);
/* All hindrances with this harm, or this remedy. */
uint32_t hindrances_with_harm(enum harm harm);
uint32_t hindrances_with_remedy(enum remedy remedy);

/* The faults of its host among a node's hindrances. Of two such numbers, the lower one is the better primary. */
uint32_t hindrances_weigh(uint32_t set);
/* Clients would gain by a change from this primary to that standby, and none would lose. The relation has no circle. */
bool hindrances_would_end(const struct service_report *primary, const struct service_report *standby);

#endif
