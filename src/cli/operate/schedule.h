/* schedule.h - the options --at and --cancel of rmctl switchover and rmctl restart. */
#ifndef RAFTMGR_CLI_OPERATE_SCHEDULE_H
#define RAFTMGR_CLI_OPERATE_SCHEDULE_H

#include "cli/command.h"

static inline bool schedule_is_meant(const struct options *options)
{
    return options->at || options->cancel;
}

/*
 * Schedules the work, "switchover" or "restart", or calls it off. node_name may be NULL. `now` does the work at once:
 * its dry run tells the operator what would stand in the way.
 */
int schedule_command(struct cli *cli, const char *work, const char *node_name, int (*now)(struct cli *, struct err *),
                     struct err *err);

#endif
