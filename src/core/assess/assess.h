/*
 * assess.h - one row for each member: whether its newest report counts, and whether it could become primary.
 *
 * Each member computes the rows once a turn. Elections, the checks of a switchover and `rmctl status` use these rows,
 * so they all give the same answer. Where people only ask whether a daemon runs, as for repmgr.nodes,
 * assess_is_recent() answers. Pure: the ages of reports are parameters.
 */
#ifndef RAFTMGR_CORE_ASSESS_ASSESS_H
#define RAFTMGR_CORE_ASSESS_ASSESS_H

#include "core/assess/fitness.h"
#include "core/log/cluster.h"
#include "core/messages/report.h"

/* A member's newest report, as this node has received it. */
struct peer_report {
    const struct report *report; /* NULL: never received */
    int64_t age_us;
    int64_t detached_us; /* how long its server has not streamed from the primary, as the primary sees it; 0: it does */
    int64_t unseen_us;   /* for how much of that time it has said that it does stream */
    int64_t unfit_us;    /* how long it has not been fit for a failover (assess_is_fit()); 0: it is */
    bool catches_up;     /* it is unseen, but keeps confirming more WAL to the primary */
    bool on_probation;   /* commits have waited for it, and it has not proved itself since (leader/flaps.h) */
    bool lacks_log;      /* it has not stored or applied recent entries of the Raft log (contact.h) */
    bool fails_log;      /* it runs all the while, so neither its end nor its start explains that */
    uint32_t misses;     /* the running members whose reports do not reach it, as bits by index */
    uint32_t lossy_links; /* the members to which its link loses packets, or seems to; likewise (packet_loss.h) */
    bool loses_packets;   /* its own network is the cause of that */

    int64_t answered_for_us; /* when the newest question that it has answered was asked (leader/alone.h) */
};

/* Why a member is not elected, or VERDICT_READY. */
enum verdict {
    VERDICT_WINNER,
    VERDICT_READY,   /* could be elected; in an election: another member is preferred */
    VERDICT_SILENT,  /* no current report, or none under this fence */
    VERDICT_NO_DATA, /* under a fence: has not reported its end of WAL yet */
    VERDICT_BEHIND,  /* another member has more WAL */
    VERDICT_WITNESS,
    VERDICT_PRIORITY, /* priority 0 */
    VERDICT_MANUAL,   /* failover=manual */
    VERDICT_DELAYED,  /* recovery_min_apply_delay */
    VERDICT_UNREGISTERED,
    VERDICT_FOREIGN,          /* its WAL is of a timeline from a promotion by hand */
    VERDICT_TIMELINE_UNKNOWN, /* its WAL is of a timeline that its applied state does not know yet */
    VERDICT_DIRECTORY,        /* its data directory is not the one that the log names */
    VERDICT_LAG_LIMIT,        /* async: further behind than maximum_lag_on_failover */
    VERDICT_REPLACED,         /* the replaced primary: it ranks only if the standbys alone are not enough */
    VERDICT_SYSTEM,           /* its data directory belongs to another PostgreSQL system */
    VERDICT_WRITTEN_OFF,      /* an operator wrote its data directory off */
    VERDICT_PRIMARY,          /* it is the primary */
    VERDICT_NO_STANDBY,       /* its PostgreSQL is not a running standby of the primary */
    VERDICT_DAMAGED,          /* it has less WAL than it had flushed, or its WAL is disputed */
    VERDICT_WRONG_RESULTS,    /* it would give them to clients (fitness.h) */
};

struct assessed {
    const struct member *member;
    const struct report *last;   /* the newest report of its daemon's present start; NULL: none */
    const struct report *report; /* `last` while it is current (no older than failure_timeout), else NULL */
    struct fence_report fence;   /* of `report`; all zero without one */
    bool primary;                /* the log names it as primary, also while it is being replaced */
    bool holds_data;             /* its WAL counts if the primary is replaced now */
    bool streams;                /* its server receives WAL from the primary */
    int64_t detached_us;         /* this and the next nine: see struct peer_report */
    int64_t unseen_us;
    int64_t unfit_us;
    bool catches_up;
    bool on_probation;
    bool lacks_log;
    bool fails_log;
    uint32_t misses;
    uint32_t lossy_links;
    bool loses_packets;
    const struct flaw *flaw; /* its worst one, by its own report or by another member's; NULL: none */
    enum verdict verdict;    /* if the primary were lost now: VERDICT_READY, or why it would not be elected */
};

struct assessment {
    uint32_t count;
    struct assessed members[MEMBERS_MAX]; /* by index in cluster->members */
};

/* peers[] goes by index in cluster->members. The rows point into *cluster and peers[]. */
void assess(const struct cluster *cluster, const struct peer_report peers[MEMBERS_MAX], struct assessment *ret);

/* The member's report, if it is current: of its daemon's present start, and no older than failure_timeout. Or NULL. */
const struct report *assess_current(const struct cluster *cluster, const struct member *member,
                                    const struct peer_report *peer);
/*
 * If the primary is lost, this member can report its end of WAL: its daemon answers, and its disk has room for the
 * settings that detach its server. `current`: its current report, or NULL.
 */
bool assess_is_fit(const struct report *current);
/* No new client could commit on this member's server (hindrance.h). Its data counts all the same. */
bool assess_is_unheard(const struct report *current);
/* All such members, as bits by index. */
uint32_t assessment_unheard(const struct assessment *assessment);
/* A report of this age shows that its daemon runs. That is enough for people, but not for decisions. */
bool assess_is_recent(const struct cluster *cluster, int64_t age_us);
/* How long a report is current. Never 0, because callers divide by it. */
int64_t assess_current_us(const struct cluster *cluster);

/* NULL: no member has this node id. */
const struct assessed *assessment_member(const struct assessment *assessment, int32_t node_id);
/* Its current report; NULL: none, or no such member. */
const struct report *assessment_report(const struct assessment *assessment, int32_t node_id);
/* This member loses packets on all its links. */
bool assessment_loses_packets(const struct assessment *assessment, int32_t node_id);
/* The link between these two members loses packets, or seems to. */
bool assessment_link_is_lossy(const struct assessment *assessment, int32_t one_id, int32_t other_id);

/* May the member be the target of a switchover? It must be a registered data node, and not delayed. Returns
 * VERDICT_READY, or the reason why not. */
enum verdict member_may_be_primary(const struct member *member);
/* The same for an election in a failover. It also needs a priority above 0 and failover=automatic. An operator can lift
 * these two conditions, and that of the delay, for one failover. */
enum verdict member_may_be_elected(const struct member *member);
/* The same, and its report shows no reason for wrong results, which an operator can accept too. `report` may be NULL.
 */
enum verdict assess_may_be_elected(const struct member *member, const struct report *report);

const char *verdict_text(enum verdict verdict);

/* How many bytes of its WAL a standby has to replay before a promotion; 0 also where that is not known. */
uint64_t assess_unreplayed(const struct report *report);

/* Returns false if the link between these two members, given by index, is known to be broken in either direction. */
static inline bool assessment_has_link(const struct assessment *assessment, uint32_t one, uint32_t other)
{
    return !(assessment->members[one].misses >> other & 1) && !(assessment->members[other].misses >> one & 1);
}

#endif
