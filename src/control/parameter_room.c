/* parameter_room.c - see parameter_room.h. */
#include "control/parameter_room.h"

#include <stdlib.h>

#define OTHER_SENDERS 2 /* a clone and a backup */

int parameter_room_check(const struct cluster *cluster, const struct shared_parameter *row, struct err *err)
{
    uint32_t needed = OTHER_SENDERS;

    if (strcmp(row->name, "max_wal_senders") != 0 && strcmp(row->name, "max_replication_slots") != 0)
        return 0;
    for (uint32_t i = 0; i < cluster->member_count; i++)
        needed += cluster->members[i].kind == NODE_DATA;
    if (strtoul(row->value, NULL, 0) >= needed)
        return 0;
    return err_set(err, ERR_REFUSED, "%s must be at least %" PRIu32 " in this cluster", row->name, needed);
}
