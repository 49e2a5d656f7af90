/* pre_demote.h - runs the operator's command before a switchover stops this node's server. */
#ifndef RAFTMGR_DAEMON_PRE_DEMOTE_H
#define RAFTMGR_DAEMON_PRE_DEMOTE_H

#include <uv.h>

#include "core/settings.h"
#include "daemon/common/crank.h"
#include "member/manager.h"

#define PRE_DEMOTE_LIMIT_MS 15000

struct pre_demote;

/* settings and manager are borrowed, and may change. */
struct pre_demote *pre_demote_new(uv_loop_t *loop, const struct settings *settings, struct manager *manager,
                                  struct crank *crank);

/* Call while a switchover is about to stop this node's server. Returns true when the command has ended, or there is
 * none. *ret_refusal: why the server must not stop; NULL: it may. */
bool pre_demote_is_over(struct pre_demote *hook, const char **ret_refusal);

/* Frees the hook. A running command continues. Accepts NULL. */
void pre_demote_close(struct pre_demote *hook);

#endif
