/* hold.c - see hold.h. */
#include "core/proxy/hold.h"

#define ANSWER_MS 500 /* for the way to the proxy and back */

bool proxy_hold_awaits(const struct proxy_report *report, const struct proxy_claim *hold, int64_t lasted_ms,
                       int64_t heard_ms)
{
    const int64_t limit_ms = (report->pgbouncer ? hold->hold_ms : 0) + PROXY_LOGIN_MS + ANSWER_MS;

    return report->held != hold->hold && lasted_ms < limit_ms && heard_ms < PROXY_HEARTBEAT_MS + ANSWER_MS;
}
