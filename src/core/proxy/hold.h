/* hold.h - how long a primary waits for its proxies before a planned stop. */
#ifndef RAFTMGR_CORE_PROXY_HOLD_H
#define RAFTMGR_CORE_PROXY_HOLD_H

#include "core/proxy/news.h"

/* A younger session may still be logging in, so that the primary cannot see it and wait for it. */
#define PROXY_LOGIN_MS 500

/* The stop waits for a proxy with this report, which came `heard_ms` ago, when `hold` has lasted `lasted_ms`. */
bool proxy_hold_awaits(const struct proxy_report *report, const struct proxy_claim *hold, int64_t lasted_ms,
                       int64_t heard_ms);

#endif
