/*
 * repair.h - the repair of a server that ends in recovery whenever it is started as a standby.
 *
 * Another start does not help: its WAL, its control file or one of its pages is not what recovery needs. After
 * REPAIR_TRIES such starts in a row the server is rewound. If it still ends in recovery, it is cloned. Each repair is
 * made once under one token, and only if `rejoin` allows it. After that an operator has to help.
 *
 * The counts are lost when the daemon ends, and begin again. At worst this causes one more rewind and one more clone.
 * The rewind changes nothing if no WAL has diverged. The adapter refuses the clone while the data directory that an
 * earlier clone set aside under this token is still there.
 */
#ifndef RAFTMGR_CORE_NODE_STATE_REPAIR_H
#define RAFTMGR_CORE_NODE_STATE_REPAIR_H

#include "core/server/instance.h"

#define REPAIR_TRIES 3
#define REPAIR_REWINDS 2 /* after so many failures a rewind counts as tried */

/* All zero: no repair is needed. */
struct repair {
    uint32_t ended;         /* starts in a row that ended in recovery, since the last rewind or clone */
    uint32_t rewind_failed; /* rewinds in a row that failed during a repair */
    struct token under;     /* the primary's token that `tried` is about */
    enum act_kind tried;    /* ACT_NONE, ACT_REWIND or ACT_CLONE */
};

#endif
