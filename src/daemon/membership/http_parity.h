/*
 * http_parity.h - restricts the HTTP port of a new member while it would be less protected than the others, and
 * reports such differences. core/trust/http_protection.h decides.
 */
#ifndef RAFTMGR_DAEMON_MEMBERSHIP_HTTP_PARITY_H
#define RAFTMGR_DAEMON_MEMBERSHIP_HTTP_PARITY_H

#include "core/trust/http_protection.h"
#include "daemon/membership/identity.h"
#include "member/manager.h"

/* The owner fills in the first two fields, which are borrowed. */
struct http_parity {
    struct identity *identity;
    struct manager *manager;
    int64_t current_since_us; /* when this start had applied the log; 0: not yet */
};

/* Call after every turn of the manager. Returns what the port must do without. */
struct http_verdict http_parity_turn(struct http_parity *parity, int64_t now_us);

#endif
