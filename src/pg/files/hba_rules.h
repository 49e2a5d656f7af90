/*
 * hba_rules.h - puts the rules of the cluster into the text of a pg_hba.conf, and lists the rules for applications.
 *
 * PostgreSQL uses the first rule that matches. A rule of the cluster goes before the host's own rules, unless it could
 * match a connection of raftmgr or a standby. Then it goes behind them, where it can only admit more clients.
 *
 * A comment with the cluster's identifier marks each such line. A founding takes over the lines of earlier clusters. On
 * the other nodes, such a line gives way to an equal rule of the cluster, and otherwise becomes a comment. A cluster
 * whose founding has not done that may depend on these lines, so there they stay in force.
 */
#ifndef RAFTMGR_PG_FILES_HBA_RULES_H
#define RAFTMGR_PG_FILES_HBA_RULES_H

#include "base/buf.h"
#include "base/err.h"
#include "core/problems/logins.h"
#include "core/settings/shared_rules.h"

struct hba_owner {
    uint64_t cluster_id;
    char user[NAME_SIZE];             /* of raftmgrd */
    char replication_user[NAME_SIZE]; /* "": the same */
    bool continues;                   /* a backslash joins lines */
    bool inherited;                   /* cluster.inherited_rules */
    /* The rules of the cluster, if they are too many for a list; else NULL. */
    const struct shared_parameters *unreported;
};

/* Rules for applications; lines of pg_ident.conf; rules for replication or for raftmgr alone. */
enum hba_listed { HBA_CLIENTS, HBA_IDENT, HBA_INTERNAL };

/* Whether some cluster has marked this line as its rule. */
bool hba_rules_has_mark(const char *line);

/* Adds the rules that other clusters than this one have marked, in their order. ERR_TOO_BIG. */
int hba_rules_inherit(const char *text, uint64_t cluster_id, struct shared_parameters *ret, struct err *err);

/* Appends the text of a file with exactly these rules of the cluster. All other lines stay as they are. */
void hba_rules_render(const struct hba_owner *owner, const char *text, const struct shared_parameters *shared,
                      struct buf *ret);

/* The rule rejects clients, and raftmgr or a standby could be among them. */
bool hba_rules_locks_out(const struct hba_owner *owner, const char *text);
/* The first text has a rule for raftmgr, or for replication, from other hosts. The second has none. */
bool hba_rules_lose_access(const struct hba_owner *owner, const char *before, const char *after);

/* Adds these rules of a file to the list. */
void hba_rules_list(const struct hba_owner *owner, const char *text, enum hba_listed which, struct login_rules *rules);
/* The digest that this rule of pg_hba.conf has in such a list. */
uint32_t hba_rules_digest_of(const char *rule);

/* Whom a file admits, beside raftmgr and replication. */
enum hba_entry {
    HBA_OPEN,   /* some clients of other hosts */
    HBA_BARRED, /* it has rules for them, but behind one that rejects everybody */
    HBA_LOCAL,  /* only clients of its own host, as after an installation */
    HBA_NOBODY,
};
enum hba_entry hba_rules_find_entry(const struct hba_owner *owner, const char *text);

#endif
