/*
 * wal_care.h - the plan of a member for pg_wal and the archive: which steps are due, and what they may do to a file.
 *
 * The steps do not wait for the node's action, which may take minutes. src/member/wal_steps.c carries them out in their
 * order. It looks at each file just before it changes it, and asks the rules here and in core/wal/archive.h.
 *
 * What raftmgrd offers without need or for a second time is queued, and the archiver gets a few files at a time:
 * pgBackRest drops WAL when too many files are ready (archive-push-queue-max). History files go one by one, the highest
 * first. Otherwise a placeholder would be the newest timeline in the archive for a while, and a server that starts
 * then ends with "not a child of this server's history".
 *
 * Each file that the archive refuses holds the archiver up, and a forced promotion leaves over a hundred history files.
 * So once one of them is refused, each further one is compared first, and is put aside at once if the archive has it.
 */
#ifndef RAFTMGR_CORE_NODE_STATE_WAL_CARE_H
#define RAFTMGR_CORE_NODE_STATE_WAL_CARE_H

#include "core/wal/archive.h"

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

#endif
