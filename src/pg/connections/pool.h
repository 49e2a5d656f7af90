/* pool.h - counts what is open on the loop, so that its owner can wait until everything is closed. */
#ifndef RAFTMGR_PG_CONNECTIONS_POOL_H
#define RAFTMGR_PG_CONNECTIONS_POOL_H

#include <uv.h>

#include "base/base.h"

struct passwords;

struct pool {
    uv_loop_t *loop;
    const struct passwords *passwords; /* for connections whose password is refused; may be NULL */
    int64_t login_ms;                  /* logins are slow, so each gets at least this time; 0: they are not */
    unsigned alive;
    void (*empty)(struct pool *pool); /* called whenever nothing is open any more; may be NULL */
};

static inline void pool_add(struct pool *pool)
{
    pool->alive++;
}

static inline void pool_remove(struct pool *pool)
{
    assert(pool->alive > 0);
    if (--pool->alive == 0 && pool->empty)
        pool->empty(pool);
}

#endif
