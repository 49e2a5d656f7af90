/*
 * rest.h - a server on which nobody has written for a while, and nothing has changed, is asked less often.
 *
 * No client waits then for what the queries would show. The first commit ends the rest.
 */
#ifndef RAFTMGR_PG_STATUS_REST_H
#define RAFTMGR_PG_STATUS_REST_H

#include "pg/status/status_query.h"

/* The times between two status queries, tests of the postmaster and of a commit, and checks of the configuration. */
#define REST_QUERY_MS 1000
#define REST_KNOCK_MS 1900
#define REST_CONFIG_MS 4000

struct rest {
    bool resting;
    int64_t since_us;     /* nothing has happened since; 0: something just has */
    uint32_t own_commits; /* the test commits since the last answer */
};

void rest_observe(struct rest *rest, const struct status_answer *before, const struct status_answer *now,
                  int64_t now_us);
/* raftmgrd acts, or the server is gone. */
void rest_end(struct rest *rest);
/* The usual time, or at rest the other one, but twice the usual at most: the lag limit needs a status that is younger
 * than two failure_timeouts (core/assess/lag_limit.h). */
unsigned rest_pace_ms(const struct rest *rest, unsigned usual_ms, unsigned resting_ms);

#endif
