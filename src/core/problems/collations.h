/*
 * collations.h - whether this node sorts text like the node that built the indexes.
 *
 * A version in the catalog that differs from this host's library is no proof: a user can write any version there, and
 * all hosts may have been upgraded long ago. So each node remembers two versions of each library, that of the primary
 * and that which built the indexes, and only a node that differs from one of them examines its databases. There, the
 * catalog decides for each collation that has a version. PostgreSQL 13 and 14 record none for a database, and no
 * release does for C.UTF-8. Any index counts as the primary's once it has been built under that primary.
 *
 * The primary keeps the version of the indexes until none of them is outdated, and the standbys copy it from its
 * reports. So a difference is judged against the node that was right, also after the other one was promoted.
 */
#ifndef RAFTMGR_CORE_PROBLEMS_COLLATIONS_H
#define RAFTMGR_CORE_PROBLEMS_COLLATIONS_H

#include "core/problems/traits.h"

enum sort_library { SORT_LIBC, SORT_ICU, SORT_LIBRARIES };

/* Digests of the versions of one library. 0: not known. */
struct library_versions {
    uint32_t own;
    uint32_t primary;
    uint32_t built;
};

/* From good to bad. The numbers are stored. */
enum collation_standing {
    COLLATION_SOUND = 0,
    COLLATION_UNCHECKED = 1, /* the versions differ, and a database could not be examined */
    COLLATION_OUTDATED = 2,  /* indexes are wrong here, and just as wrong on the primary */
    COLLATION_DIFFERS = 3,   /* indexes are wrong here, and the primary has another library */
};

struct collation_result {
    enum collation_standing standing;
    enum sort_library library; /* that causes it */
    char databases[TRAITS_NAMES_SIZE];
    bool is_partial; /* not stored: a database could not be examined */
    uint32_t last;   /* not stored: the digest of the last name in `databases`, which may be only counted */
};

/* What a node remembers. It outlasts a restart of the daemon. */
struct collations {
    struct library_versions of[SORT_LIBRARIES];
    uint32_t since_xid; /* the first transaction after the primary was seen to differ from `built`; 0: it does not */
    struct collation_result result;
    /* Not stored: the start of the server that `result` is about (pg_status.postmaster_started_us); 0: a look is due */
    int64_t checked_start_us;
};

/* What a server says of itself before its databases are examined. */
struct collation_facts {
    const char *versions[SORT_LIBRARIES]; /* "": it lacks that library */
    bool mismatch[SORT_LIBRARIES];        /* the catalog has another version for some database */
    uint32_t next_xid;
    bool is_primary;
    bool is_same_start; /* as at the last look, so it has the same libraries */
    bool follows;       /* the indexes come from the source of a standby cluster, of which only the catalog tells */
};

enum catalog_version { CATALOG_NONE, CATALOG_SAME, CATALOG_OTHER };

/* The default collation of a database, or a collation that an index or a partition key uses. */
struct collation_use {
    char provider; /* as in pg_collation */
    const char *collate;
    const char *ctype; /* "": it does not depend on the classes or the case of characters */
    enum catalog_version catalog;
    bool is_index;
    bool is_rebuilt; /* after since_xid */
};

/* A standby takes the versions from its primary's report. Returns whether they are news, so that a look is due. */
bool collations_learn(struct collations *collations, const struct trait_report *primary);
/* Begins a look. Returns whether the databases have to be examined. */
bool collations_begin_look(struct collations *collations, const struct collation_facts *facts);
/* Adds what this use means to the result of the look. */
void collations_judge(const struct collations *collations, const struct collation_use *use, const char *database,
                      struct collation_result *result);
/* The same for a database that could not be examined. */
void collations_miss(const char *database, struct collation_result *result);
/* Returns whether no further database could change the standing. */
bool collations_are_decided(const struct collations *collations, const struct collation_result *result);
/* Ends a look. A primary that has no outdated index becomes the standard. */
void collations_end_look(struct collations *collations, const struct collation_result *result, bool is_primary);
/* Returns whether this node differs from the primary or from the indexes, so that new objects can change its result. */
bool collations_are_in_doubt(const struct collations *collations);

void collations_report(const struct collations *collations, struct trait_report *report);
void collations_list_problems(const struct collations *collations, struct problems *problems);

#endif
