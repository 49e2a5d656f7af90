/*
 * updates.h - the automatic rolling restart after an update of PostgreSQL's binaries or of the fence module
 * (restart_after_update).
 *
 * The Raft leader schedules one job at a time (jobs.h): a restart for each standby, and then one for the primary. That
 * stays in place, because a switchover would lose its logical slots and the rows of unlogged tables. Each step follows
 * from the current reports, so the next leader continues where this one has stopped.
 */
#ifndef RAFTMGR_CORE_OPERATE_UPDATES_H
#define RAFTMGR_CORE_OPERATE_UPDATES_H

#include "core/operate/sight.h"

#define UPDATES_SETTLE_US INT64_C(3000000)    /* before each step, so that the reports show the last one */
#define UPDATES_PATIENCE_US INT64_C(30000000) /* how long a broken server waits for the standbys to be ready */
#define UPDATES_RETRY_US INT64_C(30000000)    /* after a step without effect; it doubles with each attempt */
#define UPDATES_MODULE_US INT64_C(300000000)  /* from the last node's upgrade or join to the first restart */
/* All restarts after one update together wait so long for backups, */
#define UPDATES_BACKUP_US (6 * 3600 * INT64_C(1000000))
#define UPDATES_BACKUP_BROKEN_US INT64_C(60000000) /* or so long while the functions of clients fail */

struct updates_memory {
    int32_t node_id;     /* the server that is next, */
    int64_t started_us;  /* and when it was started */
    int64_t since_us;    /* since when nothing else has been under way; 0: something is */
    uint32_t attempts;   /* jobs that were proposed for this server */
    int64_t upgraded_us; /* since when a module is due, and all data nodes run one release; 0: not now */
    uint32_t member_count;
    int64_t backups_us;   /* how long the restarts have waited for backups, */
    int64_t backup_at_us; /* up to this moment; 0: they do not wait */
};

/* Whether the cluster restarts the server of this report by itself. */
bool updates_cover(const struct cluster *cluster, const struct report *report);

/* How long its automatic restart may wait for a backup; 0: not at all, or there is none. */
int64_t updates_backup_limit_us(const struct cluster *cluster, const struct report *report);

/* The member whose server is restarted next; NULL: none. */
const struct assessed *updates_find_next(const struct cluster *cluster, const struct assessment *members);

/* Returns true if *ret_add is to be proposed, once. */
bool updates_decide(struct updates_memory *memory, const struct sight *sight, int64_t wall_us,
                    struct command_schedule *ret_add);

#endif
