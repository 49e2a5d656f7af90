/*
 * invited.h - answers "rmctl init --join" of a new host: is its invitation valid, and what is the database's password?
 *
 * An invitation with an end has no password. The host needs it for its clone, before it has a daemon.
 */
#ifndef RAFTMGR_DAEMON_INVITED_H
#define RAFTMGR_DAEMON_INVITED_H

#include "core/settings.h"
#include "daemon/common/refusals.h"
#include "member/manager.h"
#include "net/net_trust.h"

/* False: the request is another one. Otherwise the reply has been sent. */
bool invited_answer(const struct settings *settings, const struct manager *manager, struct refusals *refusals,
                    struct net_reply *reply, struct cursor request);

#endif
