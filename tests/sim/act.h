/* act.h - the action that the adapter runs on the fake PostgreSQL. See act.c. */
#ifndef RAFTMGR_SIM_ACT_H
#define RAFTMGR_SIM_ACT_H

#include "server.h"

struct act_fake {
    bool running, cancelled, from_known;
    uint64_t serial;
    uint32_t step;
    int64_t until_us; /* of the present step */
    int64_t deadline_us;
    struct pg_action action;
    struct pg_result result;
    struct wal source; /* REWIND, CLONE */
};

void act_begin(struct host *host, const struct pg_action *action);
void act_cancel(struct host *host);
void act_step(struct host *host, const struct moment *moment);
void act_abandon(struct host *host);

/* tail.c: once in a promotion. Returns how long that takes. */
int64_t tail_take(struct host *host);
/* slots.c. Slots and connections of former servers end first, so that none streams beside its successor. */
void slots_end_former(struct host *host);

#endif
