/*
 * compatibility.h - which meaning applies where two releases gave different ones to the same command.
 *
 * The setting `compatibility` names the release whose scripts a cluster serves. An upgrade sets it so that the cluster
 * keeps doing what it did. docs/reference/earlier-releases.md has the same table for users.
 *
 * Release 0.5.0 introduced the setting, so its values "0.3" and "0.4" keep the meaning that they have there.
 */
#ifndef RAFTMGR_CORE_SETTINGS_COMPATIBILITY_H
#define RAFTMGR_CORE_SETTINGS_COMPATIBILITY_H

#include "core/settings/policy.h"

struct cluster;

enum meaning {
    MEANING_HOST_TIME_ZONE,     /* a restore reads a time without an offset in the host's zone */
    MEANING_LOCAL_COMMIT,       /* postgresql.conf may turn synchronous_commit down */
    MEANING_FILE_RESETS,        /* any import resets archiving and durability if its file lacks them */
    MEANING_EXPORT_RESETS,      /* the import of an export does */
    MEANING_UNCONFIRMED_FENCE,  /* accept-loss and standby promote stop a primary without a code, even a frozen one */
    MEANING_PROMOTE_ASKS,       /* standby promote never begins a failover without a code */
    MEANING_WILDCARD_CHANGES,   /* role password rewrites the lines with "*" of a shared password file */
    MEANING_PLANNED_LEASE_LOST, /* a switchover logs lease.lost */
    MEANING_NO_BACKUP_FAILS,    /* a first restore test that finds no backup is recorded as failed */
    MEANING_REBUILD_ASKS,       /* node reinit and node cleanup need a code for any node with lost commits */
    MEANING_FINISH_ASKS,        /* restore --finish asks at a terminal if no restore test has passed since */
    MEANING_EARLY_VERDICTS,     /* the first line of status has the wording of 0.4.0 */
    MEANING_SHORT_TIMEOUTS,     /* the strings of rmctl dsn give a host up before failure_timeout has passed */
};

/* Returns the value in effect. Up to format 5 the stored value cannot say everything, so the format counts too. */
enum compatibility compatibility_find(enum compatibility stored, uint32_t format);
enum compatibility compatibility_of(const struct cluster *cluster);
/* Returns the default of the release that has this format, because older formats cannot store the present one. */
enum compatibility compatibility_default(uint32_t format);
bool compatibility_has(enum compatibility value, enum meaning meaning);
/* Whether this meaning is in effect in the cluster. Rules of the log depend on it, so existing answers never change. */
bool compatibility_means(const struct cluster *cluster, enum meaning meaning);

const char *compatibility_name(enum compatibility value);
/* Returns `otherwise` for an unknown name, such as the empty one from a daemon that reports none. */
enum compatibility compatibility_read(const char *name, enum compatibility otherwise);

#endif
