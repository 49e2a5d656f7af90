/*
 * trail.h - lets a data node see that an untrusted witness has split the log (G10.4).
 *
 * A witness that forgets or denies its votes can give each of two data nodes a majority, while they do not hear each
 * other. One of the two logs is lost later, and with it the requirement under which commits were acknowledged. So each
 * new requirement leaves a stamp in the state, and each data node keeps the newest one on its disk.
 */
#ifndef RAFTMGR_CORE_LOG_TRAIL_H
#define RAFTMGR_CORE_LOG_TRAIL_H

#include "core/types.h"

#define TRAIL_STAMPS_MAX 128

struct cluster;
struct command;

/* It grows only while the cluster has an untrusted witness. Each stamp depends on all earlier ones. */
struct trail {
    uint64_t count; /* stamps ever made; the newest are kept, stamp n at n % TRAIL_STAMPS_MAX */
    uint64_t stamps[TRAIL_STAMPS_MAX];
};

/* The end of a trail. */
struct trail_mark {
    uint64_t cluster_id;
    uint32_t epoch;
    uint64_t count, stamp;
};

enum trail_verdict {
    TRAIL_PASSED,    /* the state has come by this mark, or an operator has begun the cluster anew since */
    TRAIL_MISSED,    /* it has not come so far, or has gone another way */
    TRAIL_FORGOTTEN, /* the mark is too old to tell */
};

/* This command has made a new requirement. */
void trail_extend(struct cluster *cluster, const struct command *command);
struct trail_mark trail_end(const struct cluster *cluster);
enum trail_verdict trail_judge(const struct cluster *cluster, const struct trail_mark *mark);

#endif
