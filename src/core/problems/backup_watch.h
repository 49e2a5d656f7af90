/*
 * backup_watch.h - what a data node remembers of the backup tool's answers, when it asks again, and what is a problem.
 *
 * raftmgr does not know the schedule of the backups, so it reads that from their times. A few backups that somebody has
 * taken by hand say nothing about it, and the schedule may be a monthly one. So only regular intervals shorten the
 * limit.
 */
#ifndef RAFTMGR_CORE_PROBLEMS_BACKUP_WATCH_H
#define RAFTMGR_CORE_PROBLEMS_BACKUP_WATCH_H

#include "core/data/backup_answer.h"

/* Times are of the wall clock. */
struct backup_watch {
    bool asked;                  /* the node has looked for a tool */
    char tool[NAME_SIZE];        /* "": no setting names one */
    char error[TEXT_SIZE];       /* why the last question got no answer; "": `answer` is its answer */
    struct backup_answer answer; /* the last one with a list of backups */
    int64_t answered_us;         /* 0: there was none */
    int64_t failing_since_us;    /* each question since then has failed, at least for one repository; 0: not the last */
    int64_t missing_since_us;    /* each answer since then has named answer.missing */
};

/* The sentences of the problems with these names; "": there is none. */
struct backup_problems {
    char overdue[TEXT_SIZE], old[TEXT_SIZE], wal_missing[TEXT_SIZE], unknown[TEXT_SIZE];
};

/* ended_us: the ends of the backups, newest first. */
struct backup_rhythm backup_rhythm_find(const int64_t *ended_us, size_t count);
/* A last backup that is older than this is overdue. */
int64_t backup_rhythm_limit_us(const struct backup_rhythm *rhythm);

/* Takes the result of a question. */
void backup_watch_take(struct backup_watch *watch, const struct backup_answer *answer, int64_t wall_us);
/* `answer` describes the present. */
bool backup_watch_knows(const struct backup_watch *watch, int64_t wall_us);
/* Returns the pause after a question that has taken so long. */
int64_t backup_watch_pause_us(const struct backup_watch *watch, int64_t max_age_us, int64_t took_us, int64_t wall_us);
/* max_age_us: the setting backup_max_age, or 0. */
void backup_watch_judge(const struct backup_watch *watch, int64_t max_age_us, int64_t wall_us,
                        struct backup_problems *ret);

#endif
