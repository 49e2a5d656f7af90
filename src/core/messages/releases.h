/*
 * releases.h - which version of raftmgr each member runs, and in which format it is spoken to.
 *
 * This is soft state, which the log does not hold. Each fact belongs to one start of a daemon, because the
 * next start may be that of an older program.
 */
#ifndef RAFTMGR_CORE_MESSAGES_RELEASES_H
#define RAFTMGR_CORE_MESSAGES_RELEASES_H

#include "base/err.h"
#include "core/types.h"

#define VERSION_SIZE 32

struct cluster;

struct release {
    uint32_t format_min, format_max; /* what it reads and writes */
    char version[VERSION_SIZE];      /* for people */
};

struct releases {
    struct release own;
    struct known_release {
        uint64_t raft_id; /* 0: the row is free */
        uint64_t start_no;
        struct release release; /* zero: this start has sent no report yet */
    } others[MEMBERS_MAX];
};

/* The program that this code is a part of. */
extern const struct release release_this;

/* A message of this start of that member has arrived. `release`: what it says of its sender; NULL: nothing. */
void releases_observe(struct releases *releases, const struct cluster *cluster, uint64_t raft_id, uint64_t start_no,
                      const struct release *release);
/* The newest start of that member of which a message has arrived; NULL: none has, or it has not reported yet. */
const struct known_release *releases_find(const struct releases *releases, uint64_t raft_id);
/* The format of messages to that member: the newest one that both are known to have, or FORMAT_OPERABLE. */
uint32_t releases_format_for(const struct releases *releases, const struct cluster *cluster, uint64_t raft_id);

/*
 * The error for bytes of this format that this program cannot read: which side is older, and what to do. `what`: "a
 * command". `detail`: the decoder's error. Returns -ERR_STALE.
 */
int release_refuse(const struct release *release, const char *what, uint32_t format, const char *detail,
                   struct err *err);

#endif
