/*
 * poolers.h - the PgBouncers of the setting pgbouncer: pauses them before the primary stops, and leads them to it.
 * core/host/pooler.h decides.
 */
#ifndef RAFTMGR_DAEMON_POOLERS_H
#define RAFTMGR_DAEMON_POOLERS_H

#include <uv.h>

#include "core/settings/settings.h"
#include "daemon/common/crank.h"
#include "member/manager.h"

#define POOLERS_MAX 64 /* more do not fit into the setting */

struct poolers;

/* settings and manager are borrowed, and may change. */
struct poolers *poolers_new(uv_loop_t *loop, const struct settings *settings, struct manager *manager,
                            struct crank *crank);

/* Call after every turn of the manager. pause_for: a number of the stop of this node's server for which clients have to
 * wait; 0: none. Returns false while it waits for a PgBouncer to pause them. */
bool poolers_turn(struct poolers *poolers, uint64_t pause_for, int64_t now_us);

/* How long a stop waits for the transactions of a PgBouncer. */
int64_t poolers_pause_ms(const struct poolers *poolers);

/* Accepts NULL. */
void poolers_close(struct poolers *poolers);

#endif
