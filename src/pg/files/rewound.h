/*
 * rewound.h - a data directory after a rewind, until its server has replayed all WAL that it needs.
 *
 * pg_rewind copies pages that may be newer than the WAL it has copied. The control file says up to which position the
 * server must replay before it is consistent and accepts connections. Only then does the server count as a standby.
 */
#ifndef RAFTMGR_PG_FILES_REWOUND_H
#define RAFTMGR_PG_FILES_REWOUND_H

#include "base/path.h"
#include "pg/files/config.h"
#include "pg/files/wal.h"

/* True while the server is not consistent after a rewind. No page of it is newer than control->minimum. */
bool rewound_needs_wal(const char *data_directory, const struct control *control);

/*
 * Likewise. But PostgreSQL may forget that it recovers from a copy, though it still lacks WAL. Then only the minimum
 * that the rewind has left tells it, which is noted until the server accepts connections.
 */
bool rewound_lacks_wal(const struct pg_config *config, const struct control *control);
void rewound_note_end(const struct pg_config *config);
void rewound_forget_end(const struct pg_config *config);

/*
 * Removes the WAL from control->minimum on, durably, if rewound_needs_wal(). No page depends on it, and a primary that
 * was elected later may have other WAL there. Only while no server runs.
 */
int rewound_cut_wal(const char *data_directory, const struct control *control, struct err *err);

/* Removes the WAL from this position on, durably. No page may depend on it. Only while no server runs. */
int rewound_cut_wal_at(const char *data_directory, struct lsn from, struct err *err);

/* The file "rewind" in the state directory. It is there from the first change of the data until the server is
 * consistent. */
struct rewound_note {
    struct lsn fork;    /* all is saved for an undo, and only pg_rewind has changed files, for no earlier fork; 0: no */
    struct lsn minimum; /* see rewound_lacks_wal() */
    bool whole;         /* a base backup takes the place of pg_rewind */
};
/* False: there is none, and *ret is all zero. */
bool rewound_read(const struct pg_config *config, struct rewound_note *ret);
int rewound_write(const struct pg_config *config, const struct rewound_note *note, struct err *err);

/* The data directory is unfinished because a rewind was interrupted, so another one may go on with it. */
bool rewound_is_interrupted(const struct pg_config *config);

/* The folder with what is saved for an undo, and this behind it. */
struct path rewound_saved_path(const struct pg_config *config, const char *name);
/*
 * All was saved for an undo (worker/rewind/rewind_again.c), and the host has not booted since. So the time of a file
 * shows each change of it.
 */
bool rewound_times_hold(const struct pg_config *config);
void rewound_remember(const struct pg_config *config);
/* Also removes the note. */
void rewound_forget(const struct pg_config *config);

/*
 * pg_rewind keeps the server's own segment with the fork if the source lacks a file of that name. The primary's history
 * may have that timeline too, and then recovery would read on beyond the fork. So these files are marked before
 * pg_rewind runs. Afterwards those that it has not replaced are cut off at the fork.
 */
int rewound_mark_fork(const char *data_directory, struct lsn fork, struct err *err);
int rewound_cut_marked(const char *data_directory, struct lsn fork, struct err *err);

#endif
