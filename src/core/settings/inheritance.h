/*
 * inheritance.h - what an earlier cluster has left in the files of a server: after a restore, a major upgrade, or
 * `rmctl detach`. A founding takes it over, so the server goes on as it was configured.
 */
#ifndef RAFTMGR_CORE_SETTINGS_INHERITANCE_H
#define RAFTMGR_CORE_SETTINGS_INHERITANCE_H

#include "core/settings/common_settings.h"
#include "core/settings/policy.h"
#include "core/settings/shared_parameters.h"

#define INHERITED_MEMBERS_SIZE 4096

struct inheritance {
    struct shared_parameters shared;      /* parameters of all nodes, and rules of pg_hba.conf */
    struct shared_parameters overridden;  /* such parameters for which a later line of this host has another value */
    struct shared_parameters settings;    /* of the cluster, where they were not the defaults */
    struct common_settings common;        /* likewise */
    char members[INHERITED_MEMBERS_SIZE]; /* the arguments of `rmctl member set`, a line for each command */
    struct policy policy;                 /* of a founding: the founder's file, and `settings` where that is silent */
};

struct cluster;

/* The `settings`, `common` and `members` that this cluster would leave. */
void inheritance_of_settings(const struct cluster *cluster, struct inheritance *ret);
/* Adds a line to `members`, if it has room. */
void inheritance_add_member(struct inheritance *inheritance, const char *arguments);

/* A copy for a test may be founded while the earlier cluster runs, and must not take its clients away. */
static inline bool inheritance_takes(enum common_setting which)
{
    return which != COMMON_ADDRESS && which != COMMON_POOLERS;
}

#endif
