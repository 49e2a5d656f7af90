/* role_change.h - runs the operator's command on_role_change when this node has become the primary or a standby. */
#ifndef RAFTMGR_DAEMON_ROLE_CHANGE_H
#define RAFTMGR_DAEMON_ROLE_CHANGE_H

#include <uv.h>

#include "core/settings/settings.h"
#include "daemon/common/crank.h"
#include "member/manager.h"

struct role_change;

/* settings and manager are borrowed, and may change. */
struct role_change *role_change_new(uv_loop_t *loop, const struct settings *settings, struct manager *manager,
                                    struct crank *crank);

/* Call after every turn of the manager. */
void role_change_turn(struct role_change *hook, int64_t now_us);

/* If the command has failed, it runs again. */
void role_change_repeat(struct role_change *hook);

/* Frees the hook. A running command continues. Accepts NULL. */
void role_change_close(struct role_change *hook);

#endif
