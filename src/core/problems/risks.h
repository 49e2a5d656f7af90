/*
 * risks.h - settings and missing programs that do no harm yet, but will after a crash or a promotion.
 *
 * None of them keeps a node from becoming the primary. They are notes, which change no exit status.
 */
#ifndef RAFTMGR_CORE_PROBLEMS_RISKS_H
#define RAFTMGR_CORE_PROBLEMS_RISKS_H

#include "core/problems/problems.h"

#define RISKS_PROGRAM_SIZE 96
#define RISKS_FATAL_STATUS 126 /* PostgreSQL ends its recovery if restore_command exits with this status or more */

struct unsafe_settings {
    bool fsync_off, full_page_writes_off;
};

/* What is wrong with the commands for the archive. The commands may contain secrets, so only programs are named. */
struct archive_faults {
    char archive_program[RISKS_PROGRAM_SIZE]; /* that archive_command needs, and that cannot be run; "": none */
    char restore_program[RISKS_PROGRAM_SIZE]; /* likewise for restore_command */
    int32_t archive_status; /* exit status with which the tool of archive_command fails to read the archive; 0: none */
    int32_t restore_status; /* likewise for restore_command */
};

void risks_list_settings(struct unsafe_settings settings, struct problems *problems);
void risks_list_archive(const struct archive_faults *faults, struct problems *problems);

/*
 * Returns whether this result of a request for an absent file shows a failure. Any status up to 125 may just mean
 * "absent": cp uses 1, rsync 23 and WAL-G 74. So those count only where a tool leaves no doubt.
 */
bool risks_fetch_failed(const char *command, int status, const char *output);

#endif
