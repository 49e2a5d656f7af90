/*
 * archive.h - what a primary does about WAL that its predecessors may not have archived.
 *
 * A standby takes all WAL that it receives for archived. So the primary reports how far it has really come (struct
 * archive_mark), standbys keep the WAL from there on, and the next primary hands that WAL to its own archiver.
 *
 * The archive may have some of these files already, and a command with `test ! -f` refuses them. PostgreSQL would try
 * the first one for ever, and archive nothing else. So a refused file is put aside. An archive that is down looks the
 * same. Therefore the file is offered again, until it is refused each time right after the archive has taken a segment.
 * Then it counts as archived if the archive's copy can be read and is equal. Otherwise it is doubted: a primary may
 * have died while it wrote that copy. The mark passes a doubted file, and names it.
 */
#ifndef RAFTMGR_CORE_ARCHIVE_H
#define RAFTMGR_CORE_ARCHIVE_H

#include "core/instance.h"

/* What a new primary hands to its archiver. */
struct archive_debt {
    struct lsn from, to;       /* the segments of earlier timelines in this range, */
    struct timeline histories; /* and the history files between this number and its own */
    bool certain;              /* a missing segment is a gap in the archive */
    bool trusts_histories;     /* a history file that is noted as archived is so */
    struct archive_mark mark;  /* from then on */
};

/* The primary has not taken over the work of its predecessors yet. */
bool archive_is_unclaimed(const struct pg_status *pg);
struct archive_debt archive_find_debt(const struct pg_status *pg);
/* Notes that this segment is missing. */
void archive_note_gap(struct archive_mark *mark, struct lsn segment, uint64_t segment_bytes);
/* Notes the first file that this primary doubts; "": none. A doubt of an earlier primary stays. */
void archive_note_doubted(struct archive_mark *mark, const char *name);

/* One look at the archiver: pg_stat_archiver, and the notes in archive_status. */
struct archiver_look {
    int64_t archived;    /* files so far */
    int64_t failures;    /* attempts so far */
    bool took_segment;   /* the last file that was archived is a whole segment */
    bool failed_is_owed; /* the last one that failed is of an earlier timeline, and still waits */
    uint32_t waiting;    /* all files that wait */
    uint32_t owed;       /* those of earlier timelines among them */
    uint32_t aside;      /* files that were put aside */
};

struct archive_rounds {
    bool begun;
    int64_t archived;         /* at the last look */
    int64_t failures;         /* when the archiver last got past a file */
    bool works;               /* the archive has taken a segment since a file was last put aside */
    bool decisive;            /* the present offer followed that */
    uint32_t refusals;        /* decisive offers that were refused */
    int64_t again_at_us;      /* the next offer, if the archive gets nothing else until then; 0: none is planned */
    int64_t pause_us;         /* before that one */
    int64_t stalled_since_us; /* see struct archive_status */
};

enum archive_step {
    ARCHIVE_WAIT,
    ARCHIVE_PUT_ASIDE,   /* the file that has failed */
    ARCHIVE_OFFER_AGAIN, /* all files that were put aside */
    ARCHIVE_GIVE_UP,     /* the archive will not take these */
};

enum archive_step archive_next(struct archive_rounds *rounds, const struct archiver_look *look, int64_t now_us);

#endif
