/*
 * headline.h - the verdict on a cluster: the first sentence of status, and how grave the situation is.
 *
 * The text of status, its exit status, Nagios, the status object and the page all take it from headline_make(). rmctl
 * collects the facts from the status object, so that it judges the daemon of any release in the same way. Whether
 * clients can commit is decided earlier, in operate/verdict.h, which the HTTP checks use as well.
 */
#ifndef RAFTMGR_CORE_PROBLEMS_HEADLINE_H
#define RAFTMGR_CORE_PROBLEMS_HEADLINE_H

#include "core/problems/problem_table.h"
#include "core/types.h"

/* No text is NULL. An empty one means that there is no such thing. */
struct headline_facts {
    bool in_cluster;
    const char *apart; /* why this node takes no part: "removed", "damaged" or "joining" */
    bool writes_known;
    bool writes;
    bool standby;   /* it is a standby cluster, */
    bool following; /* and at least one node takes WAL from the source */
    const char *primary;
    bool primary_cannot_load; /* its libraries, since an update */
    const char *hindrance;    /* its name */
    const char *operation;    /* such as "failover" */
    const char *part_of;      /* "upgrade" or "restore" */
    bool needs_operator;
    bool paused;
    bool survivable;
    enum problem_severity gravest; /* of all problems; SEVERITY_NOTE: there is none */
};

enum headline_kind {
    HEADLINE_NO_CLUSTER,
    HEADLINE_APART,
    HEADLINE_UNKNOWN,
    HEADLINE_LOGIN_UNKNOWN,
    HEADLINE_HINDERED,
    HEADLINE_WRITES,
    HEADLINE_NO_WRITES,
    HEADLINE_STANDBY,
};

/* In a standby cluster, following the source takes the place of commits. */
enum headline_level {
    LEVEL_WELL,
    LEVEL_AT_RISK,  /* nothing needs repair, but failover is paused, or one more failure is not survivable */
    LEVEL_TROUBLED, /* clients can commit, but there is a problem or an operation in progress */
    LEVEL_CRITICAL, /* new clients cannot commit or run triggers, commits are lost, or this node cannot tell */
};

enum headline_tone { TONE_GOOD, TONE_WARNING, TONE_BAD };

struct headline {
    enum headline_kind kind;
    enum headline_level level;
    enum headline_tone tone; /* of the sentence, which is only about writes, or about following */
    char text[TEXT_SIZE];    /* without a full stop */
    size_t stressed;         /* a terminal prints so many of its first letters as capitals */
};

struct headline headline_make(const struct headline_facts *facts);
/* Returns "ok", "at_risk", "warning" or "critical". */
const char *headline_level_name(enum headline_level level);

#endif
