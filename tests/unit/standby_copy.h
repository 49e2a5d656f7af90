/* standby_copy.h - a standby with the copy of a failover slot, and the report of its primary. */
#ifndef RAFTMGR_STANDBY_COPY_H
#define RAFTMGR_STANDBY_COPY_H

#include "standby_view.h"

#define SECOND INT64_C(1000000)

static struct cluster cluster;
static struct node_view view;
static struct report primary;
static struct report standby;
static struct slot_status *const copy = &view.pg.wal.slots[0];
static struct reported_slot *const original = &primary.wal.slots[0];

/* B streams from A, and has a copy of the slot. A has the slot only with FATE_PRESENT. */
static inline void begin(enum slot_fate fate)
{
    agreed_four(&cluster, 1);
    cluster.format = FORMAT_NEWEST;
    cluster.slots = (struct slot_list){ .token = cluster.token, .count = 1 };
    cluster.slots.slots[0] = (struct listed_slot){ .name = "sales", .fate = fate, .failover = true };
    primary = (struct report){ .node_id = A, .token = cluster.token, .pg_state = PG_PRIMARY, .wal.listed = true };
    primary.wal.slot_count = primary.failover_slots = fate == FATE_PRESENT;
    *original = (struct reported_slot){ .name = "sales", .logical = true, .failover = true, .consumed = true };
    view = standby_view(&cluster, B, &primary);
    view.pg = (struct pg_status){ .state = PG_STANDBY, .conf = { .upstream = A, .token = cluster.token } };
    view.pg.conf_present = view.pg.receiver_streaming = view.pg.wal.known = view.pg.failover_slots = true;
    view.pg.version_number = primary.version_number = 180000;
    view.pg.wal.slot_count = 1;
    *copy = (struct slot_status){ .name = "sales", .kind = SLOT_LOGICAL, .failover = true, .synced = true };
}

#define UNCHANGED (void)0

#endif
