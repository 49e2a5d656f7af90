/*
 * parts.h - what the files of a restore share.
 *
 * fetch.c chooses a backup of a source, and replay.c recovers it. The candidate gets all its WAL through supply.c, so
 * screen.c sees each record before the server does. reach.c says whether the copy is whole. make.c ends its WAL at the
 * target.
 */
#ifndef RAFTMGR_WORKER_RESTORE_PARTS_H
#define RAFTMGR_WORKER_RESTORE_PARTS_H

#include "base/words.h"
#include "pg/connections/client.h"
#include "pg/files/archive_reader.h"
#include "pg/files/data_directory.h"
#include "pg/files/wal.h"
#include "worker/candidate.h"
#include "worker/restore/tools.h"

#define TIMELINES_MAX 10000
#define PREPARED_BYTES 272 /* of the state of a prepared transaction: its header and its name */
#define SECOND_US INT64_C(1000000)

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
    uint32_t repository;
    bool has_bad_pages; /* its tool has met wrong checksums */
    bool unusable;      /* this task has tried it */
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
    bool verified; /* by its manifest, or by its tool */
};

/* A timeline with all its ancestors, oldest first. */
struct descent {
    struct timeline timeline;
    size_t count;
    struct history_row rows[TIMELINES_MAX];
};

struct restore {
    struct work *work;
    struct places places;
    struct copy copy;
    const struct source *source;
    char program[ARCHIVE_TEXT_SIZE]; /* of the source, for a shell: with the options that all its commands get */
    char newest_wal[WAL_NAME_SIZE];  /* that the source has, if it says so */
    size_t repository_count;         /* of a tool that has answered; it may exceed the list */
    struct repository repositories[REPOSITORIES_MAX];
    size_t backup_count;
    struct backup *backups;        /* kept until the process ends */
    struct lsn present;            /* the primary has committed something behind this position; 0: it has not */
    struct descent descent;        /* that the copy follows */
    bool guesses;                  /* neither the log nor the operator has named that timeline */
    bool serves;                   /* this process is the candidate's restore_command */
    char shortfall[2 * TEXT_SIZE]; /* what the copy lacks, or may lack; "": nothing */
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
    /* Counts the archive's segments from this one on, on its timeline and without a hole, up to `most`. May be NULL. */
    int (*count_wal)(const struct restore *restore, struct wal_point at, uint64_t most, uint64_t *ret, struct err *err);
};

extern const struct source source_delayed, source_command, source_plain, source_pgbackrest, source_barman;

/* -- unpack.c, source.c -- */

/* Sets `source` and `backups`, newest first. */
int source_find(struct restore *restore, struct err *err);
/* Marks `err` as the lack of any backup or archive, so that a drill can be refused without a result. ERR_REFUSED. */
int source_lacks_backups(const struct restore *restore, const struct err *err);
void source_add(struct restore *restore, const struct backup *backup);
/* Empties the candidate, and fills it from copy.backup. Its WAL is in the scratch folder then, as "wal". */
int source_unpack(struct restore *restore, struct err *err);
/* Runs a program with the server's environment. output: NULL for one that copies, with progress. */
int source_run(const struct restore *restore, const char *const *argv, struct buf *output, struct err *err);
/* The same for words that come from an operator's command, which its error must not repeat. */
int source_run_command(const struct restore *restore, const char *const *argv, struct buf *output, struct err *err);
/* The same for one whose messages are its result. */
int source_run_check(const struct restore *restore, const char *const *argv, struct buf *output, struct err *err);
/* Adds words up to a NULL. */
int source_add_words(struct words *words, const char *const *more, struct err *err);
/* The words as a command for a shell, with `rest` behind them as it is. "": it does not fit. */
void source_join_words(const struct words *words, const char *rest, char *ret, size_t size);
/* So much may be written to this directory. */
uint64_t source_room(const char *directory);
/* ERR_NO_SPACE unless a copy of this size fits beside the node's data. */
int source_check_room(const struct work *work, const struct places *places, uint64_t bytes, struct err *err);
/* ERR_NO_SPACE if the candidate must stop growing, so that the running server can go on. */
int source_check_full(const struct places *places, struct err *err);
/* Gives the candidate the link to its place for this tablespace. */
int source_link_tablespace(struct restore *restore, uint32_t oid, const char *hint, struct path *ret, struct err *err);
/* Copies what is in a directory, and watches the room and tells the progress as source_run() does. */
int source_copy(const struct restore *restore, const char *from, const char *to, struct err *err);

/* fetch.c: returns whether the target may lie in a generation that the log has forgotten. */
bool fetch_may_miss_generation(const struct work_order *order);
/* plain.c: adds what the control file of an unpacked backup says. */
int plain_read_control(const char *directory, struct backup *backup, struct err *err);
/* pgbackrest.c: a command of pgBackRest becomes one that serves the candidate. */
void pgbackrest_adapt_archive(struct archive_reader *archive);
/* verify.c: ERR_BACKUP unless the unpacked backup is as this manifest says. Sets copy.verified. */
int verify_backup(struct restore *restore, const char *manifest, struct err *err);
uint64_t verify_measure(const char *manifest);

/* -- copy.c -- */

/* Finds the places, and reads `copy`. ERR_NOT_FOUND. */
int copy_open(struct restore *restore, struct err *err);
int copy_save(struct restore *restore, enum copy_stage stage, struct err *err);
struct path copy_scratch(const struct restore *restore, const char *name);
/* Ends the offer of the parcel, before the candidate changes. */
int copy_withdraw(struct restore *restore, struct err *err);

/* A restartpoint, and a shutdown. */
int copy_stop(struct restore *restore, struct err *err);

/* -- answer.c, supply.c, serve.c -- */

struct answer {
    enum answer_kind { ANSWER_WHOLE, ANSWER_ABSENT, ANSWER_FAILED, ANSWER_FOREIGN } kind;
    char said[TEXT_SIZE];  /* unless it is whole: the words of the archive's command */
    uint32_t record_bytes; /* supply_ask(): of the record at the position; 0: there is none */
};

/* A server keeps old segments under the names of later ones. A file that is being written may be short. */
struct answer answer_check_file(const struct restore *restore, const char *name, const char *path);
/* `to` is there afterwards if it is whole. `as`: the name under which the archive may have it. */
struct answer answer_fetch(const struct restore *restore, const char *name, const char *as, const char *to);
bool supply_knows_archive(const struct archive_reader *archive);
/* Takes the ways to the archive from this configuration, unless some are known. */
void supply_learn(struct restore *restore, const struct pg_config *config);
/* From the archive, this node or the backup. ret_answer: of the archive; may be NULL. */
bool supply_file(const struct restore *restore, const char *name, const char *to, struct answer *ret_answer);
/* Asks the archive alone. at: a position in that segment, or 0. */
struct answer supply_ask(const struct restore *restore, const char *name, struct lsn at);
/* The same, for at most so long. False also if no way to it is known. */
bool supply_is_archived(const struct restore *restore, const char *name, int64_t patience_us);
/* Since the last call, the candidate has asked for a segment once more. */
bool supply_was_asked_again(const struct restore *restore);
/* Warns if supply_file() has replaced a damaged segment of the archive with this node's copy. */
void supply_warn_of_damage(const struct restore *restore);
/* The names of the archive's files, as far as it shows them. */
void supply_list(const struct restore *restore, void (*take)(void *ctx, const char *name), void *ctx);

/* -- session.c: each returns NULL with the error -- */

/* database: NULL for any. */
PGconn *session_of_candidate(const struct restore *restore, const char *database, struct err *err);
/* The same for many databases, with the result of candidate_conninfo(). */
PGconn *session_of_copy(const struct work *work, const char *conninfo, const char *database, struct err *err);
/* As raftmgr's role, to the server of this conninfo. */
PGconn *session_of_role(const struct work *work, const char *conninfo, struct err *err);
/* As a superuser at the socket of this node's server. database: NULL for any. */
PGconn *session_of_superuser(const struct work *work, const char *database, struct err *err);
/* The first value of the answer; "": there is none, or it has failed. `session` may be NULL. Size TEXT_SIZE. */
const char *session_ask(PGconn *session, const char *sql, char *ret);
/* Likewise, a list of the first column (base/text_list.h). */
const char *session_list(PGconn *session, const char *sql, char *ret);

/* events.c: the maker's candidate gets the rows of repmgr.events. After the switch, the primary adds what it lacks. */
int events_keep(const struct restore *restore, struct err *err);
int events_bring_back(const struct work *work, struct err *err);
int events_forget(const struct work *work, struct err *err);

#endif
