/* rewind.h - the state of a rewind, and those of its steps that have files of their own. */
#ifndef RAFTMGR_WORKER_REWIND_REWIND_H
#define RAFTMGR_WORKER_REWIND_REWIND_H

#include "base/file.h"
#include "core/wal/source.h"
#include "pg/connections/client.h"
#include "pg/connections/conninfo.h"
#include "pg/files/wal.h"
#include "worker/rejoin.h"

#define REWIND_SPARE_BYTES (64 * UINT64_C(1048576)) /* stay free for the Raft log beside all that a rewind saves */

enum rewind_fork {
    REWIND_FORK_UNKNOWN,
    REWIND_FORK_FOUND,
    REWIND_FORK_NONE,      /* pg_rewind finds nothing to do */
    REWIND_FORK_UNAPPLIED, /* found, and no page of the data is newer: pg_rewind is not needed */
};

struct rewind {
    struct rejoin_task *task;
    const struct pg_config *config; /* the task's */
    const struct pg_action *what;   /* likewise */
    struct err *err;

    /* With any of these three, no further step runs. */
    int failed;
    bool whole;   /* a base backup takes the place of pg_rewind */
    bool crashed; /* the daemon has to recover the server first */

    bool unclean;          /* the server was not shut down */
    bool lacks_checkpoint; /* there is none on its latest timeline */
    bool wrote_checkpoint; /* one attempt is enough */
    bool has_archive;      /* the operator has a restore_command */
    enum rewind_fork fork;
    struct lsn fork_at;              /* where its history diverges from the source's */
    struct timeline shared_timeline; /* the source has this one too, so no older one has diverged WAL; 0: not known */
    struct lsn checkpoint_at;        /* the last checkpoint before; 0: pg_rewind did not name it */
    struct timeline checkpoint_timeline; /* of that checkpoint */
    uint64_t copied_bytes;               /* what pg_rewind would copy; 0: it did not say that */
    uint64_t source_bytes;               /* the size of the source's data, likewise */
    bool interrupted;                    /* an earlier rewind was interrupted */
    bool again;                          /* an earlier rewind is undone first */
    bool whole_pays;                     /* a base backup is faster */
    bool saves;                          /* what no other rewind can do without has been saved so far */

    struct buf conninfo; /* of the source, for pg_rewind; the password is in the environment */
    char password[CONNINFO_ENV_SIZE];
    struct buf said; /* by the last program, with a zero behind it */

    struct token saved_confs; /* the token under which this node's own files were saved */
    struct err failure;       /* of pg_rewind; reported after this node's files were put back */
};

/* rewind.c: ACT_REWIND. */
int rewind_run(struct rejoin_task *task, struct err *err);

/* rewind_programs.c: the steps that run PostgreSQL's programs. */
int rewind_ask_restore_command(struct rewind *rewind, struct err *err);
int rewind_write_checkpoint(struct rewind *rewind, struct err *err);
int rewind_find_fork(struct rewind *rewind, struct err *err);
/* Fails if a dry run meets an obstacle that no checkpoint removes. */
int rewind_check_possible(struct rewind *rewind, struct err *err);
/* Its failure is kept in rewind->failure. */
int rewind_copy(struct rewind *rewind, struct err *err);
/* Has the server recover and end in single-user mode, with these options. They end with NULL. promotes: the recovery
 * ends on a new timeline. */
int rewind_run_alone(struct rewind *rewind, bool promotes, const char *const *options, struct err *err);
/* No page of the server is newer than this position. */
bool rewind_is_unapplied(struct lsn fork, const struct control *control);

/* rewind_whole.c: finds out whether a base backup is faster than pg_rewind. */
bool rewind_whole_may_pay(const struct rewind *rewind);
int rewind_whole_ask(struct rewind *rewind, struct err *err);
/* Connects to the source as pg_rewind does. Returns NULL after an error. */
PGconn *rewind_connect(const struct rewind *rewind, struct err *err);
/* The task goes on as a clone that gives the data up, whose diverged WAL is saved. */
int rewind_whole(struct rewind *rewind, struct err *err);

/* rewind_compare.c: ERR_REFUSED if pg_rewind would destroy what only this node has. */
int rewind_compare(struct rewind *rewind, struct err *err);
/* The same for the undo of an earlier rewind, which removes each file that has changed since. */
int rewind_compare_changed(struct rewind *rewind, struct err *err);

/* rewind_checksums.c: fails with ERR_REJOIN if only the source has data checksums. */
int rewind_checksums_check(struct rewind *rewind, struct err *err);

/* rewind_twin.c: makes pg_rewind see a fork between two timelines of the same number. */
int rewind_twin_leave(struct rewind *rewind, struct err *err);
int rewind_twin_mark(struct rewind *rewind, struct err *err);

/* save_diverged_wal.c: copies the segments from the fork on, and the timeline histories, to diverged/<token>/ in the
 * state directory. pg_waldump can read them there. ERR_NO_SPACE, before anything is copied, when they would not fit. */
int save_diverged_wal(struct rewind *rewind, struct err *err);
struct path save_diverged_wal_path(const struct rewind *rewind);

/* rewind_room.c: this file system has room for so many bytes, and some would stay free. */
bool rewind_has_room(const char *directory, uint64_t bytes);
/* ERR_NO_SPACE if the source's files cannot fit. */
int rewind_room_check(struct rewind *rewind, struct err *err);

/* rewind_again.c: saves what another rewind needs, should this one be interrupted or lose its source. */
int rewind_again_clear(struct rewind *rewind, struct err *err);
int rewind_again_save_wal(struct rewind *rewind, struct err *err);
int rewind_again_link_wal(struct rewind *rewind, struct err *err);
int rewind_again_save_files(struct rewind *rewind, struct err *err);
int rewind_again_sync(struct rewind *rewind, struct err *err);
/* Removes all of that. What is left takes room, but does not count. */
void rewind_again_remove(const struct pg_config *config);
/* Writes the note (rewound.h), before pg_rewind begins. */
int rewind_again_note(const struct rewind *rewind, struct err *err);
/* After the undo, pg_rewind leaves no page of an earlier try behind if it finds this fork. */
bool rewind_again_is_safe(const struct rewind *rewind, struct lsn fork);
/* rewind_again.c: makes the data directory one that pg_rewind can work on again. It is marked as unfinished then. */
int rewind_again_find_changes(struct rewind *rewind, struct err *err);
int rewind_again_undo(struct rewind *rewind, struct err *err);

/* preserve_wal.c: gives the WAL segments before the fork a second name outside the data directory. */
int preserve_wal_save(struct rewind *rewind, struct err *err);
/* Puts back, durably, the segments that pg_wal lacks after the rewind. */
int preserve_wal_restore(struct rewind *rewind, struct err *err);
/* Removes all that preserve_wal_save() has stored. */
void preserve_wal_remove(const struct pg_config *config);
/* Copies the segments from this position up to the fork into the directory, which it makes. The Raft log is on that
 * file system too: without room, it copies none. */
int preserve_wal_copy(const struct rewind *rewind, struct lsn from, const char *to, struct err *err);

#endif
