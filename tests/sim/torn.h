/*
 * torn.h - long WAL records, of which a server may have only the first part (G3.15).
 *
 * A primary flushes and sends such a record in parts, and may die between two of them. `server.wal` stays at the last
 * whole record, where a promotion forks. A crash recovery in place marks the record as aborted, and goes on behind it.
 *
 * Recovery does not give up a record whose bytes reach the end of a segment. If its upstream has forked before them,
 * it asks for the new timeline from the next segment that it lacks, also after a restart. It gets nothing until the
 * upstream has written so far. Then it confirms what it receives, finds that it does not fit, and asks from the fork.
 */
#ifndef RAFTMGR_TESTS_SIM_TORN_H
#define RAFTMGR_TESTS_SIM_TORN_H

#include "unit/seeded.h"
#include "wal.h"

#define TORN_BITS 24 /* of the length of a part */

struct host;
struct moment;
struct server;

struct torn {
    uint64_t from, to; /* it counts while `from` is the server's end of WAL */
    uint64_t whole_at; /* on the primary: where the record will end */
    struct wal asked;  /* the upstream's WAL, when this run of the server has asked for its timeline; end 0: never */
};

struct tearing {
    bool on;
    struct rand rand;
};

/* The end of all bytes that the server has. */
uint64_t torn_flushed(const struct server *server);
/* pg_status.torn_end */
uint64_t torn_border(const struct server *server);
/* A primary writes a whole record, behind all bytes that it has. */
void torn_append(struct server *server, uint64_t bytes);
/* A standby has received so many bytes behind the whole record that ends there. */
void torn_receive(struct server *server, uint64_t from, uint64_t bytes);
/* pg_action.torn_at. False: that is not the end of WAL that was read from disk. */
bool torn_drop(struct host *host, uint64_t at);
/* Where the standby asks this upstream for WAL, if that is beyond its fork; 0: it is not. */
uint64_t torn_asks_beyond(const struct host *host, const struct host *upstream);

void torn_draw(struct world *world);
void torn_moment(struct world *world);
/* The primary flushes the first part of a record, and the next one after this time. False: it cannot write. */
bool torn_begin(struct host *host, uint64_t first_bytes, uint64_t all_bytes, int64_t next_us);
void torn_go_on(struct host *host, const struct moment *moment);

#endif
