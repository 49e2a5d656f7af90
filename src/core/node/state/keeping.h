/* keeping.h - what a node remembers of an operator's order, and of a clone that has failed (G3.11, G3.25). */
#ifndef RAFTMGR_CORE_NODE_STATE_KEEPING_H
#define RAFTMGR_CORE_NODE_STATE_KEEPING_H

#include "core/types.h"

/* A clone has failed on a damaged page of its source. Another copy would fail in the same way. */
struct damaged_source {
    struct token under; /* 0: there was none */
    int64_t at_us;
    char text[TEXT_SIZE];
};

/* How the newest action for an operator's order (log/reinit.h) has ended. */
struct order_memory {
    uint64_t at;       /* of that order; 0: none */
    bool done;         /* its errand has succeeded */
    bool hopeless;     /* another try would not help */
    uint32_t failures; /* of its errand */
    int64_t failed_at_us;
    char failure[TEXT_SIZE];
};

#endif
