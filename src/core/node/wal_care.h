/*
 * wal_care.h - the plan of a member for pg_wal and the archive: which steps are due, and what they may do to a file.
 *
 * The steps do not wait for the node's action, which may take minutes. src/member/wal_steps.c carries them out in their
 * order. It looks at each file just before it changes it, and asks the rules here and in core/archive.h.
 *
 * What raftmgrd offers without need or for a second time is queued, and the archiver gets a few files at a time:
 * pgBackRest drops WAL when too many files are ready (archive-push-queue-max). History files go one by one, the highest
 * first. Otherwise a placeholder would be the newest timeline in the archive for a while, and a server that starts
 * then ends with "not a child of this server's history".
 *
 * Each file that the archive refuses holds the archiver up, and a forced promotion leaves over a hundred history files.
 * So once one of them is refused, each further one is compared first, and is put aside at once if the archive has it.
 */
#ifndef RAFTMGR_CORE_NODE_WAL_CARE_H
#define RAFTMGR_CORE_NODE_WAL_CARE_H

#include "core/archive.h"
#include "core/node/decide.h"

#define CARE_READY_MAX 4 /* files of earlier timelines that are ready, before further ones leave the queue */

enum care_step {
    CARE_SAVE_MARK,  /* write down the first mark of another primary */
    CARE_FIND_HELD,  /* pg_wal is searched for segments of the archive's gap */
    CARE_SPARE,      /* copies of doubted segments are made, and dropped */
    CARE_MAKE_ROOM,  /* segments are removed in place of a server that cannot do so */
    CARE_OFFER_DEBT, /* a new primary gives its archiver the segments of its predecessors at once, before its own */
    CARE_CLAIM,      /* it takes over all that they have left, durably */
    CARE_FILL_GAP,   /* segments that were put into pg_wal go to the archiver */
    CARE_TAKE_DOUBT, /* a primary that has all doubted segments cares for them from now on */
    CARE_TICK_OFF,   /* a standby notes as archived what the primary has archived */
    CARE_TEND_NOTES, /* the notes are counted, queued files become ready, and a doubted one is offered again */
    CARE_HEAR,       /* pg_stat_archiver decides about refused files */
    CARE_COMPARE,    /* one of them is compared with the archive's */
    CARE_MOVE_MARK,
    CARE_REST,
    CARE_STEPS
};

/* What a member remembers, beside pg_status.wal.archive. */
struct wal_care {
    struct timeline saved;    /* of the last mark that CARE_SAVE_MARK has written */
    int64_t save_at_us;       /* its next try, after a failure */
    struct archive_debt debt; /* what is left of it, while a new primary takes it over */
    struct archiver_look look;
    struct archive_rounds rounds;
    bool watches;              /* there is something to be put to rest */
    bool asks;                 /* for pg_stat_archiver */
    bool settles;              /* the files that were put aside are compared with the archive's */
    char compared[NAME_SIZE];  /* "": no comparison is under way */
    char differing[NAME_SIZE]; /* a standby's archive has another file of this name, so it is not put aside again */
    int64_t status_at_us;      /* of the status by which the mark has moved last */
    int64_t next_at_us;        /* of the regular steps */
    int64_t search_at_us;      /* of the next CARE_FIND_HELD, */
    enum pg_state searched_in; /* unless the server leaves this state before */
    int64_t hurry_until_us;
    int64_t asked_at_us;
    int64_t woken_at_us;    /* the archiver */
    int64_t aside_since_us; /* 0: no file of an earlier timeline was refused and still waits */
    int64_t retry_at_us;    /* when a doubted file is offered again; 0: there is none */
    int64_t removed_at_us;  /* when room was last made: only a later status shows the result */

    struct wal_range unnoted;   /* a missing note in this range is no sign of a crash, */
    struct timeline unnoted_on; /* while the primary is on this timeline */
};

/* Extends that range. One that begins at 0 includes the history file. */
void wal_care_expect_no_notes(const struct pg_status *pg, struct wal_care *care, struct wal_range range);
/*
 * Adds the WAL that a primary has written before its claim, unless it has archived since its promotion. A primary that
 * does not archive gives up its claim and puts its timeline into the mark, so that the next daemon knows this too.
 */
void wal_care_observe_mode(struct pg_status *pg, struct wal_care *care);
/* Returns whether a crash has taken the note of this finished file, so that the mark must wait for it (G8.1). */
bool wal_care_note_is_lost(const struct pg_status *pg, const struct wal_care *care, const struct wal_file *file);

struct care_plan {
    bool steps[CARE_STEPS];
    bool primary;           /* the server is the cluster's primary, and takes writes */
    bool regular;           /* the regular steps were due */
    struct lsn remove_from; /* MAKE_ROOM: 0 on a full disk; otherwise a gap's segments lie before it */
    struct lsn remove_before;
};

/* One pass over the notes. */
struct care_tally {
    struct archiver_look look;
    uint32_t owed_ready;     /* files of earlier timelines that are ready */
    bool history_ready;      /* a history file is so, */
    bool history_aside;      /* or was put aside, */
    bool history_pending;    /* or is pending in any way, or doubted */
    struct timeline history; /* the highest one that is queued; 0: none */
    struct lsn segment;      /* the lowest one that is queued; 0: none */
    char other[NAME_SIZE];   /* a queued file that is neither, or is not of the server's history */
    char aside[NAME_SIZE];   /* one of these files */
    char doubted[NAME_SIZE]; /* the first of those */
};

/* Takes over the primary's mark, and notes whether this standby has the WAL from there on. */
void wal_care_observe(struct node_view *view, int64_t now_us);
void wal_care_decide(const struct node_view *view, const struct wal_care *care, bool serves_writes, int64_t now_us,
                     struct care_plan *ret_plan);
/* When the next plan is due, after the steps of this one. */
int64_t wal_care_due_us(const struct node_view *view, const struct wal_care *care, int64_t now_us);

/* MAKE_ROOM may remove this segment. */
bool wal_care_may_remove(const struct pg_status *pg, const struct care_plan *plan, const struct wal_file *file);
/* The next history file may leave the queue. `hurries`: the one before it has left a moment ago. */
bool wal_care_releases_history(const struct care_tally *tally, bool hurries);
/* Counts a note that is not void. */
void wal_care_count(const struct pg_status *pg, const char *name, enum archive_note note, struct care_tally *tally);

#endif
