/* shell_variables.h - the environment variables of an operator's command, as NAME=value. */
#ifndef RAFTMGR_DAEMON_SHELL_VARIABLES_H
#define RAFTMGR_DAEMON_SHELL_VARIABLES_H

#include "core/log/cluster.h"
#include "daemon/hooks/shell_run.h"

#define SHELL_VARIABLE_SIZE (CONNINFO_SIZE + 32)

struct shell_variables {
    uint32_t count;
    const char *passed[SHELL_VARIABLES_MAX]; /* for shell_run_start() */
    char texts[SHELL_VARIABLES_MAX][SHELL_VARIABLE_SIZE];
};

void shell_variables_add(struct shell_variables *variables, const char *format, ...) PRINTF_LIKE(2, 3);
/* RAFTMGR_<which>NAME and RAFTMGR_<which>CONNINFO; both are empty if there is no such member. */
void shell_variables_add_member(struct shell_variables *variables, const char *which, const struct member *member);

#endif
