/*
 * hba_rules.h - puts the rules of the cluster into the text of a pg_hba.conf, and lists the rules for applications.
 *
 * PostgreSQL uses the first rule that matches. A rule of the cluster goes before the host's own rules, unless it could
 * match a connection of raftmgr or a standby. Then it goes behind them, where it can only admit more clients.
 *
 * A comment with the cluster's identifier marks each such line. So another cluster that is founded on this server takes
 * them for the host's own rules, and keeps them.
 */
#ifndef RAFTMGR_PG_FILES_HBA_RULES_H
#define RAFTMGR_PG_FILES_HBA_RULES_H

#include "base/buf.h"
#include "core/logins.h"
#include "core/shared_rules.h"

struct hba_owner {
    uint64_t cluster_id;
    char user[NAME_SIZE];             /* of raftmgrd */
    char replication_user[NAME_SIZE]; /* "": the same */
    bool continues;                   /* a backslash joins lines */
};

/* Appends the text of a file with exactly these rules of the cluster. All other lines stay as they are. */
void hba_rules_render(const struct hba_owner *owner, const char *text, const struct shared_parameters *shared,
                      struct buf *ret);

/* The rule rejects clients, and raftmgr or a standby could be among them. */
bool hba_rules_locks_out(const struct hba_owner *owner, const char *rule);
/* The first text has a rule for raftmgr, or for replication, from other hosts. The second has none. */
bool hba_rules_lose_access(const struct hba_owner *owner, const char *before, const char *after);

/* Adds the rules of pg_hba.conf or pg_ident.conf to the list, except those for replication or for raftmgr alone. */
void hba_rules_list(const struct hba_owner *owner, const char *text, bool ident, struct login_rules *rules);

#endif
