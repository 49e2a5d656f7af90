/*
 * role_alter.h - gives a role its new password on this node's server. Only role_logins.c uses it.
 *
 * It logs in as a superuser at the server's socket, which needs no password and can move VALID UNTIL. Otherwise it is
 * raftmgr's role, and then the role itself; before PostgreSQL 16, a role with REPLICATION cannot alter itself. The
 * server gets only a SCRAM verifier.
 */
#ifndef RAFTMGR_PG_ROLE_ALTER_H
#define RAFTMGR_PG_ROLE_ALTER_H

#include "pg/connections/server_address.h"
#include "pg/role_logins.h"

struct role_alter {
    /* Set by the owner. */
    struct server_address address; /* of this node's server, with its pool */
    role_wake_fn *wake;
    void *ctx;

    struct role_order order;
    struct role_outcome outcome;
    enum { ALTER_AS_SUPERUSER, ALTER_AS_RAFTMGR, ALTER_AS_ITSELF, ALTER_WAYS } way;
    struct conn *conn;
    bool had_superuser;
    char refusal[TEXT_SIZE]; /* of a statement, which says more than that of a login */
};

void role_alter_begin(struct role_alter *alter, const struct role_order *order);
void role_alter_end(struct role_alter *alter);

#endif
