/* keeping.h - what a node remembers of an operator's order, and of a clone that has failed (G3.11, G3.25). */
#ifndef RAFTMGR_CORE_NODE_STATE_KEEPING_H
#define RAFTMGR_CORE_NODE_STATE_KEEPING_H

#include "core/data/data_loss.h"

/* A clone has failed on a damaged page of its source. Another copy would fail in the same way. */
struct damaged_source {
    struct token under; /* 0: there was none */
    int64_t at_us;
    char text[TEXT_SIZE];
};

/* A comparison has closed the gate before a step (core/data/data_loss.h). */
struct sole_copy {
    struct data_loss loss; /* its code is 0 if there is no such finding */
    uint64_t order; /* the `at` of the operator's order that it has ended, or that was the newest then; 0: none */
    int64_t at_us;
};

struct sole_copies {
    struct sole_copy data, old_data;
    struct token data_under;   /* of the primary that `data` was compared with */
    bool holds_rewind;         /* until then, or until the server has been restarted, nothing repairs the node */
    bool has_served;           /* its server has run since */
    struct sole_copy finished; /* the data from before an upgrade or a restore, */
    uint32_t accepted;         /* and the code with which an operator has given that up */
};

/* How the newest action for an operator's order (log/reinit.h) has ended. */
struct order_memory {
    uint64_t at;       /* of that order; 0: none */
    bool done;         /* its errand has succeeded */
    bool hopeless;     /* another try would not help */
    uint32_t failures; /* of its errand */
    uint32_t cancels;  /* likewise */
    int64_t failed_at_us;
    char failure[TEXT_SIZE];
};

#endif
