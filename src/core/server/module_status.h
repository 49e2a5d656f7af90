/* module_status.h - the fence module in a running server (src/fence), as a status query shows it. */
#ifndef RAFTMGR_CORE_SERVER_MODULE_STATUS_H
#define RAFTMGR_CORE_SERVER_MODULE_STATUS_H

#include "core/server/walsender.h"

/* The numbers are part of the messages between members. */
enum module_state {
    MODULE_UNKNOWN = 0, /* no session has answered since the server started */
    MODULE_OFF = 1,
    MODULE_PENDING = 2, /* the next start loads it */
    MODULE_FAILED = 3,  /* it is wanted, and cannot be loaded */
    MODULE_ON = 4,      /* the server itself has said that it is in force */
};

/* What the module says about answers to clients. */
enum module_output {
    MODULE_OUTPUT_OPEN = 0,
    MODULE_OUTPUT_NO_LEASE = 1,
    MODULE_OUTPUT_UNCONFIRMED = 2, /* a shutdown has ended the wait of a commit that no standby has */
};

struct client_errors;
struct server_failures;

struct module_status {
    enum module_state state;
    enum module_output output;
    bool outdated;                          /* it is of an earlier release, which behaves differently */
    bool renewable;                         /* outdated or PENDING, and a restart would load that of this release */
    uint32_t grace_ms;                      /* how long a primary with it may outlive its lease */
    char problem[TEXT_SIZE];                /* FAILED, or outdated and not renewable: why */
    struct walsender_status refused;        /* pid, name and address of a foreign connection that it has just refused */
    const struct client_errors *errors;     /* NULL: they are not counted, or no session answers */
    const struct server_failures *failures; /* likewise */
};

/* The server has the module of this release, which also protects subscriptions, sequences and logical slots. */
static inline bool module_is_current(const struct module_status *module)
{
    return module->state == MODULE_ON && !module->outdated;
}

#endif
