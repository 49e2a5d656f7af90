/*
 * record.h - the files of the proxy's state directory: the last map, and whether it is ready. A thread writes them, so
 * that a slow disk delays no session. They are only a cache: without them the proxy begins again from its
 * configuration.
 */
#ifndef RAFTMGR_PROXY_RECORD_H
#define RAFTMGR_PROXY_RECORD_H

#include <uv.h>

#include "base/err.h"
#include "core/proxy/news.h"

#define RECORD_STATUS_SIZE 2048

struct record_state {
    struct proxy_map map;
    uint32_t invitation_sum;
    bool ready;
    char status[RECORD_STATUS_SIZE]; /* one line for people */
};

/* The owner fills in the first two fields, which are borrowed. */
struct record_keeper {
    uv_loop_t *loop;
    const char *directory;
    bool busy; /* the thread has the rest */
    uv_work_t work;
    struct record_state state;
    uint32_t map_sum, status_sum; /* of what the files have */
    uint64_t next_ms;             /* after a failure */
    struct err err;
};

/* False: there is no usable map. */
bool record_read(const char *directory, struct proxy_map *ret_map, uint32_t *ret_invitation_sum);
/* Begins to write what has changed, unless the thread is busy. */
void record_turn(struct record_keeper *keeper, const struct record_state *state);

#endif
