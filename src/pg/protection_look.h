/*
 * protection_look.h - finds out, in a thread, what this node's server can prove to a login (core/trust/protection.h).
 * The same job turns TLS on (server_tls.h).
 */
#ifndef RAFTMGR_PG_PROTECTION_LOOK_H
#define RAFTMGR_PG_PROTECTION_LOOK_H

#include "core/trust/protection.h"

struct pg;

/* The connection strings of the data nodes. Their hosts log in to this server. */
struct protection_clients {
    uint32_t count;
    char conninfos[MEMBERS_MAX][CONNINFO_SIZE];
};

struct protection_look {
    struct protection_job *job; /* NULL: none was begun */
    bool is_awaited;
    int64_t begun_at_us;
    int64_t tried_at_us; /* the last logins that have not raised the level */
    uint32_t failures;   /* of these, in a row */
    bool is_unsettled;   /* a login is still to be tried */
    bool owes_reload;
    uint32_t clients_digest;
    enum protection level; /* 0: the job has not ended yet */
    char lack[TEXT_SIZE];  /* why the server is not proved, with the remedy; "": it is, or the operator declines */
};

/* Call it in every turn. recorded: the level so far. The result is valid until pg_close(). */
[[nodiscard]] const struct protection_look *pg_look_at_protection(struct pg *pg, enum protection recorded,
                                                                  const struct protection_clients *clients);

#endif
