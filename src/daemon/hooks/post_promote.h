/*
 * post_promote.h - runs the operator's command on a new primary, for example to move the connections of clients to it.
 */
#ifndef RAFTMGR_DAEMON_POST_PROMOTE_H
#define RAFTMGR_DAEMON_POST_PROMOTE_H

#include <uv.h>

#include "core/settings/settings.h"
#include "daemon/common/crank.h"
#include "member/manager.h"

struct post_promote;

/* settings and manager are borrowed, and may change. Reads which promotion was the last one that the command has run
 * for. */
struct post_promote *post_promote_new(uv_loop_t *loop, const struct settings *settings, struct manager *manager,
                                      struct crank *crank);

/* Call after every turn of the manager. */
void post_promote_turn(struct post_promote *hook, int64_t now_us);

/* If the command has failed, it runs again. */
void post_promote_repeat(struct post_promote *hook);

/* Frees the hook. A running command continues. Accepts NULL. */
void post_promote_close(struct post_promote *hook);

#endif
