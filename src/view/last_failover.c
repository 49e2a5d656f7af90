/* last_failover.c - see last_failover.h. */
#include "view/last_failover.h"

bool record_is_promotion(const struct record *record)
{
    return record->kind == RECORD_STANDBY_PROMOTE || record->kind == RECORD_STANDBY_SWITCHOVER ||
           record->kind == RECORD_FAILOVER_PROMOTE;
}

bool last_failover_find(const struct cluster *cluster, struct last_failover *ret)
{
    struct records records = records_since(cluster, 0);
    struct last_failover open = { 0 };
    bool found = false;

    for (const struct record *record; (record = records_take_oldest(&records));) {
        if (record->kind == RECORD_FENCE && open.begun_us == 0)
            open.begun_us = record->wall_us; /* another FENCE may follow, if the elected node fails */
        else if (record->kind == RECORD_ELECT)
            open.elected_us = record->wall_us;
        if (!record_is_promotion(record))
            continue;
        open.promoted_us = record->wall_us;
        if (open.begun_us != 0 && open.elected_us != 0) {
            *ret = open;
            found = true;
        }
        open = (struct last_failover){ 0 };
    }
    return found;
}
