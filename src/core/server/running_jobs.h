/* running_jobs.h - the backups, index builds and old transactions that a server has, as raftmgrd saw them last. */
#ifndef RAFTMGR_CORE_SERVER_RUNNING_JOBS_H
#define RAFTMGR_CORE_SERVER_RUNNING_JOBS_H

#include "core/types.h"

#define RUNNING_JOBS_MAX 10

/* The list has this order. pg/running_look.c has the numbers in its query. */
enum running_kind {
    RUNNING_BASE_BACKUP = 0,
    RUNNING_PGBACKREST = 1,
    RUNNING_BARMAN = 2,
    RUNNING_OTHER_BACKUP = 3, /* a session has called pg_backup_start() */
    RUNNING_DUMP = 4,
    RUNNING_CONCURRENT_INDEX = 5,
    RUNNING_INDEX = 6,
    RUNNING_TRANSACTION = 7,
};

struct running_job {
    enum running_kind kind;
    int32_t pid;
    int64_t age_s;
    char user[NAME_SIZE];
    char database[NAME_SIZE]; /* "": it has none */
};

struct running_jobs {
    bool asked;  /* lately, by a round of trials, which may be a switchover's */
    bool failed; /* the server has not answered, so the list is empty */
    uint32_t count;
    uint32_t unlisted;
    struct running_job list[RUNNING_JOBS_MAX];
};

#endif
