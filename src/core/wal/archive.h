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
 * have died while it wrote that copy. The mark passes a doubted file, and names it. Each node keeps a spare copy.
 *
 * A gap or a doubt ends when the archive has taken the files, or when an operator says that a base backup needs none of
 * them. What pg_wal shows of a backup proves nothing: it may have been a clone, or a copy for a test.
 */
#ifndef RAFTMGR_CORE_WAL_ARCHIVE_H
#define RAFTMGR_CORE_WAL_ARCHIVE_H

#include "core/wal/wal_files.h"

#define ARCHIVE_SPARES_MAX 16 /* segments from the first doubted one on, of which a node keeps copies */

/* What a new primary hands to its archiver. */
struct archive_debt {
    struct lsn from, to;       /* the segments of earlier timelines in this range, */
    struct timeline histories; /* and the history files between this number and its own */
    struct lsn whole_from;     /* before this, only the segments of the mark's gap are owed */
    bool certain;              /* a missing segment is a gap in the archive */
    struct timeline trusted;   /* up to this number, a history file that is noted as archived is so */
    struct archive_mark mark;  /* from then on */
};

/* The primary has not taken over the work of its predecessors yet. */
bool archive_is_unclaimed(const struct pg_status *pg);
struct archive_debt archive_find_debt(const struct pg_status *pg);
/*
 * After an upgrade or a restore, nothing of earlier generations is owed: `before` is their last timeline, and `base`
 * where this one began. The archive has other files under those names, which a placeholder must not replace.
 */
void archive_limit_debt(struct archive_debt *debt, struct timeline before, struct lsn base, uint64_t segment_bytes);
/* The note for the first segment of the debt; NOTE_NONE: it is missing. */
enum archive_note archive_claim_segment(struct archive_debt *debt, const struct wal_file *file, uint64_t segment_bytes);
/* The debt goes on with its next segment. */
void archive_pass_segment(struct archive_debt *debt, uint64_t segment_bytes);
bool archive_owes_history(const struct archive_debt *debt, const struct wal_file *file);
/* Notes that this segment is missing. */
void archive_note_gap(struct archive_mark *mark, struct lsn segment, uint64_t segment_bytes);
/* The first or the last segment of the gap has turned up. False: it has not. */
bool archive_fill_gap(struct archive_mark *mark, const struct wal_file *file, uint64_t segment_bytes);

/*
 * Returns whether a finished file is neither archived nor waiting for that. A crash can leave one, because
 * PostgreSQL creates the note after the file and does not sync it. It makes up for that only when it wants to remove
 * the file.
 */
bool archive_lacks_note(const struct pg_status *pg, const struct wal_file *file);
/* The primary's mark may pass this segment. */
bool archive_may_pass(const struct pg_status *pg, const struct wal_file *file);
/* By the mark, nobody has to hand this file to an archiver any more. */
bool archive_is_behind_mark(const struct wal_status *wal, const char *name);
/* A standby may note the file as archived, in place of this note. */
bool archive_may_tick_off(const struct wal_status *wal, const char *name, enum archive_note note);
/* One of raftmgr's notes says nothing any more. */
bool archive_note_is_void(const struct wal_file *file, enum archive_note note);

/* What a comparison with the archive has found. */
enum archive_proof {
    PROOF_AWAITED,
    PROOF_EQUAL,
    PROOF_DIFFERS,
    PROOF_NONE,  /* the archive's copy cannot be read */
    PROOF_LATER, /* it is not equal, but this archive refuses and hides a file for a while after it has got it */
};

/* The note that a refused file gets after this comparison; NOTE_ASIDE: it is too early to say. */
enum archive_note archive_judge_proof(const char *name, enum archive_proof proof, int64_t refused_for_us);
/* The same on a standby with archive_mode = always. NOTE_READY: the archiver shall fail at it, which status reports. */
enum archive_note archive_judge_standby_proof(const struct wal_status *wal, const char *name, enum archive_proof proof);
/* This primary doubts one more file. */
void archive_add_doubt(struct pg_status *pg, const char *name);
/* Whether the mark names `name` rather than `other`, which may be "". */
bool archive_doubts_first(const char *name, const char *other);
/* Notes the first file that this primary doubts; "": none. A doubt of an earlier primary stays. */
void archive_note_doubted(struct archive_mark *mark, const char *name);

/* The doubted segments of which a node keeps spare copies. `all`: no other segment is doubted. */
struct archive_spares {
    struct lsn from, to;
    bool all;
};

struct archive_spares archive_find_spares(const struct pg_status *pg);
bool archive_may_drop_spare(const struct wal_status *wal, const char *name);

/* This primary knows of a gap, or of a doubted file. */
bool archive_is_damaged(const struct pg_status *pg);
/* A base backup that begins here needs no file of the gap, and none that is doubted; 0: there are none. */
struct lsn archive_is_sound_from(const struct archive_mark *mark);
/* An operator has a base backup that begins here or later. */
void archive_take_backup(struct archive_mark *mark, struct lsn begin);

enum archiver_answer { ARCHIVER_AWAITED, ARCHIVER_ANSWERED, ARCHIVER_SILENT };

/* pg_stat_archiver. */
struct archiver_counts {
    int64_t archived, failures;
    char last_archived[NAME_SIZE], last_failed[NAME_SIZE];
};

/* One look at the archiver: pg_stat_archiver, and the notes in archive_status. */
struct archiver_look {
    int64_t archived;    /* files so far */
    int64_t failures;    /* attempts so far */
    bool took_segment;   /* the last file that was archived is a whole segment */
    bool failed_is_owed; /* the last one that failed is of an earlier timeline, and still waits */
    bool failed_before;  /* and it was put aside or doubted already */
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
