/*
 * data_place.h - the one way to put data in place, for a clone and for a new generation.
 *
 * A place is a directory with a node's data: the data directory, that of its WAL, or a tablespace. Data is set aside,
 * and moves in, by renames alone. A place that cannot be renamed (clone_paths.h) has its entries moved, and keeps those
 * that are no data. The links of a data directory follow its other places. Each verb is durable, and may be repeated.
 *
 * The callers choose the names, and note them before they move anything. Nothing here calls a task.
 */
#ifndef RAFTMGR_PG_FILES_DATA_PLACE_H
#define RAFTMGR_PG_FILES_DATA_PLACE_H

#include "base/path.h"
#include "pg/files/config.h"
#include "pg/files/wal.h"

/* for (AUTO(data_links) links = data_links_of(directory); data_links_next(&links);): pg_wal, then each tablespace. */
struct data_links {
    struct path path; /* of the present one, which need not be a link, nor be there */
    struct folder spaces;
    bool begun;
};

struct data_links data_links_of(const char *data_directory);
bool data_links_next(struct data_links *links);
void data_links_release(struct data_links *links);

/* 1: it has entries, 0: it is empty or missing, negative: it could not be read. of_data: only those count. */
int data_place_has_entries(const char *place, bool of_data, struct err *err);
/* The free bytes on the file systems of a place, and of the tablespaces of a data directory. Each counts once. */
uint64_t data_place_room(const char *place, const char *data_directory, bool with_wal);
/* The number of PostgreSQL's processes in a data directory, or a negative code. */
int data_place_count_processes(const char *data_directory, struct err *err);
/* ERR_REFUSED if there are any. */
int data_place_check_stopped(const char *data_directory, struct err *err);
/* For work that needs a whole data directory without a server: reads its control file. ERR_REFUSED also when a clone or
 * rewind was not finished, unless that is allowed. */
int data_place_read_stopped(const struct pg_config *config, bool unfinished_too, struct control *ret, struct err *err);

struct data_move {
    bool by_entries;                                  /* `to` is made if it is missing */
    bool (*takes)(const void *ctx, const char *name); /* only these entries; NULL: all that is data */
    const void *ctx;
};

/* Sets data aside, or moves it in. If `from` is missing, that is done. */
int data_place_move(const char *from, const char *to, struct data_move how, struct err *err);
/* Has each link of a data directory lead to the path that `choose` gives for it. NULL: it stays. */
int data_place_relink(const char *data_directory, const char *(*choose)(const void *ctx, const char *link),
                      const void *ctx, struct err *err);

/* Removes data that is given up. Fails if anything stays. */
int data_place_remove(const char *place, struct err *err);
/* Removes a directory of raftmgr's, but for files of other users, and then what was made only to hold it. */
int data_place_remove_own(const char *place, struct err *err);

#endif
