/* absence.h - daemons that are away in good order: an operator has stopped them, or they wait for their disk. */
#ifndef RAFTMGR_SIM_ABSENCE_H
#define RAFTMGR_SIM_ABSENCE_H

#include "agenda.h"

struct host;
struct world;

struct absence {
    bool leaves;           /* the daemon has been told to end */
    int64_t back_after_us; /* the next one starts so long after its end; 0: a story starts it */
    int64_t disk_until_us; /* until then it only keeps up lease and reports */
};

/* Some seeds are about these absences: whether the next fault is one of them, in place of any other. */
bool absence_is_due(struct world *world);
/* Whether a fault of the daemon comes in its orderly form this time. */
bool absence_drawn(struct host *host);
/* SIGTERM, as daemon/departure.c answers it. */
void absence_stop_daemon(struct host *host, uint32_t restart_ms, int64_t back_after_us);
/* Ends the daemon if it has been told to, and waits for nothing more. True if it did. */
bool absence_ends_daemon(struct host *host);
/* The daemon waits for its disk, as in daemon/disk_calls.c. */
bool absence_waits_for_disk(const struct host *host);
/* Such a daemon handles this moment, although it is paused. */
bool absence_handles(const struct host *host, const struct moment *moment);
/* The port `knock` of this host. It takes the way of WAL. */
void absence_knock(void *ctx, const char *conninfo, int64_t timeout_us);
/* Likewise the ports `try_port` and `try_upstream`. Only runs with a lasting fault have the second. */
void absence_try_port(void *ctx, const char *conninfo, int64_t timeout_us);
void absence_try_upstream(void *ctx, const char *conninfo);

#endif
