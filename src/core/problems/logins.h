/*
 * logins.h - the rules of pg_hba.conf and pg_ident.conf by which applications log in, as members compare them.
 *
 * A member reports only a digest of each rule. So the member that has a rule is the one that can name it.
 */
#ifndef RAFTMGR_CORE_PROBLEMS_LOGINS_H
#define RAFTMGR_CORE_PROBLEMS_LOGINS_H

#include "core/problems/problems.h"

#define LOGIN_RULES_MAX 255
#define LOGIN_RULE_SHOWN 128

struct login_rule {
    uint32_t digest;
    bool ident;    /* of pg_ident.conf */
    bool internal; /* for replication or for raftmgr alone: it may differ between the nodes */
    bool rejects;  /* its method is "reject" */
    bool shared;   /* the cluster keeps it on all nodes (shared_rules.h) */
    char text[LOGIN_RULE_SHOWN];
};

/* What a node knows of its own files. */
struct login_rules {
    uint64_t loaded;         /* the version of the shared parameters whose rules its server has loaded */
    char problem[TEXT_SIZE]; /* why it has not loaded the newest ones */
    bool shut;               /* the rules in force admit no client of another host, */
    bool local;              /* but they look as if that is meant: for raftmgr, and for a pooler on this host */
    bool known;
    uint32_t count;
    struct login_rule list[LOGIN_RULES_MAX];
};

/* What it tells the others. */
struct login_report {
    uint64_t loaded;
    bool known;
    uint32_t count;
    uint32_t digests[LOGIN_RULES_MAX];
};

void logins_report(const struct login_rules *rules, struct login_report *ret_report);

/*
 * Adds a problem if clients of the primary could be refused by a standby that takes its place. A primary names its
 * rules that the other node lacks. A standby names its rules with "reject" that the other node, the primary, lacks.
 */
void logins_compare(const struct login_rules *own, bool primary, const struct login_report *other, int32_t other_id,
                    const char *other_name, struct problems *problems);

/* Counts the rules of the other node that this one lacks, including those that may differ. */
uint32_t logins_count_lacking(const struct login_report *own, const struct login_report *other);

#endif
