/*
 * protection_keeper.h - keeps what this node demands of each member's server up to date (core/trust/protection.h): for
 * its own logins, for the settings of its standby, and on disk for rmctl and the worker.
 */
#ifndef RAFTMGR_DAEMON_KEEPERS_PROTECTION_KEEPER_H
#define RAFTMGR_DAEMON_KEEPERS_PROTECTION_KEEPER_H

#include "core/settings/settings.h"
#include "daemon/common/crank.h"
#include "member/manager.h"
#include "pg/protection_look.h"

/* The owner fills in the first four fields. */
struct protection_keeper {
    struct pg *pg; /* NULL on a witness */
    const struct settings *settings;
    struct manager *manager;
    struct crank *crank;
    uint64_t version; /* of the agreed state for which `clients` was made */
    struct protection_clients clients;
    struct protections levels; /* by the same index */
    enum protection own;       /* 0: the file has not been read yet */
    bool is_unsaved;
    struct protection_save *save; /* a background job; NULL: none runs */
    int64_t retry_at_us;
};

/* Call after every turn of the manager. */
void protection_keeper_turn(struct protection_keeper *keeper, int64_t now_us);
void protection_keeper_end(struct protection_keeper *keeper);

#endif
