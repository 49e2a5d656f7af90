/* waits.h - the checker WAIT: status names a row of wait.def for each lasting outage, and no row outlasts its limit. */
#ifndef RAFTMGR_TESTS_SIM_WAITS_H
#define RAFTMGR_TESTS_SIM_WAITS_H

#include "core/words/wait.h"

struct host;

/* What the status of one host has shown during the present outage. */
struct shown_wait {
    enum wait_kind kind;
    int64_t since_us; /* 0: there is no outage that this host must explain */
};

/* Call it regularly. outage: no client commits, and this host's status should know why. */
void waits_judge(struct shown_wait *shown, struct host *host, bool outage);

#endif
