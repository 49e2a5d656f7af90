/*
 * founding.h - founds a cluster on the running server of this node, by one explicit command (G7).
 */
#ifndef RAFTMGR_DAEMON_FOUNDING_H
#define RAFTMGR_DAEMON_FOUNDING_H

#include "daemon/membership/identity.h"
#include "member/manager.h"
#include "pg/pg.h"

struct founding {
    struct identity *identity;
    struct manager *manager;
    struct pg *pg; /* NULL on a witness */
    const char *config_path;
    const struct pg_status *pg_status;
    struct source_link link; /* with a tag: the cluster will follow this source */
    int64_t proposed_at_us;  /* when FOUND was last proposed; 0: never */
};

/* What a founding would take over now. */
int founding_inherit(const struct founding *founding, struct inheritance *ret, struct err *err);
/* Makes the identity of a new cluster durable. Its founder becomes a member next, and proposes FOUND. */
int founding_begin(struct founding *founding, const struct source_link *link, struct err *err);
/* Call it in every turn of a member: proposes FOUND until it is in the log. */
void founding_turn(struct founding *founding, int64_t now_us);

#endif
