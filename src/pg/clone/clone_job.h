/*
 * clone_job.h - what a clone does to this node's files, before and after the program that copies. It is the same for
 * raftmgrd and rmctl. They differ only in how they wait: the one beside its loop, the other with the user's terminal.
 *
 * The order is clone_job_make_room(), the removal of clone_places_remains(), clone_job_begin(), the copy, and
 * clone_job_end(). From the first to the end of the last, a mark says that the node has no data (unfinished.h).
 */
#ifndef RAFTMGR_PG_CLONE_CLONE_JOB_H
#define RAFTMGR_PG_CLONE_CLONE_JOB_H

#include "core/instance.h"
#include "pg/clone/clone_places.h"

struct clone_job {
    const struct pg_config *config;
    const struct clone_places *places;
    struct token token; /* names the copies of this node's own files. That of an unfinished clone takes its place */
    bool saves_own;     /* the present data is of the same system, so its configuration and keys are this node's */
    bool wants_own;     /* the copy gets them back */
    bool unmarked;      /* there is no state directory */
    bool in_place;      /* other means have made the copy, so only clone_job_end() is left to do */
    /* Writes the configuration of a copy that has not got this node's postgresql.conf back. */
    int (*configure)(void *ctx, struct err *err);
    void *ctx;

    char aside[PATH_SIZE]; /* the new name of the former data directory; "": there is none */
    bool has_own_config;
};

/* An unfinished copy that raftmgr made is to be removed. All other data is kept under a name with this suffix, unless
 * the places say that it is given up. */
int clone_job_make_room(struct clone_job *job, const char *suffix, struct err *err);
int clone_job_begin(const struct clone_job *job, struct err *err);
/* Makes a stopped standby of the copy. */
int clone_job_end(struct clone_job *job, const struct pg_conf *conf, struct err *err);

#endif
