/*
 * side.h - reads one copy of the data: a directory of this host, or that of a server, by the functions that pg_rewind
 * uses too. It changes nothing, and needs no login to the other databases. Paths are relative to the data directory.
 *
 * The first failure stays in `err`, and all later reads find nothing. So a caller checks once, before it concludes.
 */
#ifndef RAFTMGR_PG_COMPARE_SIDE_H
#define RAFTMGR_PG_COMPARE_SIDE_H

#include "pg/compare/map.h"
#include "pg/connections/client.h"
#include "pg/files/control.h"

#define SIDE_BLOCKS_MAX 128 /* of one read */

struct relation {
    uint32_t space, database, file;
};

struct side {
    const char *directory; /* one of these two is set */
    PGconn *server;
    bool runs;      /* a server may be using the directory */
    bool is_own;    /* it may be damaged, so what cannot be read is no failure. It reads as an invalid page */
    struct err err; /* ERR_DB_CONN: the connection has ended */

    unsigned major; /* 0: not known */
    bool has_control;
    struct control control; /* the sizes of blocks and files are always set */
    struct timeline timeline;
    struct history history; /* of that timeline, which is its newest */
    struct map xact_files;  /* xact.c's */
};

/* Reads the version, the control file and the history. It may be repeated. */
void side_open(struct side *side);

/* Returns how many bytes the file has there, or 0 if it is missing. */
size_t side_read(struct side *side, const char *path, uint64_t at, void *ret_bytes, size_t length);
/* Reads these blocks of a file, which are in rising order. Returns how many of them it has. */
uint32_t side_read_blocks(struct side *side, const char *path, const uint32_t *blocks, uint32_t count,
                          uint8_t *ret_pages);
/* `names` are those of PostgreSQL's own files in this folder, with commas between them. A missing one has size -1. */
void side_read_sizes(struct side *side, const char *folder, const char *names, int64_t *ret_sizes, uint32_t count);

/* The folder of a database in a tablespace. */
struct path side_folder(const struct side *side, uint32_t space, uint32_t database);
struct path side_file(const char *folder, uint32_t file, uint32_t segment);

#endif
