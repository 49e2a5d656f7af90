/*
 * address_keeper.h - tells raftmgr-address for how long this host may have the virtual address, and shows in status
 * what keeps the host from it. A standby finds that out before it is needed.
 */
#ifndef RAFTMGR_DAEMON_KEEPERS_ADDRESS_KEEPER_H
#define RAFTMGR_DAEMON_KEEPERS_ADDRESS_KEEPER_H

#include "core/settings/settings.h"
#include "member/manager.h"

/* The owner fills in the first two fields, which are borrowed. */
struct address_keeper {
    const struct settings *settings;
    struct manager *manager;
    int socket;               /* 0: none is open */
    int64_t until_us;         /* of the last order */
    int64_t sent_at_us;       /* when it was sent */
    int64_t waiting_since_us; /* for an answer; 0: the last order has one */
    int64_t missing_since_us; /* the host lacks an address that was ordered; 0: it does not */
    char problem[TEXT_SIZE];  /* of the last answer */
};

/* Sends the order if it is new, or due again. It never waits, and may be called from within a port of the manager. */
void address_keeper_order(struct address_keeper *keeper, int64_t now_us);
/* Call after every turn of the manager. */
void address_keeper_turn(struct address_keeper *keeper, int64_t now_us);

#endif
