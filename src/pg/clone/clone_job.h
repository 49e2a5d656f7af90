/*
 * clone_job.h - what a clone does to this node's files. The worker and rmctl differ only in what they check before, and
 * in what they tell.
 *
 * From the first change to the last, a mark says that the node has no data. Only an unfinished copy that raftmgr made
 * is removed (unfinished.h), so that failed attempts do not pile up. All other data is kept under another name, unless
 * the places say that it is given up.
 */
#ifndef RAFTMGR_PG_CLONE_CLONE_JOB_H
#define RAFTMGR_PG_CLONE_CLONE_JOB_H

#include "base/program.h"
#include "pg/clone/clone.h"

enum clone_stage { CLONE_MAKES_ROOM, CLONE_REMOVES, CLONE_MARKS, CLONE_COPIES, CLONE_DROPS, CLONE_FINISHES };

struct clone_job {
    const struct pg_config *config;
    const struct clone_options *options;
    const struct clone_places *places; /* clone_places_check() has passed them */
    struct pg_conf conf;               /* of the new standby */
    struct token token; /* names the copies of this node's own files. That of an unfinished clone takes its place */
    const char *suffix; /* of the names of old data */
    bool saves_own;     /* the present data is of the same system, so its configuration and keys are this node's */
    bool wants_own;     /* the copy gets them back */
    bool unmarked;      /* there is no state directory */
    bool foreign;       /* the copy is of the source of a standby cluster (foreign_copy.h) */
    bool in_place;      /* other means have made the copy, so only CLONE_FINISHES is left */

    struct program program; /* how the copy is watched. The next three get its `ctx` too */
    /* A later stage than the first begins. A failure ends the job. */
    int (*tell)(void *ctx, enum clone_stage stage, struct err *err);
    /* Checks the copy, or takes the failure of its program: ERR_BACKUP. May set `unfit`. */
    int (*judge)(void *ctx, int failed, struct err *err);
    /* Writes the configuration of a copy that has not got this node's postgresql.conf back. */
    int (*configure)(void *ctx, struct err *err);
    void (*removes)(const char *path); /* may be NULL */

    enum clone_stage stage; /* how far it has come */
    struct path aside;      /* the new name of the former data directory; "": there is none */
    bool has_own_config;
    bool unfit; /* the copy was of a backup that is of no use. It is removed, and the mark stays */
};

/* Makes room, copies, and makes a stopped standby of the copy. */
int clone_job_run(struct clone_job *job, struct err *err);

#endif
