/*
 * promotion.h - whether a standby cluster may be promoted now, on which node, and what the next command is (G11.5,
 * G11.6).
 *
 * The operator's request calls promotion_assess() after each turn. First it gets the hold, perhaps a second one in
 * which the chosen node copies WAL, and then TAKE_OVER. After an obstacle it ends the hold.
 */
#ifndef RAFTMGR_CORE_OPERATE_PROMOTION_H
#define RAFTMGR_CORE_OPERATE_PROMOTION_H

#include "core/operate/sight.h"

#define PROMOTION_PATIENCE_S 20 /* for a node that neither reports its end nor replays WAL */

/* How long a promotion has waited for one node. */
struct promotion_wait {
    int64_t since_us; /* 0: it does not wait for it */
    int64_t moved_us; /* when its replay last advanced */
    struct lsn replayed;
};

struct promotion_wish {
    struct lsn source_end; /* the source's shutdown checkpoint; 0: the promotion is forced */
    int32_t node_id;       /* 0: the best node */
    bool skips_archive;
    bool awaits_end; /* no hold begins before a node reports that checkpoint */

    /* promotion_observe() keeps the rest, by index in cluster->members. */
    struct promotion_wait waits[MEMBERS_MAX];
    int64_t proved_us; /* since when a node has shown that checkpoint; 0: none does */
    uint32_t late;     /* the nodes whose time is up, as bits */
};

enum promotion_step {
    PROMOTION_PROPOSES,       /* `command` is due */
    PROMOTION_AWAITS_NODE,    /* `other` has not reported yet, or still replays the archive */
    PROMOTION_LACKS_END,      /* no node has reached source_end */
    PROMOTION_NO_NODE,        /* no node, or not the wanted one, can be promoted */
    PROMOTION_NEEDS_CHOICE,   /* the histories of the nodes differ */
    PROMOTION_OTHER_END,      /* the last record is no shutdown checkpoint at source_end */
    PROMOTION_OWN_END,        /* it is this cluster's own checkpoint */
    PROMOTION_SOURCE_WRITES,  /* the source answers as a primary, or has later WAL */
    PROMOTION_SOURCE_REFUSES, /* it runs, and does not say whether it is a primary */
    PROMOTION_UNDRAINED,      /* it is not known that the archive has no more WAL */
    PROMOTION_PAUSED,         /* `other` is needed, and cannot report because its replay is paused */
};

struct promotion {
    enum promotion_step step;
    const struct member *winner, *other;
    struct wal_point end; /* up to which WAL is kept */
    uint32_t missing;     /* data nodes that are silent, left out, or have no consistent data, as bits by index */
    uint32_t silent;      /* those of them whose daemons do not answer, */
    uint32_t left_out;    /* and those that hang or are late */
    bool forgoes_wal;     /* the report of a missing node suggests that it has WAL after `end` */
    uint32_t differing;   /* those whose WAL is not kept, because it differs from the winner's */
    struct source_report source; /* what the nodes together know of the source */
    struct command command;
};

/* Call this before each assessment. It notes which nodes have kept the promotion waiting for too long. */
void promotion_observe(const struct sight *sight, struct promotion_wish *wish);

void promotion_assess(const struct sight *sight, const struct promotion_wish *wish, struct promotion *ret);

/* The command that lets the cluster follow again. */
void promotion_end_hold(const struct cluster *cluster, struct command *ret_command);

/* The command that allows each rewind that is possible now. Returns false if there is none. */
bool promotion_offer_rewind(const struct sight *sight, struct command *ret_command);

#endif
