/* parts.h - the state of one comparison (compare.h), and what its files share. */
#ifndef RAFTMGR_PG_COMPARE_PARTS_H
#define RAFTMGR_PG_COMPARE_PARTS_H

#include "pg/compare/catalog.h"
#include "pg/compare/compare.h"

#define DOUBT_LINE "%" PRIu32 " %" PRIu32 "\n" /* database and file */

/* One file of the main fork of a permanent relation. */
struct own_file {
    struct relation relation;
    uint32_t segment;
    uint32_t blocks;
    bool is_linked; /* it has another name */
};

/* The files of one database in one tablespace. */
struct own_folder {
    uint32_t space, database;
    struct path path; /* in the data directory */
    bool has_map;     /* it is the database's own, with pg_filenode.map */
    struct own_file *files;
    size_t count;
};

struct comparison {
    const struct compare_order *order;
    struct side own, keeper;
    struct news news;
    struct catalogs own_catalog, kept_catalog;
    bool mixed;      /* the own files may be older or newer than their control file says */
    bool only_users; /* the two may have different catalogs, as after pg_upgrade */
    uint8_t *own_pages, *kept_pages;
    int64_t ticked_us;
    struct map lost; /* relations */
    uint64_t digest; /* of these */
    int rank;        /* of the one that `what` names */
    char what[LOSS_TEXT_SIZE];
};

/* own_folders.c: visits each folder. A failure of `visit` or of a directory ends that. */
typedef int own_folder_fn(void *ctx, const struct own_folder *folder, struct err *err);
int own_folders_visit(const struct side *own, own_folder_fn *visit, void *ctx, struct err *err);

/* relation.c: compares one file, of which the keeper has so many bytes, or -1. Returns what it has in the place of the
 * first page that would be lost, or KEPT_SOUND. */
enum page_kept relation_compare(struct comparison *comparison, const struct own_folder *folder,
                                const struct own_file *file, int64_t kept_bytes);

static inline bool comparison_has_whole_wal(const struct comparison *comparison)
{
    return comparison->news.met && !comparison->news.interrupted && !comparison->mixed;
}

#endif
