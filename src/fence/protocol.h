/* protocol.h - the names by which raftmgrd and the fence speak. A server outlives its daemon, so none may change. */
#ifndef RAFTMGR_FENCE_PROTOCOL_H
#define RAFTMGR_FENCE_PROTOCOL_H

#include <stddef.h> /* ISO C wants a declaration in each file */

/* The file of the module is this, the major version of PostgreSQL, and ".so". */
#define FENCE_LIBRARY "raftmgr-fence-"

/* In the environment of a server that raftmgrd starts: its runtime directory. Without it the module does nothing. */
#define FENCE_DIRECTORY_VARIABLE "RAFTMGR_FENCE_DIRECTORY"

/* In raftmgr's settings file: the name and the slot of each synchronous standby, as one list. */
#define FENCE_SLOTS_SETTING "raftmgr.standby_slots"

/* What the module reports: "off", or FENCE_ON and the process id of the session. No settings file can say that. */
#define FENCE_STATE_SETTING "raftmgr.fence"
#define FENCE_ON "on in session "

/* "pid address name" of a replication connection that was refused in the last seconds, or nothing. */
#define FENCE_REFUSED_SETTING "raftmgr.refused_standby"

#endif
