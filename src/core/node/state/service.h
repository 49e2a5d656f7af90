/*
 * service.h - a node's own hindrances (core/problems/hindrance.h), and what it does about the faults of its host.
 *
 * A primary whose clients commit only names them. So does one that an operator has chosen in spite of a lesser fault.
 *
 * Any other primary asks to hand over. If a switchover has left it the primary, it asks for a failover, once. A server
 * whose sessions fail is restarted: a standby at once, a primary if that is known to help, or if no standby takes
 * over and none has the same fault.
 *
 * The leader hands over only to a standby without the fault, so a fault that standbys can see makes no circle. One that
 * only a primary shows would. So a node asks again only after a standby has shown the fault, or a primary has served
 * without it, and not more often than HANDOVERS_MAX times in a row.
 */
#ifndef RAFTMGR_CORE_NODE_STATE_SERVICE_H
#define RAFTMGR_CORE_NODE_STATE_SERVICE_H

#include "core/problems/hindrance.h"
#include "core/types.h"

#define HANDOVERS_MAX 3

#define SERVICE_FLICKER_US INT64_C(2000000)

struct finding {
    char text[TEXT_SIZE]; /* the problem, with its remedy */
    int64_t since_us;     /* 0: it is not found */
    int64_t seen_us;      /* when it was found last */
    uint32_t handovers;   /* for which it was the reason, each within an hour of the one before */
    int64_t handed_us;    /* the last of them */
};

struct service {
    struct finding findings[HINDRANCE_COUNT];
    uint32_t told;                /* by service_tell() */
    bool disk_is_spared;          /* see manager_spare_disk() */
    struct service_report report; /* `asks` is that of the last plan */
    int64_t steady_since_us;      /* since when role and findings are the same, and no operation is open */
    uint32_t tried, spent;        /* a switchover has begun for these; it has succeeded, or a failover has begun */
    uint32_t held;                /* no session is ended for these: clients commit, or that is not known yet */
    uint32_t accepted;            /* an operator has made this node the primary in spite of these */
    bool unchosen;                /* no operator has asked for the newest switchover */
    int64_t no_address_us;        /* when this primary saw last that no member has a virtual address */
    bool restarted;               /* for failing sessions, and no login has worked since */
    int64_t restarted_us;
    bool address_by_hand;   /* as the primary, it has had virtual_address, or has seen that no member had it */
    uint32_t open_standbys; /* a bit for each member that this primary has connected to while that one was shut out */
    int64_t level_at_us;    /* when the synchronous standbys last had no backlog */
    int64_t advanced_at_us; /* when they last reduced one */
    bool behind;            /* they have had one for a while, and advance */
    bool waits_cut_off;     /* commits wait, and no change of durability can reach this node */
    struct lsn replayed;    /* this and the next: */
    struct lsn confirmed;   /* by enough synchronous standbys, in the turn before */
};

static inline uint32_t service_list_lesser(void)
{
    return hindrances_with_remedy(REMEDY_HANDOVER) & hindrances_with_harm(HARM_SOME);
}

#endif
