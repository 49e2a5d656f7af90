/*
 * data_keeper.h - looks at the data directory now and then, and names what a start, a rewind or a clone would fail at.
 * While another node is rewound or cloned, it keeps such files out of the way. It also notes the volumes of the data,
 * and lets raftmgr's files there follow the directory's mode.
 */
#ifndef RAFTMGR_DAEMON_DATA_KEEPER_H
#define RAFTMGR_DAEMON_DATA_KEEPER_H

#include "core/settings/settings.h"
#include "daemon/keepers/disk_trial.h"
#include "member/manager.h"

struct data_keeper {
    struct manager *manager;
    const struct settings *settings;
    struct disk_trial disks;
    struct data_inspection *inspection; /* the background job; NULL: none runs */
    bool overtaken;                     /* its result will be out of date */
    struct old_inspection *old;         /* the job for old data, likewise */
    int64_t old_next_at_us;
    int64_t unit_at_us; /* when a unit that status names was looked at last */
    int64_t next_at_us;
    int64_t aside_until_us; /* files are kept out of the way until then; 0: none is */
    bool aside_for_rewind;
    bool ran; /* the server, at the last look */
};

/* Call after every turn of a data node's manager. */
void data_keeper_turn(struct data_keeper *keeper, int64_t now_us);

#endif
