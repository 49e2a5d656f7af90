/*
 * shortfalls.h - the differences that a primary has found on this node, kept for the time when that primary is gone.
 *
 * Only the member that has a rule or a trait can name it (logins.h, traits.h). Without this memory, a standby would
 * seem sound in the very election that its difference matters for, and then become the standard for the others. A
 * shortfall ends when the primary withdraws it, or when this node's own rules or traits of that kind change.
 */
#ifndef RAFTMGR_CORE_PROBLEMS_SHORTFALLS_H
#define RAFTMGR_CORE_PROBLEMS_SHORTFALLS_H

#include "core/messages/report.h"

#define SHORTFALLS_MAX 8

enum shortfall_group { SHORTFALL_OF_LOGINS, SHORTFALL_OF_TRAITS, SHORTFALL_GROUPS };

struct shortfall {
    enum problem_name name;
    int32_t judge;       /* node id of that primary; 0: this node has found a "reject" that the primary lacks */
    uint32_t basis;      /* a digest of this node's rules or traits at that time */
    uint32_t other_gaps; /* how many further rules of the judge it lacked, which may differ on purpose */
    uint32_t command_at; /* as in struct problem */
    char text[TEXT_SIZE];
};

/* It outlasts a restart of the daemon. */
struct shortfalls {
    uint32_t count;
    struct shortfall list[SHORTFALLS_MAX];
    int64_t compared_since_us[SHORTFALL_GROUPS]; /* not stored: since when the primary can compare; 0: it cannot */
};

/* What this node sees in one turn. */
struct shortfall_facts {
    const struct report *own;
    const struct login_rules *rules;
    const struct traits *traits;
    const struct report *primary; /* of another node that is the active primary; NULL: none is recent */
    const char *primary_name;
    const struct report *const *reports; /* the recent ones of all members; NULL for the others */
    uint32_t report_count;
    bool is_primary;
    int64_t now_us;
};

void shortfalls_observe(struct shortfalls *shortfalls, const struct shortfall_facts *facts);
/* Call it while no primary reports them: during a failover, and on the primary itself. */
void shortfalls_list_problems(const struct shortfalls *shortfalls, struct problems *problems);
/* Returns whether this node had a "reject" that its primary lacked. Then the other nodes are right to lack it. */
bool shortfalls_blame_own_rule(const struct shortfalls *shortfalls);

#endif
