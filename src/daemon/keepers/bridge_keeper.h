/*
 * bridge_keeper.h - gives each timeline of zero length its segment file, so that this server can send the WAL before it
 * (pg/files/bridge.h). Each node does so, since a standby or pg_receivewal may stream from any of them.
 */
#ifndef RAFTMGR_DAEMON_BRIDGE_KEEPER_H
#define RAFTMGR_DAEMON_BRIDGE_KEEPER_H

#include <uv.h>

#include "core/settings/settings.h"
#include "member/manager.h"

struct bridge_keeper {
    uv_loop_t *loop;
    struct manager *manager;
    const struct settings *settings;
    struct timeline kept; /* the running server's, for which that is done */
    int64_t next_at_us;   /* after a failure */
    bool busy;
    /* The thread has these while it is busy. */
    uv_work_t work;
    char data_directory[PATH_SIZE];
    struct timeline timeline;
    struct err err;
};

/* Call after every turn of a data node's manager. */
void bridge_keeper_turn(struct bridge_keeper *keeper, int64_t now_us);

#endif
