/* value_check.h - the part of a report by which a member has another one check a value. */
#ifndef RAFTMGR_CORE_VALUE_CHECK_H
#define RAFTMGR_CORE_VALUE_CHECK_H

#include "core/shared_parameters.h"

/* A witness has no PostgreSQL that could check a parameter or a rule, so it asks another node. */
struct value_check {
    uint64_t asked; /* a random number for the question; 0: none is open */
    int32_t checker;
    struct shared_parameter row;
    uint64_t answered;       /* the last question that this node has answered */
    char refusal[TEXT_SIZE]; /* "": PostgreSQL accepts the value */
};

#endif
