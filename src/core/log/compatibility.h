/*
 * compatibility.h - the stored setting by which a cluster once chose the behavior of a release before 0.6.0.
 *
 * Nobody can choose an old value any more. But old logs and snapshots have one, and a rule of the log reads it.
 */
#ifndef RAFTMGR_CORE_LOG_COMPATIBILITY_H
#define RAFTMGR_CORE_LOG_COMPATIBILITY_H

#include "core/settings/policy.h"

struct cluster;

/* Returns the cluster's value. Up to format 5 the stored one cannot say everything, so the format counts too. */
enum compatibility compatibility_of(const struct cluster *cluster);
/* Whether the cluster's scripts may expect the behavior of a release before 0.6.0. Always true below format 6. */
bool compatibility_is_old(const struct cluster *cluster);
/* Whether a first restore test that finds no backup is recorded as failed. This is a rule, so it never changes. */
bool compatibility_fails_without_backup(const struct cluster *cluster);
/* Returns the value as the setting spells it. */
const char *compatibility_name(enum compatibility value);

#endif
