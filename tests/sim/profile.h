/*
 * profile.h - the shape of a simulated cluster, and which faults it meets.
 *
 * A named profile says what a run may have, and the seed draws from that. The profile "all" leaves everything to the
 * seed. The others concentrate a search on faults that seldom meet otherwise.
 */
#ifndef RAFTMGR_TESTS_SIM_PROFILE_H
#define RAFTMGR_TESTS_SIM_PROFILE_H

#include "core/node/decide.h"

#include <stdio.h>

#define HOSTS_MAX 8 /* seven, and a machine that is no member any more */

/*
 * A change of the draws that would alter most runs is a new edition. A kept seed is played in the edition in which it
 * has found its bug.
 */
enum edition {
    EDITION_FIRST = 1,
    EDITION_REWINDS, /* most runs have the default for `rejoin` */
    EDITION_TORN,    /* torn.c */
    EDITION_NEWEST = EDITION_TORN,
};

/* What some runs have, and others lack. */
enum family {
    FAMILY_REPLICATION = 1 << 0,  /* nosync, delayed and cascaded members, and those that may not become primary */
    FAMILY_LONG_DELAYS = 1 << 1,  /* the delayed ones are over a minute behind, and need ACT_RECEIVE */
    FAMILY_SITES = 1 << 2,        /* sites.c */
    FAMILY_OVERRIDES = 1 << 3,    /* override.c */
    FAMILY_PAUSES = 1 << 4,       /* its primaries are lost during a pause */
    FAMILY_REMOVALS = 1 << 5,     /* removal.c */
    FAMILY_MAJORITY = 1 << 6,     /* anew.c */
    FAMILY_MISUSE = 1 << 7,       /* misuse.c */
    FAMILY_VERSIONS = 1 << 8,     /* versions.c */
    FAMILY_PLANNED = 1 << 9,      /* planned.c */
    FAMILY_QUIET = 1 << 10,       /* its only work is `restart --all`, and nothing disturbs that */
    FAMILY_ADVICE = 1 << 11,      /* advice.c */
    FAMILY_MODULE = 1 << 12,      /* module.c */
    FAMILY_ABSENCES = 1 << 13,    /* most faults are those of absence.c */
    FAMILY_KEEPER_LOST = 1 << 14, /* the node whose data an override keeps is lost at once */
    FAMILY_SOURCE = 1 << 15,      /* source.c; no seed adds it */
    FAMILY_REWRITES = 1 << 16,    /* the damage of damage.c is other WAL, and not less; no seed adds it */
    FAMILY_VOLUMES = 1 << 17,     /* volumes.c; no seed adds it */
    FAMILY_DAMAGE = 1 << 18,      /* damage.c; no seed adds it */
    FAMILY_REINITS = 1 << 19,     /* reinit.c */
    FAMILY_COPIES = 1 << 20,      /* restored copies have put some timeline numbers into the archive */
    FAMILY_ARCHIVES = 1 << 21,    /* archives.c; no seed adds it */
    FAMILY_SMALL_DISKS = 1 << 22, /* most of its disks are too small for all WAL; likewise */
    FAMILY_TWINS = 1 << 23,       /* twins.c; likewise */
    FAMILY_CHANGES = 1 << 24,     /* changes.c */
    FAMILY_MAJORS = 1 << 25,      /* all its changes are upgrades; no seed adds it */
    FAMILY_UNTRUSTED = 1 << 26,   /* untrusted.c; likewise */
    FAMILY_REWINDS = 1 << 27,     /* rejoin.c; every profile may have it */
    FAMILY_TORN = 1 << 28,        /* torn.c */
    FAMILY_TAKEOVER = 1 << 29,    /* takeover.c; no seed adds it */
    FAMILY_LASTING = 1 << 30,     /* lasting.c; likewise */
};

/* From `faults` on, 0 or NULL leaves the choice to the seed. */
struct named_profile {
    const char *name, *what;
    uint32_t always, may; /* families that each run has, and those that the seed may add */
    bool has_slots;       /* consumers.c */
    bool has_last_copies; /* last_copies.c */
    bool has_tables;      /* tables.c */
    bool has_unfit;       /* unfit.c */
    bool is_one_sided;    /* one_sided.c */
    uint32_t faults;      /* classes by bit, fault.h */
    uint32_t every_ms;    /* mean time between them */
    uint32_t hosts, data;
    const char *settings; /* "name=value name=value" */
};

/* Decided for the whole run. */
struct profile {
    uint32_t hosts, data;
    enum rejoin rejoin;
    bool attended; /* an operator orders the clones that `rejoin` does not allow */
    struct policy policy;
    uint32_t faults;          /* classes by bit, fault.c */
    int64_t every_us;         /* mean time between faults; 0: none */
    uint32_t strike_permille; /* how often a critical moment of the protocol causes a fault */
    int64_t early_us;         /* faults begin here even if the cluster is not complete; 0: when it is */
    uint64_t snapshot_every;
    uint32_t fast_link_us;
    bool speaks, pauses;                       /* an operator, override.c */
    struct replication replication[HOSTS_MAX]; /* nosync and delayed members */
    bool barred[HOSTS_MAX], manual[HOSTS_MAX]; /* priority = 0, and failover = manual */
    char locations[HOSTS_MAX][NAME_SIZE];      /* "": the default */
    int64_t distance_us[HOSTS_MAX][HOSTS_MAX]; /* how long a message is under way between them, one way */
    int64_t farthest_us;                       /* the longest of these */
    uint32_t module_permille, module_grace_ms; /* of the starts that load the fence module, and its setting */
};

struct world;

/* NULL: there is no such profile. */
const struct named_profile *profile_by_name(const char *name);
void profile_print_names(FILE *to);
/* Whether the run has this family. `drawn` is the seed's choice, which counts if the named profile leaves it one. */
bool profile_has(const struct world *world, enum family family, bool drawn);
/* True for so many seeds of a thousand, and the same each time. It takes no draw from the run's other chance. */
bool profile_permille(const struct world *world, enum family family, uint32_t permille);
/* Replaces the settings that the named profile fixes. */
void profile_fix_settings(const struct named_profile *named, struct policy *policy);

#endif
