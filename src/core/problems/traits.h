/*
 * traits.h - what a server is to its applications beside its data: settings, extensions, sort order, archiving.
 *
 * None of this is replicated, so a standby may differ from the primary. A member reports only digests, since a value
 * may be a secret. So the member that has a trait is the one that can name it. Hosts may differ on purpose: a
 * difference is a problem only if it damages data or backups or cuts clients off, and otherwise a note.
 */
#ifndef RAFTMGR_CORE_PROBLEMS_TRAITS_H
#define RAFTMGR_CORE_PROBLEMS_TRAITS_H

#include "core/problems/ends.h"
#include "core/problems/findings.h"
#include "core/problems/problems.h"
#include "core/problems/risks.h"
#include "core/server/running_jobs.h"

#define TRAITS_MAX 200
#define TRAITS_LISTED_MAX 194 /* the rest of a report is for collations.h and protection.h */
#define TRAITS_NAMES_SIZE 112

enum trait_kind {
    TRAIT_SETTING,    /* of the configuration files, other than the default, and not one of a host */
    TRAIT_EXTENSION,  /* that is installed on the host, with its version */
    TRAIT_COLLATION,  /* the version of a library that sorts text; only in reports (collations.h) */
    TRAIT_ARCHIVER,   /* archive_mode is not off; the value says whether the command does something */
    TRAIT_ADDRESS,    /* one of raftmgr's setting virtual_address */
    TRAIT_LOGICAL,    /* wal_level, on a standby, and on a primary with logical slots */
    TRAIT_CHECKSUMS,  /* data_checksums */
    TRAIT_PROTECTION, /* what its server proves to a login; only in reports (protection.h) */
};

struct trait_digest {
    uint32_t key; /* of kind and name */
    uint32_t value;
};

struct trait {
    struct trait_digest digest;
    enum trait_kind kind;
    char name[NAME_SIZE];
};

/* Rights that raftmgr's role lacks, each with the statement that gives it. */
struct lacking_rights {
    uint32_t count;
    struct {
        bool needed; /* by a change of the primary, or after it */
        char text[TEXT_SIZE];
    } list[12];
};

/* What a node knows of its own server. Each text is a list of names; "": there is none. */
struct traits {
    uint64_t round; /* of the switchover's trials, before which they were read */
    bool known;
    bool put_off;  /* a newer survey was left out, because nobody has looked at the status */
    bool outdated; /* the shared parameters have changed since, so the list is compared with no other */
    uint32_t count;
    struct trait list[TRAITS_MAX]; /* by key */

    char unlogged[TRAITS_NAMES_SIZE];      /* databases with unlogged rows or sequences */
    char unconfirmed[TRAITS_NAMES_SIZE];   /* for which synchronous_commit is off or local */
    char subscriptions[TRAITS_NAMES_SIZE]; /* likewise */
    char read_only[TRAITS_NAMES_SIZE];     /* for which default_transaction_read_only is on */
    char limits[TRAITS_NAMES_SIZE];        /* of systemd, that are higher for the server than for raftmgrd */
    char locale_error[TRAITS_NAMES_SIZE];  /* why the locale of a database cannot be loaded */
    bool unanalyzed;                       /* primary: no ANALYZE has run since its promotion */
    struct lacking_rights rights;
    struct ends ends;
    struct unsafe_settings unsafe;
    bool has_checksums;
    bool unlogged_unknown;                  /* the search for them fails */
    bool databases_unchecked;               /* the last survey could not look at the files of each database */
    struct archive_faults archive;          /* valid even if the rest is not `known` */
    char lost_databases[TRAITS_NAMES_SIZE]; /* whose files are missing; likewise */
    struct findings findings;               /* likewise */
    struct running_jobs running;            /* likewise */
};

/* What it tells the others. */
struct trait_report {
    bool surveys;   /* `round` follows the trials */
    uint64_t round; /* 0 also if the files of its databases could not be checked */
    bool known;
    uint32_t count;
    struct trait_digest list[TRAITS_MAX];
};

/* Does nothing if the list is full. */
void traits_add(struct traits *traits, enum trait_kind kind, const char *name, const char *value);
/* setting: virtual_address. Hosts may differ in the prefix and the interface of an address. */
void traits_add_addresses(struct traits *traits, const char *setting);
void traits_report(const struct traits *traits, struct trait_report *ret_report);
uint32_t traits_digest_value(const char *value);
/* Adds such a digest to a report. It is valid also while the other traits are not `known`. */
void traits_report_value(struct trait_report *report, enum trait_kind kind, const char *name, uint32_t value);
/* Returns the digest of a trait's value, or 0 if the report lacks it. */
uint32_t traits_find_value(const struct trait_report *report, enum trait_kind kind, const char *name);

/* A primary names its traits that a standby lacks. A standby names its settings and addresses that the other node,
 * the primary, lacks. */
void traits_compare(const struct traits *own, bool primary, const struct trait_report *other, int32_t other_id,
                    const char *other_name, struct problems *problems);
/* A primary names a standby that differs from it in data checksums. That also concerns one that is never elected. */
void traits_compare_checksums(const struct traits *own, const struct trait_report *other, int32_t other_id,
                              const char *other_name, struct problems *problems);
void traits_list_rights(const struct traits *own, struct problems *problems);
/*
 * What this server shows by itself. synchronous: the cluster promises to lose no acknowledged commit.
 * has_module: see module_is_current().
 */
void traits_list_own(const struct traits *own, bool primary, bool synchronous, bool has_module,
                     struct problems *problems);

#endif
