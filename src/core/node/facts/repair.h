/* repair.h - which repair is due. state/repair.h explains the repairs. */
#ifndef RAFTMGR_CORE_NODE_FACTS_REPAIR_H
#define RAFTMGR_CORE_NODE_FACTS_REPAIR_H

#include "core/node/state/repair.h"
#include "core/settings/settings.h"

/* The server ends in recovery at each start, so that another start does not help. */
bool repair_due(const struct repair *repair);
/* The next repair under this token: ACT_REWIND, ACT_CLONE, or ACT_NONE if no allowed one is left. */
enum act_kind repair_next(const struct repair *repair, struct token under, enum rejoin rejoin, bool can_rewind);

#endif
