/*
 * news.h - what daemons and proxies tell each other, and its bytes (docs/decisions/0034-a-relay-of-our-own.md).
 *
 * Proxies are upgraded apart from the nodes. So a later release may append fields to each message, and a reader ignores
 * the bytes that it does not know.
 */
#ifndef RAFTMGR_CORE_PROXY_NEWS_H
#define RAFTMGR_CORE_PROXY_NEWS_H

#include "base/key.h"
#include "core/types.h"

#define PROXY_AUTHORITIES_MAX 8
#define PROXY_NEWS_BYTES_MAX 16384

#define PROXY_HEARTBEAT_MS 1000 /* each side speaks at least so often */
#define PROXY_SILENCE_MS 3000   /* and gives the other one up after this time */

/* A trusted member. A proxy neither knows nor believes an untrusted witness. */
struct proxy_member {
    int32_t node_id;
    uint64_t raft_id;
    struct key key;
    bool named; /* its certificate must have its name */
    char name[NAME_SIZE];
    char address[ADDRESS_SIZE]; /* host:port of its daemon */
    char server[ADDRESS_SIZE];  /* host:port of its PostgreSQL; "": it has none */
};

enum proxy_phase {
    PROXY_INVITED = 0, /* the map comes from an invitation, and has only some members */
    PROXY_ACTIVE,
    PROXY_CHANGING,  /* the primary is fenced, or elected and not promoted yet */
    PROXY_FOLLOWING, /* a standby cluster, which has no primary */
};

/* The part of the agreed state that a proxy needs. It has no secret. */
struct proxy_map {
    uint64_t cluster_id; /* 0: none */
    uint64_t token, version;
    uint64_t raft_id_last;
    enum proxy_phase phase;
    int32_t primary; /* the node that was elected last; 0: none */
    uint32_t member_count;
    struct proxy_member members[MEMBERS_MAX];
    uint32_t authority_count; /* in a cluster with certificates: the digests of the keys that may sign them */
    struct key authorities[PROXY_AUTHORITIES_MAX];
};

enum proxy_writes { PROXY_WRITES_UNKNOWN = 0, PROXY_WRITES_OPEN, PROXY_WRITES_CLOSED };

enum proxy_reads {
    PROXY_READS_NONE = 0, /* it does not run as a standby, or that is not known */
    PROXY_READS_OFFERED,
    PROXY_READS_BEHIND, /* it lags, or cannot tell. It keeps its sessions */
    PROXY_READS_BARRED, /* it is drained, gets no WAL, or would give wrong results */
};

/* What a daemon says of its own server, and whom it misses. */
struct proxy_claim {
    enum proxy_writes writes;
    enum proxy_reads reads;
    uint64_t hold;    /* a number of the planned stop that is about to begin; 0: none */
    uint32_t hold_ms; /* so long it waits for the transactions of a PgBouncer */
    uint32_t lost_count;
    int32_t lost[MEMBERS_MAX];
};

struct proxy_news {
    uint32_t
        lease_ms; /* the rest of a serving primary's lease; 0: it needs none. News that differ only here are the same */
    int32_t teller;
    struct proxy_claim claim;
    struct proxy_map map;
};

/* What a proxy tells each daemon. Only the status shows it, and only `held` ends a bounded wait. */
struct proxy_report {
    uint64_t instance; /* it may reach one daemon by two addresses */
    char name[NAME_SIZE];
    bool pgbouncer;
    uint32_t writing, reading, waiting; /* sessions */
    uint64_t held;                      /* it is ready for this stop; 0: for none */
};

/* It has only letters, digits, "_", "." and "-", so it is plain text in a status, a metric and a file name. */
bool proxy_name_is_valid(const char *name);
/* NULL: the map has no such member. */
const struct proxy_member *proxy_map_member(const struct proxy_map *map, int32_t node_id);
/*
 * `other` may replace the map: it belongs to the same cluster, if the map has one, and is not older. A token begins
 * with its epoch, so a forced promotion prevails. A member that loads other authorities tells them under the same
 * version.
 */
bool proxy_map_takes(const struct proxy_map *map, const struct proxy_map *other);

/* The decoders return false if the bytes are damaged. */
void proxy_map_encode(const struct proxy_map *map, struct buf *to);
bool proxy_map_decode(struct cursor *from, struct proxy_map *ret_map);
void proxy_news_encode(const struct proxy_news *news, struct buf *to);
/* A checksum of encoded news, which is equal for the same ones. */
uint32_t proxy_news_sum(const uint8_t *bytes, size_t length);
bool proxy_news_decode(const uint8_t *bytes, size_t length, struct proxy_news *ret_news);
void proxy_report_encode(const struct proxy_report *report, struct buf *to);
bool proxy_report_decode(const uint8_t *bytes, size_t length, struct proxy_report *ret_report);

#endif
