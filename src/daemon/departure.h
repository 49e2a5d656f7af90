/*
 * departure.h - what the daemon does before it ends because its host shuts down.
 *
 * A daemon that is only restarted leaves PostgreSQL and the guard alone. If the whole host goes down, they would be
 * killed: clients would see a failover, and the host would wait for processes that ignore SIGTERM. So the daemon first
 * makes another node the primary, stops PostgreSQL in good order, and ends the guard. It takes part in decisions until
 * the others can decide without it.
 */
#ifndef RAFTMGR_DAEMON_DEPARTURE_H
#define RAFTMGR_DAEMON_DEPARTURE_H

#include <uv.h>

#include "control/request.h"
#include "core/operate/shutdown.h"
#include "daemon/common/crank.h"
#include "daemon/keepers/guard_keeper.h"
#include "pg/connections/child.h"

struct departure {
    uv_loop_t *loop;
    const struct settings *settings;
    struct manager *manager;
    struct guard_keeper *guard_keeper;
    struct crank *crank;
    void (*done)(void *ctx); /* ends the daemon; called once */
    void *ctx;
    enum departure_step step;
    int64_t since_us;       /* when the present step began */
    int64_t stop_until_us;  /* see departure_expect_stop() */
    struct request request; /* the switchover; its `control` is set by the owner */
    struct pool pool;
    struct child *question;
};

/*
 * The daemon has been told to end. host_stops: the host or the container shuts down, so systemd is not asked.
 * The caller has set the members above `step` and request.control.
 */
void departure_begin(struct departure *departure, bool host_stops);
/*
 * rmctl is about to end this daemon, and then to stop the server. If the order to end comes within a short time, and
 * this node is a standby, the daemon begins that stop itself and reports it. Otherwise commits would wait for
 * failure_timeout. Without `expected`, rmctl takes its announcement back.
 */
void departure_expect_stop(struct departure *departure, bool expected, int64_t now_us);
/* Call before every turn of the manager. The daemon may end in it. */
void departure_turn(struct departure *departure, int64_t now_us);
/* The daemon closes. Call it also if no departure has begun. */
void departure_close(struct departure *departure);

#endif
