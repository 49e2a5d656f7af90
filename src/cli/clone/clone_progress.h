/*
 * clone_progress.h - how far a copy is, from the lines of pg_basebackup: a bar on a terminal, a line now and then
 * elsewhere.
 */
#ifndef RAFTMGR_CLI_CLONE_PROGRESS_H
#define RAFTMGR_CLI_CLONE_PROGRESS_H

#include "base/base.h"

#define CLONE_PROGRESS_SIZE 128

struct clone_progress {
    bool terminal;
    int64_t begun_us;
    int64_t shown_us;    /* when something was shown last; 0: never */
    unsigned shown_done; /* the percentage then */
};

/* Reads a line of pg_basebackup ("12/345 kB (3%), 0/1 tablespace") at this moment. True: text is to be shown. False:
 * nothing is due, or the line reports no progress. */
bool clone_progress_take(struct clone_progress *progress, const char *line, int64_t now_us,
                         char text[CLONE_PROGRESS_SIZE]);

#endif
