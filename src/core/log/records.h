/* records.h - the newest events of the cluster, which are a part of the agreed state. */
#ifndef RAFTMGR_CORE_LOG_RECORDS_H
#define RAFTMGR_CORE_LOG_RECORDS_H

#include "core/types.h"

#define RECORDS_MAX 32

struct cluster;

enum record_kind {
#define RECORD(number, kind, name) RECORD_##kind = (number),
#include "core/log/records.def"
#undef RECORD
    RECORD_KINDS /* one above the last number */
};

struct record {
    int64_t wall_us;
    int32_t node_id;
    struct token token;
    enum record_kind kind;
    int32_t former_primary; /* STANDBY_SWITCHOVER, FAILOVER_PROMOTE: the node that was replaced; otherwise 0 */
    bool successful;
    char text[TEXT_SIZE]; /* for people: see record_words() */
};

/* "standby_promote", for example; "" for a number that belongs to no event. */
const char *record_name(enum record_kind kind);
#define RECORD_RESTART_WORDS "an operator restarts PostgreSQL"
/* The text as it is shown. */
struct record_words {
    char text[TEXT_SIZE];
};
struct record_words record_words(const struct record *record);
/* The event with this name; 0: there is none. */
enum record_kind record_kind_by_name(const char *name);

/* Records are numbered from 0, and the newest RECORDS_MAX are kept. NULL: this one is not, or not yet. */
const struct record *cluster_record(const struct cluster *cluster, uint64_t number);

/* The kept records that have not been taken yet. */
struct records {
    const struct cluster *cluster;
    uint64_t first, end; /* the number of the oldest one, and one above that of the newest */
};

/* All that are newer than the first `since` ones. */
struct records records_since(const struct cluster *cluster, uint64_t since);
/* Each takes one away; NULL: none is left. */
const struct record *records_take_oldest(struct records *records);
const struct record *records_take_newest(struct records *records);

/* The newest event of this kind about this node, if it is newer than the first `since` ones; NULL: there is none. */
const struct record *cluster_find_record(const struct cluster *cluster, int32_t node_id, enum record_kind kind,
                                         uint64_t since);

#endif
