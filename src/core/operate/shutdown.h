/*
 * shutdown.h - what a daemon waits for while its host shuts down.
 *
 * To leave too early costs the cluster its writes, and to stay too long holds up the host. So each step ends when the
 * others can do without it, or after a time.
 */
#ifndef RAFTMGR_CORE_OPERATE_SHUTDOWN_H
#define RAFTMGR_CORE_OPERATE_SHUTDOWN_H

#include "core/operate/sight.h"

enum departure_step {
    DEPARTURE_NONE,      /* the daemon does not end */
    DEPARTURE_ASK,       /* asks systemd whether the host shuts down */
    DEPARTURE_LEASE,     /* it does not: the primary takes a long lease for the next daemon (core/node/state/leave.h) */
    DEPARTURE_LISTEN,    /* the primary keeps serving, and learns whether its standbys shut down too */
    DEPARTURE_HAND_OVER, /* a switchover makes another node the primary */
    DEPARTURE_STOP,      /* PostgreSQL is being stopped */
    DEPARTURE_VOTE,      /* the other nodes get a majority without this one */
    DEPARTURE_RELEASE,   /* the primary stops waiting for this node's confirmations */
    DEPARTURE_STAND_DOWN, /* instead of all these: rmctl stops this standby, and the primary stops waiting for it */
    DEPARTURE_DONE,
};

#define SHUTDOWN_SWITCHOVER_MS 20000 /* the time limit of DEPARTURE_HAND_OVER */

/*
 * Whether the daemon stays in this step, from DEPARTURE_LISTEN to DEPARTURE_STAND_DOWN, in which it has been for
 * waited_us. Otherwise the next one follows. DEPARTURE_HAND_OVER also ends when its switchover has failed.
 */
bool shutdown_waits(const struct sight *sight, enum departure_step step, int64_t waited_us);

#endif
