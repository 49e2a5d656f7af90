/* promote.h - the state of a promotion, and those of its steps that have files of their own. */
#ifndef RAFTMGR_PG_ACTIONS_PROMOTE_H
#define RAFTMGR_PG_ACTIONS_PROMOTE_H

#include "pg/actions/hurry.h"
#include "pg/actions/start.h"
#include "pg/files/archive_reader.h"
#include "pg/files/bridge.h"

struct promote_tail {
    bool open;
    int fd;
    int64_t asked_us;
    struct buf answer;
};

struct promote_verify {
    bool done;           /* the server has the elected position */
    bool waited;         /* it did not have it at the first look */
    bool slept;          /* the startup process was seen asleep since it last worked */
    struct lsn replayed; /* by the newest status query */
    int64_t seen_at_us;  /* the time of that query */
    int64_t starved_us;  /* how long replay has been seen to wait for WAL at that position */
    int64_t woken_us;    /* when the startup process last got SIGHUP, after the step's begin */
    struct wal_end read; /* of the WAL that is not replayed yet */
};

struct promote {
    struct promote_tail tail;
    struct promote_verify verify;
    struct start start;       /* of a server that begins stopped */
    int64_t program_since_us; /* within the step: the startup process has run a program since */
    int64_t unblocked_us;     /* when the startup process was last freed, after the step's begin */
    struct archive_reader archive;
    struct bridge bridge;
    struct timeline asked; /* the skipped timeline that the archive was asked for last */
    struct lsn replayed;   /* how far the server has come, */
    int64_t replayed_us;   /* and since when, after the step's begin */
    bool end_command_late;
    bool summaries_off;
    pid_t summarizer; /* 0: none is known */
    struct hurry hurry;
    struct promote_slots *slots; /* NULL: they were not examined */
};

/* promote_archive.c: sets the result's `taken` if another server's history has the reserved number. */
int promote_check_number(struct action *action, struct err *err);
/* After that step: fn gets no problem if the archive has this file. */
int promote_ask_archive(struct action *action, const char *name, program_fn fn, struct err *err);

/* promote_tail.c: the steps between these two run while the answer is under way. */
bool promote_wants_tail(const struct action *action);
int promote_ask_tail(struct action *action, struct err *err);
int promote_take_tail(struct action *action, struct err *err);
void promote_release_tail(struct promote_tail *tail);

/* promote_verify.c: call it until it sets verify.done. It fails if the server cannot reach the elected position. */
int promote_verify(struct action *action, struct err *err);
/* Returns the error of a promotion whose WAL ends at `end`, before that position. */
int promote_fall_short(const struct action *action, struct lsn end, struct err *err);

/* promote_summaries.c: the promotion does not wait for the WAL summarizer. */
bool promote_may_summarize(const struct action *action);
int promote_pass_summarizer(struct action *action, struct err *err);
/* Call it often, until recovery has ended. */
void promote_wake_summarizer(struct action *action);

/* promote_slots.c: one step runs before the order to promote, and the other after the end of recovery. */
bool promote_has_extension_slots(const struct action *action);
int promote_examine_slots(struct action *action, struct err *err);
int promote_note_slots(struct action *action, struct err *err);

/* promote_bridge.c: has the server take the skipped numbers into its history. If it cannot, the promotion goes on. */
bool promote_may_bridge(const struct action *action);
int promote_bridge(struct action *action, struct err *err);

#endif
