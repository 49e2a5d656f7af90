/*
 * crowd.h - on a host with far more work than processors, PostgreSQL is slow and not broken.
 *
 * A failover would move the same load to another host, and a restart replays all WAL since the last checkpoint. So
 * raftmgrd waits longer there before it gives a server up. Leases do not change.
 */
#ifndef RAFTMGR_PG_STATUS_CROWD_H
#define RAFTMGR_PG_STATUS_CROWD_H

#include "base/base.h"

struct crowd {
    int64_t until_us; /* the host counts as crowded until then */
};

/* Looks how many processes want a processor now. */
void crowd_look(struct crowd *crowd, int64_t now_us);
/* The same for the text of /proc/loadavg. An empty one changes nothing. */
void crowd_take(struct crowd *crowd, const char *text, long cores, int64_t now_us);
/* By this the times are multiplied that a server gets for an answer. 1: the host is not crowded. */
unsigned crowd_factor(const struct crowd *crowd);

#endif
