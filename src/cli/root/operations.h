/* operations.h - all that rmctl still does as root after the command has become the node's user. See rights/rights.h.
 */
#ifndef RAFTMGR_CLI_ROOT_OPERATIONS_H
#define RAFTMGR_CLI_ROOT_OPERATIONS_H

#include "cli/rights/rights.h"

extern const struct root_side root_operations;

#endif
