/*
 * warmth.h - the rules by which a standby keeps the primary's hot pages in memory: how many, how fast and how often,
 * and whether a switchover waits for that. See docs/decisions/0035-a-warm-successor.md.
 */
#ifndef RAFTMGR_CORE_HOST_WARMTH_H
#define RAFTMGR_CORE_HOST_WARMTH_H

#include "core/messages/warm_report.h"

#define WARM_MB (UINT64_C(1) << 20)
#define WARM_SMALL_BYTES (128 * WARM_MB)     /* of all relations: clients read less than this within seconds */
#define WARM_UNREPLAYED_BYTES (64 * WARM_MB) /* a standby that has more WAL to replay needs its disk for that */

/* How much the primary uses a page. It fits into two bits. */
enum heat { HEAT_NONE, HEAT_CACHED, HEAT_BUFFERED, HEAT_OFTEN, HEAT_COUNT };

/* --- how many --- */

/* Of the host, or of a control group. */
struct warm_memory {
    uint64_t total_bytes;
    uint64_t available_bytes; /* free, or in the page cache */
    uint64_t unclaimed_bytes; /* the same without what other control groups have in active use */
    uint64_t spare_bytes;     /* free, or cached and not in active use */
    uint64_t own_bytes;       /* of the page cache, charged to the daemon's control group */
};

struct warm_count {
    uint64_t hot_bytes[HEAT_COUNT];
    uint64_t warm_bytes[HEAT_COUNT]; /* of those, in this host's page cache */
};

struct warm_quota {
    uint64_t keep_bytes[HEAT_COUNT]; /* cached pages that are worth protecting from eviction */
    uint64_t read_bytes[HEAT_COUNT];
};

/*
 * The page cache that hot pages may take, with the warm_bytes that they have. The pages of other services must stay,
 * and with has_readers also those of the standby's clients.
 */
uint64_t warmth_capacity(const struct warm_memory *memory, uint64_t warm_bytes, bool has_readers);
struct warm_quota warmth_share(const struct warm_count *count, uint64_t capacity_bytes);

/* --- how fast --- */

enum warm_pace { PACE_BESIDE_READERS, PACE_USUAL, PACE_HURRIED };

/* How long the disk is left alone after reads that took this time. */
int64_t warmth_pause_us(enum warm_pace pace, uint32_t requests, uint64_t bytes, int64_t took_us);

/* --- how often --- */

/* What a round has found and done so far. */
struct warm_round {
    enum warm_state state;
    bool busy;
    uint64_t hot_bytes, warm_bytes, due_bytes, read_bytes;
    uint64_t own_us, primary_us; /* processor time for the list and the comparison */
    uint64_t refresh_us;         /* and for protecting cached pages; 0: that was left out */
};

/* It begins zeroed. */
struct warm_schedule {
    int64_t due_us;
    int64_t early_us; /* from then on, new WAL makes a round due */
    int64_t refresh_us;
    int64_t interval_us;
    uint64_t wal_at;
    uint64_t missing_bytes, had_bytes; /* before the last round */
    uint64_t read_bytes;               /* in it */
};

/* wal_at: the standby's position. standbys: so many ask the primary for its list. */
void warmth_schedule(struct warm_schedule *schedule, const struct warm_round *round, uint64_t wal_at, uint32_t standbys,
                     int64_t now_us);
bool warmth_is_due(const struct warm_schedule *schedule, uint64_t wal_at, int64_t now_us);
/* Takes the figures of a round into a report. */
void warmth_report(const struct warm_round *round, struct warm_report *report);

/* --- a switchover --- */

enum warm_verdict {
    WARM_GO,
    WARM_ASK,  /* the target measures */
    WARM_WAIT, /* it is cold, and reads */
    WARM_LATE, /* it is cold, but the wait is over */
};

/* It begins zeroed. */
struct warm_wait {
    int64_t begun_us, moved_us;
    uint32_t due_mb;
};

/* Call it in each step of a switchover that may begin. */
enum warm_verdict warmth_judge(struct warm_wait *wait, const struct warm_report *primary,
                               const struct warm_report *target, int64_t limit_us, int64_t now_us);
/* The target was cold in its last round, although the primary had clients. */
bool warmth_is_cold(const struct warm_report *target);

/* The state as a word for programs; NULL: there is nothing to say. */
const char *warmth_state_name(enum warm_state state);

#endif
