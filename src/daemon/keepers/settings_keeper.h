/* settings_keeper.h - what passes between this node's file and the settings of the cluster. */
#ifndef RAFTMGR_DAEMON_KEEPERS_SETTINGS_KEEPER_H
#define RAFTMGR_DAEMON_KEEPERS_SETTINGS_KEEPER_H

#include "core/settings/settings.h"
#include "member/manager.h"

/* The owner fills in the first three fields, which are borrowed. */
struct settings_keeper {
    struct settings *settings;
    struct manager *manager;
    const bool *http_is_new; /* see identity.h */
    int64_t propose_at_us;
};

/*
 * Call before every turn of the manager. Puts the cluster's values into the settings where the file is silent, and
 * tells the cluster the file's values of settings that an operator has given back.
 */
void settings_keeper_turn(struct settings_keeper *keeper, int64_t now_us);

#endif
