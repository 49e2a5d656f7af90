/*
 * parts.h - what the files of a restore share.
 *
 * fetch.c chooses a backup of a source, and replay.c recovers it. The candidate gets all its WAL through supply.c, so
 * screen.c sees each record before the server does. make.c ends that WAL at the target.
 */
#ifndef RAFTMGR_WORKER_RESTORE_PARTS_H
#define RAFTMGR_WORKER_RESTORE_PARTS_H

#include "base/words.h"
#include "pg/connections/client.h"
#include "pg/files/archive_reader.h"
#include "pg/files/data_directory.h"
#include "pg/files/wal.h"
#include "worker/candidate.h"

#define LISTED_MAX 1024 /* of a source; of more, the newest count */
#define SECOND_US INT64_C(1000000)
#define LSN_PARTS(lsn) (uint32_t)((lsn).at >> 32), (uint32_t)(lsn).at
#define LSN_FORMAT "%" PRIX32 "/%" PRIX32

/* 0 means that the source does not say. */
struct backup {
    char name[PATH_SIZE]; /* its label or path */
    uint64_t system_identifier;
    unsigned major;
    struct wal_point begin;
    struct lsn end;
    int64_t ended_us; /* no earlier time can be restored from it */
    int64_t begun_us; /* its WAL has each commit after this time */
    uint64_t bytes;
};

enum copy_stage { COPY_NONE, COPY_UNPACKED, COPY_AT_TARGET, COPY_CUT };

/* What the candidate is. Later tasks, and the candidate's restore_command, read it from the scratch folder. */
struct copy {
    char release[NAME_SIZE];
    enum copy_stage stage;
    char source[NAME_SIZE];
    struct backup backup;
    struct change_wish wish;       /* of the last FETCH */
    struct archive_reader archive; /* both texts may be empty */
    struct path own_data;          /* this node's data directory, if that has WAL of the same system */
    struct timeline follows;       /* recovery_target_timeline */
    int64_t until_us;              /* it has no later commit; 0: not known */
    struct wal_point base;         /* from COPY_AT_TARGET on */
    struct timeline base_file;     /* the segment of the base was read from this timeline's file */
    uint64_t segment_bytes;
    struct timeline timeline_seen;
    uint64_t parcel;
};

struct restore {
    struct work *work;
    struct places places;
    struct copy copy;
    const struct source *source;
    struct words program; /* of the source, with the options that all its commands get */
    size_t backup_count;
    struct backup backups[LISTED_MAX];
    struct lsn present; /* the primary has committed something behind this position; 0: it has not */
};

struct source {
    const char *name;
    /* Adds backups by source_add(). ERR_NOT_FOUND: this node has no such source. */
    int (*list)(struct restore *restore, struct err *err);
    /* Completes what list() has given. May be NULL. */
    int (*describe)(struct restore *restore, struct backup *backup, struct err *err);
    /* Puts copy.backup into places.data, and writes nothing outside of the candidate's places. */
    int (*unpack)(struct restore *restore, struct err *err);
    /* Sets copy.archive.restore_command, if the source knows a way to its WAL. May be NULL. */
    void (*name_archive)(struct restore *restore);
};

extern const struct source source_delayed, source_command, source_plain, source_pgbackrest, source_barman;

/* -- source.c -- */

/* Sets `source` and `backups`, newest first. */
int source_find(struct restore *restore, struct err *err);
void source_add(struct restore *restore, const struct backup *backup);
/* Empties the candidate, and fills it from copy.backup. Its WAL is in the scratch folder then, as "wal". */
int source_unpack(struct restore *restore, struct err *err);
/* Runs a program with the server's environment. output: NULL for one that copies, with progress. */
int source_run(const struct restore *restore, const char *const *argv, struct buf *output, struct err *err);
/* Adds words up to a NULL. */
int source_add_words(struct words *words, const char *const *more, struct err *err);
/* The words as a command for restore_command, with `rest` behind them as it is. Size CONNINFO_SIZE. */
void source_join_words(const struct words *words, const char *rest, char *ret);
/* ERR_NO_SPACE unless a copy of this size fits beside the node's data. */
int source_check_room(const struct work *work, const struct places *places, uint64_t bytes, struct err *err);
/* ERR_NO_SPACE if the candidate must stop growing, so that the running server can go on. */
int source_check_full(const struct places *places, struct err *err);
/* Gives the candidate the link to its place for this tablespace. */
int source_link_tablespace(struct restore *restore, uint32_t oid, const char *hint, struct path *ret, struct err *err);
/* Where a link leads; "": it is none. */
struct path source_read_link(const char *path);
struct lsn source_read_lsn(const char *text);

/* plain.c: adds what the control file of an unpacked backup says. */
int plain_read_control(const char *directory, struct backup *backup, struct err *err);
/* pgbackrest.c: a command of pgBackRest becomes one that serves the candidate. */
void pgbackrest_adapt_archive(struct archive_reader *archive);

/* -- copy.c -- */

/* Finds the places, and reads `copy`. ERR_NOT_FOUND. */
int copy_open(struct restore *restore, struct err *err);
int copy_save(struct restore *restore, enum copy_stage stage, struct err *err);
struct path copy_scratch(const struct restore *restore, const char *name);
/* Ends the offer of the parcel, before the candidate changes. */
int copy_withdraw(struct restore *restore, struct err *err);

/* -- supply.c -- */

bool supply_knows_archive(const struct archive_reader *archive);
/* Takes the ways to the archive from this configuration, unless some are known. */
void supply_learn(struct restore *restore, const struct pg_config *config);
/* ERR_NOT_FOUND: neither the archive nor this node has it. */
int supply_history(const struct restore *restore, struct timeline timeline, struct history *ret, bool *ret_reserved,
                   struct err *err);
/* The newest timeline that follows `from` in the archive without a gap. ret_real: the newest that has had a primary. */
struct timeline supply_newest(const struct restore *restore, struct timeline from, struct timeline *ret_real);
/* Asks the archive alone, for at most so long. False also if no way to it is known. */
bool supply_is_archived(const struct restore *restore, const char *name, int64_t patience_us);

/* -- screen.c -- */

/* Keeps the segment in this file from leading the candidate into a tablespace of the running server. */
int screen_segment(struct restore *restore, const char *name, const char *path, struct err *err);
/* Where screen_segment() has ended the WAL for a target's time; 0: nowhere. */
struct lsn screen_read_end(const struct restore *restore);
/* Removes the links that were made for records behind the base. True: a record in the base's segment was changed. */
bool screen_settle(const struct restore *restore, bool remove);

/* -- replay.c, notes.c -- */

/* Brings the candidate to the target. ERR_STALE: it is beyond it. ERR_NOT_FOUND: its WAL ends before it. */
int replay_to_target(struct restore *restore, struct err *err);
void notes_write(struct restore *restore);

/* -- session.c: each returns NULL with the error -- */

/* database: NULL for any. */
PGconn *session_of_candidate(const struct restore *restore, const char *database, struct err *err);
/* As raftmgr's role, to the server of this conninfo. */
PGconn *session_of_role(const struct work *work, const char *conninfo, struct err *err);
/* As a superuser at the socket of this node's server. database: NULL for any. */
PGconn *session_of_superuser(const struct work *work, const char *database, struct err *err);
/* The first value of the answer; "": there is none, or it has failed. `session` may be NULL. Size TEXT_SIZE. */
const char *session_ask(PGconn *session, const char *sql, char *ret);

/* events.c: the maker's candidate gets the rows of repmgr.events. After the switch, the primary adds what it lacks. */
int events_keep(const struct restore *restore, struct err *err);
int events_bring_back(const struct work *work, struct err *err);
int events_forget(const struct work *work, struct err *err);

#endif
