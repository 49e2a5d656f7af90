/*
 * admission.c - refuses clients after a start in place, until the synchronous standbys have the server's WAL (R22).
 *
 * Recovery makes every commit in the local WAL visible, including those that no standby has confirmed. A client could
 * read such a row, and a failover could then lose it. raftmgrd's role and physical replication must get in meanwhile.
 * The refusal has the code of a server that is starting, so drivers and poolers try again.
 */
#include "fence/parts.h"

#include <libpq/auth.h>
#include <replication/walsender.h>
#include <utils/guc.h>

#include "fence/protocol.h"

static ClientAuthentication_hook_type next_authentication;
static bool agent_only_setting;

static void admit(Port *port, int status)
{
    if (next_authentication)
        next_authentication(port, status);
    if (status != STATUS_OK || !agent_only_setting || (am_walsender && !am_db_walsender) ||
        fence_is_daemon_role(port->user_name))
        return;
    ereport(FATAL, (errcode(ERRCODE_CANNOT_CONNECT_NOW), errmsg("the database system is starting up"),
                    errdetail("The primary is waiting for its synchronous standbys to confirm its WAL.")));
}

void fence_admission_begin(void)
{
    DefineCustomBoolVariable(FENCE_AGENT_ONLY_SETTING, "Whether only raftmgr's role and standbys may connect.", NULL,
                             &agent_only_setting, false, PGC_SIGHUP, GUC_DISALLOW_IN_AUTO_FILE, NULL, NULL, NULL);
    next_authentication = ClientAuthentication_hook;
    ClientAuthentication_hook = admit;
}
