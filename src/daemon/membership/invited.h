/*
 * invited.h - answers "rmctl init --join" of a new host: is its invitation valid, and what is the database's password?
 *
 * An invitation with an end has no password. The host needs it for its clone, before it has a daemon.
 */
#ifndef RAFTMGR_DAEMON_INVITED_H
#define RAFTMGR_DAEMON_INVITED_H

#include "core/settings/settings.h"
#include "daemon/common/refusals.h"
#include "member/manager.h"
#include "net/net_trust.h"

/* False: the request is another one. Otherwise the reply has been sent. */
bool invited_answer(const struct settings *settings, const struct manager *manager, struct refusals *refusals,
                    struct net_reply *reply, struct cursor request);

/* The invitation has expired by this node's clock, which may be the wrong one. repeated: the caller asks again and
 * again, and waits until the text stays the same, so the clock is given in minutes. */
void invited_explain_end(const struct settings *settings, const struct permit *permit, int64_t wall_us, bool repeated,
                         char ret_text[TEXT_SIZE]);
/* Another host has the node id that a caller of this name asks for. */
void invited_explain_holder(const struct member *holder, const char *name, bool runs, char ret_text[TEXT_SIZE]);

#endif
