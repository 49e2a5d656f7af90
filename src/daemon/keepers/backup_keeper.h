/*
 * backup_keeper.h - runs raftmgr-worker now and then to ask the backup tool, and reports what is amiss.
 * core/problems/backup_watch.h has the rules.
 *
 * Each data node asks for itself, because each may have to restore. A report has no room for the answer, so the other
 * members get only the problems. Nothing is stored: a new daemon asks again.
 */
#ifndef RAFTMGR_DAEMON_KEEPERS_BACKUP_KEEPER_H
#define RAFTMGR_DAEMON_KEEPERS_BACKUP_KEEPER_H

#include "core/problems/backup_watch.h"
#include "daemon/common/crank.h"
#include "member/manager.h"
#include "pg/connections/child.h"

struct backup_keeper {
    /* Set by the caller, as is the loop of the pool. */
    const struct settings *settings;
    const char *config_path;
    struct manager *manager;
    struct crank *crank;
    bool hurried; /* the next question is asked at once */

    struct pool pool;
    struct child *run;                /* NULL: no question is open, or a killed worker has not ended */
    bool killed;                      /* at the deadline for the list */
    bool outdated;                    /* its answer will be about data that the cluster no longer has */
    struct backup_answer heard, told; /* the lines of the next state, and the last whole one */
    int64_t begun_us, due_us;
    struct token token;  /* of the primary, */
    uint32_t generation; /* and of the data, at the last turn */
    struct backup_watch watch;
};

/* Call after every turn of a data node's manager. */
void backup_keeper_turn(struct backup_keeper *keeper, int64_t now_us);
/* Accepts a keeper that has never run. */
void backup_keeper_close(struct backup_keeper *keeper);

#endif
