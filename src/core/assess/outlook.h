/*
 * outlook.h - can the cluster lose one more host? Would writes then go on, or resume without an operator?
 *
 * The code tries it: it removes one member after the other from the assessment, and runs the election for the members
 * that are left. The answer is only shown to people. No decision depends on it.
 *
 * For a standby cluster, the question is whether `rmctl cluster promote` would still work.
 */
#ifndef RAFTMGR_CORE_ASSESS_OUTLOOK_H
#define RAFTMGR_CORE_ASSESS_OUTLOOK_H

#include "core/assess/assess.h"

#define OUTLOOK_WHY_SIZE (4 * TEXT_SIZE)
/* For two data nodes without a witness. After a crash of PostgreSQL alone, the standby does take over there. */
#define OUTLOOK_PAIR_TEXT                                                                                              \
    "Automatic failover after the loss of a host needs a third member, for example a witness. Without one, \"rmctl "   \
    "standby promote\" on the standby replaces a lost primary"

/* When false, ret_why (size OUTLOOK_WHY_SIZE) says for which hosts, and why; otherwise it is empty. */
bool outlook_survives_one_more(const struct cluster *cluster, const struct assessment *members, char *ret_why);

/* Why this member is not shown as a next primary; NULL: it could be elected if the primary were lost now. */
const char *outlook_find_obstacle(const struct assessed *row);

/* Returns the flaw of the next primary, or NULL. One of its setup does not count if the present primary shares it. */
const struct flaw *outlook_find_caveat(const struct assessed *next, const struct assessed *primary);

/* What the loss of hosts would mean. */
struct outlook_loss {
    bool primary_stays; /* the present primary goes on */
    int32_t winner;     /* it does not, and this node would be elected at once; 0: none, or one has to copy WAL first */
    const char *problem; /* why clients could not write; NULL: writes go on, or resume without an operator */
    int32_t survivor;    /* no majority is left, and `rmctl standby promote` on this node would help; 0: on none */
    bool keeps_commits;  /* the members that are left are known to have every acknowledged commit */
};

/* lost: the members on these hosts, as bits by index in cluster->members. */
struct outlook_loss outlook_lose(const struct cluster *cluster, const struct assessment *members, uint32_t lost);

/*
 * Of two standbys (indexes in cluster->members), the left one is more likely to be the next primary. An election
 * prefers the most advanced one, so a standby that is clearly behind comes last.
 */
bool outlook_prefers(const struct cluster *cluster, const struct assessment *members, uint32_t left, uint32_t right);

/* About how long clients could not write if the primary were lost now. A time of -1: no failover would end that. */
struct outlook_time {
    int64_t crash_ms;      /* PostgreSQL fails */
    int64_t host_ms;       /* its host is lost */
    uint64_t replay_bytes; /* what the next primary has to replay first; 0: too little to count */
};

struct outlook_time outlook_time(const struct cluster *cluster, const struct assessment *members);

/* This node of a standby cluster has consistent data, and may become its primary. The report may be NULL. */
bool outlook_may_promote(const struct member *member, const struct report *report);

/* Two data nodes without a witness: only the primary's node votes. */
bool outlook_is_pair(const struct cluster *cluster);

#endif
