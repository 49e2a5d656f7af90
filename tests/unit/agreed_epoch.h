/* agreed_epoch.h - a node goes on alone in a new epoch, as a valid command. See agreed.h. */
#ifndef RAFTMGR_TEST_AGREED_EPOCH_H
#define RAFTMGR_TEST_AGREED_EPOCH_H

#include "agreed.h"
#include "core/epoch.h"

static inline struct command agreed_begin_anew(const struct cluster *cluster, int32_t node_id, uint32_t epoch)
{
    struct command command = agreed_by(cluster, node_id, COMMAND_BEGIN_ANEW);

    command.begin_anew = (struct command_begin_anew){ .epoch = epoch, .directory = agreed_directory(node_id) };
    return command;
}

#endif
