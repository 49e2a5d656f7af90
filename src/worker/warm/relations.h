/* relations.h - the files of tables and indexes, which have the same names on all nodes, and their cached pages. */
#ifndef RAFTMGR_WORKER_WARM_RELATIONS_H
#define RAFTMGR_WORKER_WARM_RELATIONS_H

#include "base/path.h"
#include "base/text.h"

#define RELATION_FORKS 3               /* main, fsm and vm */
#define RELATION_BLOCKS_MAX (1U << 19) /* of one file; PostgreSQL's default is a quarter of this */

/* It consists of numbers, so no other node can make this one open a file that is no relation. */
struct relation_file {
    uint32_t space, database, relation, fork, segment;
};

struct relations {
    const char *data_directory;
    struct label version; /* the folder in each tablespace */
    uint32_t block_bytes, blocks_a_file;
};

int relations_open(struct relations *relations, const char *data_directory, struct err *err);

/* Visits each file until `visit` returns false. Temporary relations are left out, and so is what cannot be read. */
typedef bool relation_visit_fn(void *ctx, const struct relation_file *file);
void relations_each(const struct relations *relations, relation_visit_fn *visit, void *ctx);
struct path relations_path(const struct relations *relations, const struct relation_file *file);
/* For reading without read-ahead; -1: it is gone, or cannot be read. */
int relations_open_file(const struct relations *relations, const struct relation_file *file);

/* What the page cache has of a file. */
struct residence {
    uint32_t blocks; /* of the file; 0: it is gone, or nothing is known */
    bool any;        /* false: no block is cached, and `cached` is not set */
    bool cached[RELATION_BLOCKS_MAX];
};

/* Reads nothing from the file. The result is borrowed until the next call. */
const struct residence *relations_look(const struct relations *relations, const struct relation_file *file);

#endif
