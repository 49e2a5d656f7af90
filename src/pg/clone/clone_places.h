/*
 * clone_places.h - the directories that a clone fills: the data directory, the WAL's own directory, the tablespaces.
 *
 * Each of them must be empty for the copy. What is there is kept under another name, and the links of the old data
 * directory follow it, so the old data stays whole. Only an unfinished copy that raftmgr made is removed, and data
 * that an operator has given up.
 */
#ifndef RAFTMGR_PG_ACTIONS_CLONE_PLACES_H
#define RAFTMGR_PG_ACTIONS_CLONE_PLACES_H

#include "base/path.h"
#include "pg/files/config.h"

#define CLONE_OUTSIDE_MAX 32

/* Asks the source for its tablespaces: "SIZE DIRECTORY", OID and directory for each. The data directory's own have no
 * directory. A role that may not read a size gets 0. */
#define CLONE_SIZES_SQL                                                                                                \
    "SELECT CASE WHEN pg_has_role('pg_read_all_stats', 'USAGE') OR has_tablespace_privilege(oid, 'CREATE')"            \
    " THEN pg_tablespace_size(oid) ELSE 0 END || ' ' || pg_tablespace_location(oid), oid,"                             \
    " pg_tablespace_location(oid) FROM pg_tablespace"

enum clone_directory {
    CLONE_DIRECTORY_ABSENT,
    CLONE_DIRECTORY_EMPTY,
    CLONE_DIRECTORY_OTHER,    /* has files, but is not a data directory */
    CLONE_DIRECTORY_POSTGRES, /* a data directory (it has PG_VERSION) without running processes */
    CLONE_DIRECTORY_RUNNING,  /* a data directory with running processes: never to be touched */
};

/* Reports what the data directory holds. ERR_SYSTEM. */
int clone_directory(const char *data_directory, enum clone_directory *ret, struct err *err);

struct clone_places {
    char data_directory[PATH_SIZE];
    uint64_t data_bytes; /* that the copy will need in the data directory */
    struct clone_outside {
        char path[PATH_SIZE];
        uint64_t bytes;
        bool own;                 /* this node has used it, although its data directory may be lost */
        bool nested;              /* inside of the data directory, under the name that the source has */
    } outside[CLONE_OUTSIDE_MAX]; /* the directories that links of the copy will lead to */
    unsigned outside_count;
    bool discard;        /* this node's present data is deleted, and not set aside */
    bool moves_foreign;  /* files of others are set aside too */
    bool forgets_mounts; /* only /etc/fstab says which file systems must be mounted */
};

/* Begins with the data directory, and the WAL's own directory if there is one. */
void clone_places_init(struct clone_places *places, const char *data_directory, const char *waldir);

/* Adds a row of CLONE_SIZES_SQL by its first value. The mapping (OLD=NEW, one a line) says where its directory is here.
 * ERR_REFUSED: there are too many tablespaces. */
int clone_places_add(struct clone_places *places, const char *row, const char *mapping, struct err *err);

/* Adds OLD=NEW to the mapping (size SETTING_TEXT_SIZE), unless it has a line for OLD. ERR_TOO_BIG. */
int clone_places_keep(char *mapping, const char *old, const char *new, struct err *err);

/* Finds the directories outside that this node has used (volumes.h). */
void clone_places_recall(struct clone_places *places, const struct pg_config *config);

/* Checks that all is mounted and can be set aside, and that there is room for the copy beside it. A directory outside
 * must be empty, or belong to this node: a link of its old data leads there, or its unfinished copy was made there.
 * ERR_REFUSED, ERR_NO_SPACE, ERR_SYSTEM. */
int clone_places_check(const struct clone_places *places, const struct pg_config *config, struct err *err);

/* clone_room.c: the part of that check for the file system of this directory. */
int clone_places_check_room(const struct clone_places *places, const char *directory, struct err *err);

/* Keeps all that is there under other names, which end in the suffix. *ret_aside is that of the data
 * directory; empty: it had no data. ERR_REFUSED when PostgreSQL processes run in it; ERR_SYSTEM. */
int clone_places_set_aside(const struct clone_places *places, const char *suffix, struct path *ret_aside,
                           struct err *err);

/* Gives this node's present data the names of clone_paths_remains(). */
int clone_places_give_up(const struct clone_places *places, struct err *err);

/* Begins a copy: makes the mark of an unfinished clone, and notes the directories outside that are empty. If a restore
 * goes on, those that it has noted before stay noted. */
int clone_places_begin(const struct clone_places *places, const struct pg_config *config, struct token token,
                       struct err *err);
/* Ends it: removes the mark, then the note. */
int clone_places_end(const struct pg_config *config, struct err *err);

/* Gives an unfinished copy that raftmgr made the names of clone_paths_remains(). Directories outside count only if
 * they were noted, and so were empty when that copy began. */
int clone_places_discard(const struct clone_places *places, const struct pg_config *config, struct err *err);
/* Removes what has these names. removes() is told each path, and may be NULL. */
int clone_places_remove_remains(const struct clone_places *places, void (*removes)(const char *path), struct err *err);

/* After the old data has returned to the data directory: removes what the unfinished copy has put outside, except in
 * directories to which a link of that data leads. */
int clone_places_undo_outside(const struct pg_config *config, const char *suffix, struct err *err);

/* True when a directory outside has files. pg_basebackup leaves those of tablespaces when it fails. */
bool clone_places_has_outside(const struct clone_places *places);

/* Gives a complete copy the mode of its source, and moves it up into a data directory that cannot be renamed. */
int clone_places_install(const struct clone_places *places, const struct pg_config *config, struct err *err);

#endif
