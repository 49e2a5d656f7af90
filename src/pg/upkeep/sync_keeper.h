/*
 * sync_keeper.h - keeps postgresql.auto.conf from changing synchronous_standby_names on a primary (proof.md, G3.17).
 *
 * The file is watched, and repaired as soon as it overrides that setting or no file includes raftmgr's any more. No
 * session can show whether the postmaster has loaded the files in between, so each such repair counts as an override.
 */
#ifndef RAFTMGR_PG_UPKEEP_SYNC_KEEPER_H
#define RAFTMGR_PG_UPKEEP_SYNC_KEEPER_H

#include "pg/status/probe.h"

struct sync_keeper {
    uv_fs_event_t *watch; /* NULL: none */
    bool watching;        /* the file has not changed since the watch began */
    bool overridden;      /* the next status has to report that */
};

/* Call with each status, before anybody decides by it. */
void sync_keeper_follow(struct probe *probe);
/* Repairs the file and reloads, if that is needed. Call before any other edit of the file, which would hide the need.
 */
void sync_keeper_repair(struct probe *probe);
void sync_keeper_end(struct sync_keeper *keeper);

#endif
