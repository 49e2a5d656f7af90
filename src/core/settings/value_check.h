/* value_check.h - the parts of a report about the shared parameters: values to check, and those not in force. */
#ifndef RAFTMGR_CORE_SETTINGS_VALUE_CHECK_H
#define RAFTMGR_CORE_SETTINGS_VALUE_CHECK_H

#include "core/settings/shared_parameters.h"

#define IN_FORCE_WORDS 16 /* PostgreSQL has fewer parameters than these have bits */

/* A bit for each parameter that is not in force, by its place in the list (in_force.h). */
struct differing {
    uint32_t count; /* the words behind these are 0 */
    uint32_t words[IN_FORCE_WORDS];
};

/* A witness has no PostgreSQL that could check a parameter or a rule, so it asks another node. */
struct value_check {
    uint64_t asked; /* a random number for the question; 0: none is open */
    int32_t checker;
    struct shared_parameter row;
    uint64_t answered;       /* the last question that this node has answered */
    char refusal[TEXT_SIZE]; /* "": PostgreSQL accepts the value */
};

#endif
