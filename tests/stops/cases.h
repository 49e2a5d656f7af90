/* cases.h - the tasks that are stopped, and the hosts on which they run. */
#ifndef RAFTMGR_STOPS_CASES_H
#define RAFTMGR_STOPS_CASES_H

#include "disk.h"

#define CASE_STEPS_MAX 3

/* It runs in the host's directory, in a process of its own. */
typedef int case_task(struct err *err);

struct stop_case {
    const char *name;
    const char *host;                  /* a script that makes it. "put FILE LINE" appends, and $P is its directory */
    const char *fixed;                 /* directories that this user may not change, with blanks; may be NULL */
    case_task *before[CASE_STEPS_MAX]; /* undisturbed tasks, which bring the host to where this one begins */
    case_task *first;                  /* the same before each trial, for a note with inodes; may be NULL */
    case_task *task;
    case_task *after;      /* an undisturbed task that takes the result over; may be NULL */
    bool (*is_done)(void); /* raftmgrd would not order it again. NULL: it does until it succeeds */
    const char *loose;     /* patterns of paths that may differ, with blanks; may be NULL */
};

struct stop_plant {
    const char *name;
    const char *of_case;
    struct disk_plant fault;
};

/* Each ends with an entry without a name. */
extern const struct stop_case stop_cases[];
extern const struct stop_plant stop_plants[];

/* Makes what all hosts share, beside them. */
void cases_begin(const char *top);
void cases_end(void);

#endif
