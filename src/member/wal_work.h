/* wal_work.h - the state that the steps of wal_steps.c share, and their access to the ports for WAL. */
#ifndef RAFTMGR_MEMBER_WAL_WORK_H
#define RAFTMGR_MEMBER_WAL_WORK_H

#include "member/parts.h"

/* One plan, while it is carried out. */
struct work {
    struct manager *manager;
    const struct wal_ports *ports;
    struct pg_status *pg;
    struct archive_status *archive;
    struct wal_care *care;
    uint64_t segment_bytes;
    int64_t now_us;
    struct care_plan plan;
    struct care_tally tally;
    struct archive_spares spares;
    uint32_t spared;  /* those of them that are in the state directory, by bit */
    unsigned changes; /* by the present step */
    struct err err;   /* that people have to know of */
};

static inline struct work work_begin(struct manager *manager, int64_t now_us)
{
    struct pg_status *pg = &manager->node.pg;

    return (struct work){ .manager = manager,
                          .ports = &manager->ports.wal,
                          .pg = pg,
                          .archive = &pg->wal.archive,
                          .care = &manager->wal_care,
                          .segment_bytes = pg->wal.room.segment_bytes,
                          .now_us = now_us };
}

static inline struct wal_file work_look(const struct work *work, const char *name)
{
    struct wal_file file;

    work->ports->look(work->ports->ctx, name, &file);
    return file;
}

static inline struct wal_file work_look_at(const struct work *work, struct lsn at)
{
    return work_look(work, wal_file_name_segment(work->pg, at).text);
}

/* False: there was no note `from`, or it could not be changed. */
static inline bool work_note(struct work *work, const char *name, enum archive_note from, enum archive_note to)
{
    bool done = work->ports->note(work->ports->ctx, name, from, to, from == NOTE_NONE ? &work->err : NULL) == 0;

    work->changes += done;
    return done;
}

/* Gives the file this note in place of NOTE_DONE or of none. A pending file stays as it is. */
static inline bool work_owe(struct work *work, const struct wal_file *file, enum archive_note note)
{
    if (!wal_file_is_pending(file))
        return work_note(work, file->name, NOTE_DONE, note) || work_note(work, file->name, NOTE_NONE, note);
    if (file->notes[NOTE_DONE])
        (void)work_note(work, file->name, NOTE_DONE, NOTE_NONE);
    return true;
}

static inline bool work_file(struct work *work, const char *name, enum wal_deed deed)
{
    bool done = work->ports->file(work->ports->ctx, name, deed, NULL) == 0;

    work->changes += done;
    return done;
}

/* The notes are durable before the mark is. If raftmgrd dies between the two, the step begins again. */
static inline bool work_commit(struct work *work, const struct archive_mark *mark)
{
    if (work->ports->sync(work->ports->ctx, &work->err) < 0 ||
        work->ports->save(work->ports->ctx, &(struct archive_record){ *mark, true }, &work->err) < 0)
        return false;
    work->archive->mark = *mark;
    work->archive->own = true;
    return true;
}

static inline void work_wake(struct work *work)
{
    work->care->woken_at_us = work->now_us;
    work->ports->wake_archiver(work->ports->ctx);
}

#endif
