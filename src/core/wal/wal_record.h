/*
 * wal_record.h - the one check of whether two copies of the WAL are the same (G3.22).
 *
 * Two servers can write different WAL at the same positions of one timeline, for example after pg_resetwal or after a
 * host was reverted to a snapshot. So a position is accompanied by the checksum of the record that ends there. Whoever
 * claims to continue that WAL must have this record.
 */
#ifndef RAFTMGR_CORE_WAL_WAL_RECORD_H
#define RAFTMGR_CORE_WAL_WAL_RECORD_H

#include "core/types.h"

/* Identifies a record. Its checksum covers its content and the position of the record before it. */
struct wal_record {
    struct timeline timeline;
    uint32_t checksum; /* 0: only the position is known */
    struct lsn end;    /* 0: there is no record */
};

/* What a node's pg_wal contains just before some position. */
struct wal_lookup {
    enum lookup_result {
        LOOKUP_UNKNOWN = 0, /* a read has failed, or the format is not known */
        LOOKUP_FOUND,       /* a valid record, which may end after that position */
        LOOKUP_MISSING,     /* there is no such segment, usually because it was recycled */
        LOOKUP_INVALID,     /* the segment exists, but recovery could not read a record there */
        LOOKUP_RESET,       /* the WAL begins at a later position, with a record that has no predecessor */
    } result;
    struct wal_record record;
    struct lsn shutdown; /* the record is a shutdown checkpoint, and begins here; 0: it is another one */
    /* MISSING, for the record of the node's own mark: the signs of why the segment is gone
     * (core/node/state/continuity.h). */
    int64_t started_us; /* wall clock of the last start of a postmaster; 0: not known */
    bool slotless;      /* no replication slot of another node holds any WAL */
    bool has_marker;    /* nothing was started after the server that the mark names; false: not known */
};

enum wal_match {
    MATCH_PENDING = 0, /* there is no answer yet */
    MATCH_UNKNOWN = 1, /* the WAL cannot be compared, which never counts as a mismatch */
    MATCH_SAME = 2,
    MATCH_DIFFERENT = 3,
    MATCH_DAMAGED = 4, /* the primary cannot read the WAL that the standby would receive next */
};

/* A task for the copy of the WAL that a standby is about to receive again (G3.23). */
enum saving {
    SAVING_NOTHING,
    SAVING_WRITE,
    SAVING_DROP,
    SAVING_MEND, /* puts the copy back while the server runs without a WAL receiver */
};

/* What one member has found in its own WAL for the record of another member. */
struct wal_answer {
    int32_t node_id;
    enum wal_match match;
    struct wal_record record;
};

/* The part of a report by which members compare their WAL (core/node/state/comparison.h). */
struct comparison_report {
    struct wal_record last; /* the others look for this record */
    bool stuck;             /* standby: it cannot replay the record after that one */
    bool watched;           /* its daemon has seen this server stream, so no other program has added WAL */
    bool foreign;       /* its WAL contradicts its own mark, or that of a running primary: its positions mean nothing */
    bool unrecoverable; /* primary: pg_wal lacks WAL that a crash recovery would need */
    struct lsn
        unproved; /* nothing shows that it ever had the other nodes' records after this position; 0: all is known */
    bool suspect; /* continuity_is_suspect() */
    bool doubts_primary; /* standby: continuity_doubts() */
    bool fragile; /* standby: its server may not start again, because WAL that it has replayed may be overwritten */
    uint32_t count;
    struct wal_answer answers[MEMBERS_MAX];
};

static inline bool wal_record_equals(struct wal_record left, struct wal_record right)
{
    return left.timeline.no == right.timeline.no && left.end.at == right.end.at && left.checksum == right.checksum;
}

/* Judges what a node has found at the end of the expected record. Only valid WAL is evidence of a difference. */
static inline enum wal_match wal_record_match(struct wal_record expected, struct wal_lookup found)
{
    if (found.result == LOOKUP_RESET)
        return MATCH_DIFFERENT;
    if (found.result != LOOKUP_FOUND || expected.checksum == 0)
        return MATCH_UNKNOWN;
    return found.record.end.at == expected.end.at && found.record.checksum == expected.checksum ? MATCH_SAME
                                                                                                : MATCH_DIFFERENT;
}

/* Returns what this report says about the record that the member `node_id` has named. */
static inline enum wal_match wal_answer_find(const struct comparison_report *report, int32_t node_id,
                                             struct wal_record record)
{
    for (uint32_t i = 0; i < report->count; i++)
        if (report->answers[i].node_id == node_id && wal_record_equals(report->answers[i].record, record))
            return report->answers[i].match;
    return MATCH_PENDING;
}

#endif
