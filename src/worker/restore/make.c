/*
 * make.c - WORK_MAKE and WORK_BUILD: the candidate becomes an ordinary standby whose WAL ends at the base, on each
 * node.
 *
 * With the WAL behind the base, any start without the target would replay all that is to be undone.
 */
#include <stdlib.h>

#include "base/file.h"
#include "base/rand.h"
#include "base/tree.h"
#include "worker/parcel.h"
#include "worker/restore/recovery.h"

#define OWN_NAMES_MAX 256

static int make_end_segment(const struct restore *restore, const char *wal, uint64_t segment_bytes, struct err *err)
{
    const struct copy *copy = &restore->copy;
    uint64_t length = copy->base.lsn.at % segment_bytes;

    if (length == 0)
        return 0;
    const struct path path =
        path_of("%s/%s", wal, wal_file_name(copy->base.timeline, copy->base.lsn, segment_bytes).text);
    int failed =
        file_rename(path_of("%s/%s", wal, wal_file_name(copy->base_file, copy->base.lsn, segment_bytes).text).text,
                    path.text, FILE_IF_THERE, err);
    return failed ? failed : file_fill(path.text, length, segment_bytes, FILE_SYNC, err);
}

static bool make_keeps(const struct wal_point *base, const char *name, uint64_t segment_bytes)
{
    struct lsn begin;

    if (wal_file_timeline(name).no > base->timeline.no)
        return false;
    return wal_file_is_history(name) ||
           (wal_file_is_segment(name) && wal_file_position(name, segment_bytes, &begin) && begin.at < base->lsn.at);
}

/*
 * What stays counts as archived. The archive has the whole of the segment that is cut here, and must keep that. With
 * this note, the promotion does not offer it as a partial one either.
 */
static int make_cut(const struct restore *restore, uint64_t segment_bytes, struct err *err)
{
    const char *data = restore->places.data.text;
    const struct path wal = path_of("%s/pg_wal", data);
    AUTO(folder) files = { 0 };

    int failed = make_end_segment(restore, wal.text, segment_bytes, err);
    if (!failed)
        failed = tree_remove(path_of("%s/archive_status", wal.text).text, TREE_INSIDE, err);
    if (!failed)
        failed = folder_open(&files, wal.text, err);
    while (!failed && folder_next(&files)) {
        if (files.type == DT_DIR)
            continue;
        const struct path note = path_of("%s/archive_status/%s.done", wal.text, files.name);
        failed = make_keeps(&restore->copy.base, files.name, segment_bytes) ? data_directory_touch(data, note.text, err)
                                                                            : file_drop(files.path.text, err);
    }
    (void)screen_settle(restore, true);
    failed = folder_end(&files, failed, err);
    return failed ? failed : file_sync_dir(wal.text, err);
}

/*
 * Makes the slots while the copy is open, because it may stay unopened after its next start. Otherwise that start
 * reports any failure. The restartpoint comes first, so that the slots retain no older WAL.
 */
static void make_slots(struct restore *restore)
{
    AUTO_CONNECTION session = candidate_runs(&restore->places) ? session_of_candidate(restore, NULL, NULL) : NULL;
    char answer[TEXT_SIZE];

    if (!session)
        return;
    (void)session_ask(session, "SET statement_timeout = 0; CHECKPOINT", answer);
    (void)candidate_make_slots(restore->work, session, NULL);
}

/* By --look, somebody may have let the copy go on. A restartpoint makes each later start short. */
static int make_stop(struct restore *restore, struct err *err)
{
    struct control control;

    make_slots(restore);
    int failed = copy_stop(restore, err);
    if (!failed)
        failed = control_read(restore->places.data.text, &control, err);
    if (!failed && (control_was_primary(&control) || control.minimum.at > restore->copy.base.lsn.at))
        return err_set(err, ERR_REFUSED, "the copy has left its target: run \"rmctl restore --to TARGET\" again");
    return failed;
}

static int make_prove(struct work *work, const struct places *places, const struct made *made, struct err *err)
{
    struct wal_point end;

    work_progress("starting the copy as a standby");
    int failed = candidate_prove(work, places, &end, err);
    if (!failed && (end.lsn.at != made->base.lsn.at || end.timeline.no != made->base.timeline.no))
        return err_set(err, ERR_CORRUPT,
                       "the WAL of the copy ends at " LSN_FORMAT " on timeline %" PRIu32 ", and not at " LSN_FORMAT
                       " on %" PRIu32 ": run \"rmctl restore --to TARGET\" again",
                       LSN_PARTS(end.lsn), end.timeline.no, LSN_PARTS(made->base.lsn), made->base.timeline.no);
    return failed ? failed : places_complete(work, places, made, err);
}

static int make_offer(struct restore *restore, struct err *err)
{
    static char names[OWN_NAMES_MAX][NAME_MAX + 1];
    const char *left_out[OWN_NAMES_MAX + 1] = { NULL };
    size_t count = 0;
    AUTO(folder) top = { 0 };

    int failed = folder_open(&top, restore->places.data.text, err);
    while (!failed && folder_next(&top)) {
        if (!places_is_own(restore->work, top.name))
            continue;
        if (count == OWN_NAMES_MAX)
            return err_set(err, ERR_TOO_BIG, "the data directory has more than %d files of this node", OWN_NAMES_MAX);
        (void)text_copy(names[count], sizeof names[count], top.name);
        left_out[count] = names[count];
        count++;
    }
    return failed ? failed
                  : parcel_offer(restore->work, restore->copy.parcel, restore->places.data.text, left_out, err);
}

int restore_make(struct work *work, struct err *err)
{
    static struct restore restore;
    struct copy *copy = &restore.copy;

    restore.work = work;
    int failed = copy_open(&restore, err);
    if (!failed && copy->stage < COPY_AT_TARGET)
        return err_set(err, ERR_REFUSED,
                       "the copy has not reached its target: run \"rmctl restore --to TARGET\" again");
    if (!failed)
        failed = copy_withdraw(&restore, err);
    work_progress("ending the WAL of the copy at the target");
    if (!failed)
        failed = make_stop(&restore, err);
    copy->parcel = rand_identity();
    if (!failed)
        failed = copy_save(&restore, COPY_CUT, err);
    if (!failed)
        failed = make_cut(&restore, copy->segment_bytes, err);
    if (!failed)
        failed = events_keep(&restore, err);
    /* The node's configuration may have changed while the copy has waited. */
    if (!failed)
        failed = places_configure(work, &restore.places, err);
    work->result.made = (struct made){ copy->parcel, copy->backup.system_identifier, restore.places.major, copy->base,
                                       copy->timeline_seen };
    if (!failed)
        failed = make_prove(work, &restore.places, &work->result.made, err);
    return failed ? failed : make_offer(&restore, err);
}

/* -- the other nodes -- */

struct building {
    struct work *work;
    struct places places;
};

static int build_place(void *ctx, const char *name, const char *theirs, struct path *ret, struct err *err)
{
    struct building *building = ctx;

    *ret = building->places.wal;
    if (strcmp(name, "pg_wal") == 0)
        return 0;
    return places_tablespace(building->work, &building->places, (uint32_t)strtoul(path_name(name), NULL, 10), theirs,
                             ret, err);
}

static int build_check_room(void *ctx, uint64_t bytes, struct err *err)
{
    const struct building *building = ctx;

    return source_check_room(building->work, &building->places, bytes, err);
}

int restore_build(struct work *work, struct err *err)
{
    struct building building = { .work = work };
    const struct parcel_target target = { building.places.data.text, build_place, build_check_room, &building };

    int failed = places_open(work, work->order.made.major, &building.places, err);
    if (!failed)
        failed = places_clear(work, &building.places, err);
    if (!failed)
        failed = parcel_fetch(work, &target, err);
    if (!failed)
        failed = places_configure(work, &building.places, err);
    return failed ? failed : make_prove(work, &building.places, &work->order.made, err);
}
