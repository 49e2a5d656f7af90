/* change_conditions.h - may an upgrade or a restore begin, or go on? Judged from one member's sight, before the log is
 * asked. */
#ifndef RAFTMGR_CORE_OPERATE_CHANGE_CONDITIONS_H
#define RAFTMGR_CORE_OPERATE_CHANGE_CONDITIONS_H

#include "core/log/command.h"
#include "core/operate/sight.h"

enum change_obstacle {
    CHANGE_MAY_BEGIN = 0,
    CHANGE_NODE_SILENT,      /* its raftmgrd does not answer */
    CHANGE_NODE_NO_STANDBY,  /* an upgrade: it does not follow the primary */
    CHANGE_NODE_NO_PRIMARY,  /* an upgrade or a drill: it is the primary, and does not serve */
    CHANGE_NODE_HAS_VERSION, /* an upgrade: it is the primary, and has that version or a later one */
    CHANGE_NODE_NOT_DELAYED, /* a restore from it */
    CHANGE_NODE_WITNESS,     /* as the maker */
};

/* For CHANGE_OPEN and CHANGE_GO. *ret_member: the node that the obstacle is about. */
enum change_obstacle change_find_obstacle(const struct sight *sight, const struct command_change *wanted,
                                          const struct member **ret_member);

/* The node for a drill: a running standby, and else the primary. First the one that was asked, since a path may mean
 * its host. Then one that no commit waits for. */
int32_t change_choose_driller(const struct sight *sight, int32_t asked_on);

#endif
