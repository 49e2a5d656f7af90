/*
 * own_files.h - finds what belongs to this node in its data directory, and what would hinder pg_rewind there.
 *
 * pg_rewind fails at a link that the source has too, and at a file that it may not write. As a source, a server fails
 * at a file that it may not read, and so does a base backup. PostgreSQL's own files are never among those found.
 */
#ifndef RAFTMGR_PG_FILES_OWN_FILES_H
#define RAFTMGR_PG_FILES_OWN_FILES_H

#include "pg/files/config.h"

#define OWN_FILES_MAX 256
#define OWN_NAME_SIZE 256
#define OWN_ENTRIES_MAX 100000 /* that the daemon looks at, because its loop may have to wait for the search */

enum own_kind {
    OWN_NAMED,     /* by the configuration; it need not exist */
    OWN_HINDRANCE, /* a link, a socket, a pipe, or a file that this user may not write */
    OWN_LOG,
};

struct own_files {
    struct own_file {
        char name[OWN_NAME_SIZE]; /* relative to the data directory, and through no link */
        enum own_kind kind;
        char setting[NAME_SIZE];  /* that has this file as its value in effect; empty: none has */
        bool special, unreadable; /* OWN_HINDRANCE: it, or the end of this link, is no plain file, or may not be read */
    } list[OWN_FILES_MAX];
    unsigned count;
    bool incomplete;            /* the directory has more entries than the search was allowed to look at */
    char obstacle[TEXT_SIZE];   /* what keeps this node from being rewound, and the remedy; empty: nothing */
    char unreadable[TEXT_SIZE]; /* likewise: what keeps other nodes from being rewound or cloned from this one */
    char no_backup[TEXT_SIZE];  /* likewise: what only raftmgrd keeps out of the way (aside.h) */
    char too_long[TEXT_SIZE];   /* likewise: a path that no base backup can take */
};

void own_files_find(const struct pg_config *config, struct own_files *ret);
/*
 * The same for the daemon's loop. It skips the scripts of commands, whose search may hang (named_paths.h), and looks at
 * no more than `entries_max` entries.
 */
void own_files_find_hindrances(const struct pg_config *config, size_t entries_max, struct own_files *ret);

/* pg_rewind can be freed of a hindrance that cannot be copied only by a move to a place beside the data directory. */
bool own_files_can_copy(const char *path);

#endif
