/* protocol.h - the names by which raftmgrd and the fence speak. A server outlives its daemon, so none may change. */
#ifndef RAFTMGR_FENCE_PROTOCOL_H
#define RAFTMGR_FENCE_PROTOCOL_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

/* The file of the module is this, the major version of PostgreSQL, and ".so". */
#define FENCE_LIBRARY "raftmgr-fence-"

/* In the environment of a server that raftmgrd starts: its runtime directory. Without it the module does nothing. */
#define FENCE_DIRECTORY_VARIABLE "RAFTMGR_FENCE_DIRECTORY"

/* In raftmgr's settings file: the name and the slot of each synchronous standby, as one list. */
#define FENCE_SLOTS_SETTING "raftmgr.standby_slots"

/* In raftmgr's settings file. "on": only raftmgr's role and standbys may connect. Modules up to 0.5.0 ignore it. */
#define FENCE_AGENT_ONLY_SETTING "raftmgr.agent_only"

/* Set by the operator: the logical slots that the module does not turn into failover slots. */
#define FENCE_LOCAL_SLOTS_SETTING "raftmgr.local_slots"
#define FENCE_LOCAL_SLOTS_RULE "list names of slots (a-z, 0-9 and _), separated by commas; a name may end with *"
#define FENCE_SLOT_SEPARATORS ", \t"
#define FENCE_SLOT_LETTERS "abcdefghijklmnopqrstuvwxyz0123456789_"

static inline bool fence_local_slots_are_valid(const char *list)
{
    for (const char *at = list; *at;) {
        at += strspn(at, FENCE_SLOT_SEPARATORS);
        at += strspn(at, FENCE_SLOT_LETTERS);
        at += *at == '*';
        if (*at && !strchr(FENCE_SLOT_SEPARATORS, *at))
            return false;
    }
    return true;
}

/* What the module reports: "off", or FENCE_ON and the process id of the session. No settings file can say that. */
#define FENCE_STATE_SETTING "raftmgr.fence"
#define FENCE_ON "on in session "

/* In the runtime directory: the role with which raftmgrd connects, and no line end. */
#define FENCE_ROLE_FILE "fence-role"

/*
 * In the runtime directory. While the server refuses TCP connections for lack of a lease, the module writes
 * CLOCK_BOOTTIME in microseconds to the first file, several times a second. raftmgrd creates the second file if it
 * needs a new connection, and the module then opens the port for a moment.
 */
#define FENCE_CLOSED_FILE "fence-port-closed"
#define FENCE_WANTED_FILE "fence-port-wanted"

/* Whether clients get answers, and why not. */
#define FENCE_OUTPUT_SETTING "raftmgr.fence_output"
#define FENCE_OPEN "open"
#define FENCE_CLOSED_NO_LEASE "closed: no lease"
#define FENCE_CLOSED_UNCONFIRMED "closed: unconfirmed commit"

/* "on": the module disconnects clients when the guard dismisses them. A module without it counts as none. */
#define FENCE_DISMISSES_SETTING "raftmgr.fence_dismisses"

/* The ID of the last transaction that a client backend has committed. Modules of 0.4.0 and earlier lack this setting.
 */
#define FENCE_CLIENT_XID_SETTING "raftmgr.client_xid"

/*
 * The revision of the loaded module, by which raftmgr restarts a server after an upgrade. Modules of 0.6.0 and earlier
 * lack this setting. Raise the number in each release that changes what the module does.
 */
#define FENCE_REVISION_SETTING "raftmgr.fence_revision"
#define FENCE_REVISION 3
#define FENCE_QUOTE(number) #number
#define FENCE_MARK(number) "raftmgr's fence has revision " FENCE_QUOTE(number) "."
/* raftmgrd looks for this text in the installed library, to see whether a restart would load that revision. */
#define FENCE_REVISION_MARK FENCE_MARK(FENCE_REVISION)

/*
 * The errors that clients have got through the server's fault. Each line has these fields, separated by tabs: the
 * count, the first and the last time in seconds since 1970, 1 for logins, errno, the SQLSTATE, the database in hex,
 * the function, the format string of the message, and 1 unless fence_may_be_provoked(), which modules of 0.9.0 lack.
 * A line without an SQLSTATE counts the errors that had no room.
 * A line ends when its error has not occurred for FENCE_ERRORS_QUIET_S. Modules of 0.8.0 and earlier lack this setting.
 */
#define FENCE_ERRORS_SETTING "raftmgr.client_errors"
#define FENCE_ERRORS_REVISION 2
#define FENCE_ERRORS_QUIET_S 300
#define FENCE_ERROR_ROWS 32

/*
 * What keeps failing, the gravest first. Each line has these fields, separated by tabs: one of the letters below, the
 * count, the first time in seconds since 1970, errno, the SQLSTATE, the process or the role in hex, the database in
 * hex, and the format string of the message. Modules of 0.9.0 and earlier lack this setting.
 */
#define FENCE_FAILURES_SETTING "raftmgr.failures"
#define FENCE_FAILURES_REVISION 3
#define FENCE_FAILURES_LISTED 8
#define FENCE_PROCESS_FAILS 'p'
#define FENCE_LOGINS_FAIL 'f'    /* through the server's fault */
#define FENCE_LOGINS_REFUSED 'r' /* for any reason. Without a role: none of them has succeeded before */
#define FENCE_LOGINS_WAIT 'w'
#define FENCE_FAILURES_UNLISTED '+' /* this line has only a count, of the lines that are left out */

/*
 * In the runtime directory, from the moment at which a server must end for an error: the number of its postmaster,
 * errno, and the format string of a message, separated by tabs.
 */
#define FENCE_CRASH_FILE "fence-crash"

/*
 * The pages in FENCE_BUFFERS_AT_ONCE shared buffers, from the one that the session has set: the bytes of a struct for
 * each, in hex. Behind the last buffer it is FENCE_BUFFERS_END. Modules of 0.9.0 and earlier lack these settings.
 */
#define FENCE_BUFFERS_SETTING "raftmgr.buffers"
#define FENCE_BUFFERS_FROM_SETTING "raftmgr.buffers_from"
#define FENCE_BUFFERS_AT_ONCE 16384
#define FENCE_BUFFERS_END "end"

struct fence_buffer {
    uint32_t space, database, relation, block;
    uint16_t fork, usage;
};

/* "pid address name" of a replication connection that was refused in the last seconds, or nothing. */
#define FENCE_REFUSED_SETTING "raftmgr.refused_standby"

#endif
