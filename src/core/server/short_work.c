/* short_work.c - see short_work.h. */
#include "core/server/short_work.h"

#define LIMIT_SHARE 5 /* the shutdown keeps most of its time */

int64_t short_work_limit_us(int64_t stop_fast_us)
{
    return stop_fast_us / LIMIT_SHARE < SHORT_WORK_US ? stop_fast_us / LIMIT_SHARE : SHORT_WORK_US;
}

bool short_work_holds_stop(int64_t age_us, int64_t waited_us)
{
    return age_us >= waited_us && age_us < SHORT_WORK_US;
}
