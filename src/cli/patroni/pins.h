/* pins.h - what root knows about Patroni from systemd or from its own record, before the command becomes Patroni's
 * user. */
#ifndef RAFTMGR_CLI_PATRONI_PINS_H
#define RAFTMGR_CLI_PATRONI_PINS_H

#include "cli/host/system.h"

struct move_pins {
    struct system_user owner;
    struct path unit;
    struct path file;              /* Patroni's configuration, as the operator has named it */
    struct path runtime_directory; /* of that unit */
    bool was_enabled;
};

#endif
