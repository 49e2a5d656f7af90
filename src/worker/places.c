/* places.c - makes, empties and removes the directories of the candidate. See places.h. */
#include "worker/places.h"

#include "base/tree.h"
#include "pg/files/data_place.h"
#include "worker/candidate.h"
#include "worker/layout.h"

void places_describe(const struct work *work, const struct layout *layout, struct places *ret)
{
    *ret = (struct places){
        .major = (unsigned)layout->major,
        .bindir = layout->bindir,
        .data = layout->places[PLACE_DATA].candidate,
        .wal = layout->places[PLACE_WAL].candidate,
        .config = path_of("%s/candidate", work->home.text),
        .parcel = path_of("%s/parcel", layout_beside_data(layout, "scratch").text),
        .scratch = layout_beside_data(layout, "scratch"),
    };
}

/* With the mode of the present one, which may give the group access. Those above it are as pg_createcluster makes
 * them. */
static int places_make_one(const char *path, const char *like, bool is_above, struct err *err)
{
    struct stat found;
    bool group = stat(like, &found) == 0 && (found.st_mode & 0777) == 0750;

    if (!path[0] || file_exists(path))
        return 0;
    unsigned mode = is_above && !path_is_within(path, like) ? 0755 : group ? 0750 : 0700;
    int failed = places_make_one(path_parent(path).text, like, true, err);
    return failed ? failed : file_make_directory(path, mode | FILE_NEW | FILE_EXACT | FILE_SYNC, err);
}

int places_make(const struct layout *layout, struct err *err)
{
    const struct place *data = &layout->places[PLACE_DATA];
    const struct place *wal = &layout->places[PLACE_WAL];

    int failed = places_make_one(data->candidate.text, data->present.text, false, err);
    if (!failed)
        failed = places_make_one(wal->candidate.text, wal->present.text, false, err);
    return failed ? failed
                  : places_make_one(layout_beside_data(layout, "scratch").text, data->present.text, false, err);
}

/* Of a shared tablespace only the folder of the next version goes: it was not there when the layout was chosen. */
static int places_remove_data(const struct layout *layout, struct err *err)
{
    int failed = candidate_end_servers(layout->places[PLACE_DATA].candidate.text, err);

    for (const struct place *place = layout->places; place < layout->places + layout->count && !failed; place++) {
        AUTO(folder) folder = { 0 };
        if (!place->candidate.text[0])
            continue;
        if (!place_is_shared(place))
            failed = data_place_remove_own(place->candidate.text, err);
        else if (layout->major != layout->major_was)
            (void)folder_open(&folder, place->present.text, NULL);
        while (!failed && folder_next(&folder))
            if (layout_is_folder_of(folder.name, layout->major))
                failed = data_place_remove_own(folder.path.text, err);
        if (!failed && folder.handle) /* an earlier try may have died before its sync */
            failed = file_sync_dir(place->present.text, err);
    }
    return failed ? failed : data_place_remove_own(layout_parcel(layout).text, err);
}

int places_remove(struct work *work, const struct layout *layout, struct err *err)
{
    struct places places;

    places_describe(work, layout, &places);
    int failed = candidate_end_servers(places.scratch.text, err);
    for (AUTO(folder) folder = folder_of(places.scratch.text); !failed && folder_next(&folder);)
        failed = folder.type == DT_DIR ? candidate_end_servers(folder.path.text, err) : 0;
    if (!failed && layout->generation == 0)
        failed = places_remove_data(layout, err);
    if (!failed)
        failed = data_place_remove_own(layout_beside_data(layout, LAYOUT_OUTER).text, err);
    if (!failed)
        failed = data_place_remove_own(places.scratch.text, err);
    return failed ? failed : tree_remove(places.config.text, 0, err);
}

int places_forget_made(const struct work *work, struct layout *layout, struct err *err)
{
    bool complete = layout->made != 0;

    layout->made = 0;
    return complete ? layout_write(work, layout, err) : 0;
}

int places_find(const struct work *work, struct places *ret, struct err *err)
{
    struct layout *layout;

    int failed = layout_read(work, &layout, err);
    if (failed)
        return failed;
    if (layout->generation != 0 || (work->order.change != 0 && layout->change != work->order.change))
        return err_set(err, ERR_NOT_FOUND, "this node has no candidate of this change");
    places_describe(work, layout, ret);
    return 0;
}

int places_clear(struct work *work, const struct places *places, struct err *err)
{
    struct layout *layout;

    (void)places;
    int failed = layout_read(work, &layout, err);
    if (!failed)
        failed = places_forget_made(work, layout, err);
    if (!failed)
        failed = places_remove_data(layout, err);
    return failed ? failed : places_make(layout, err);
}

int places_tablespace(struct work *work, const struct places *places, uint32_t oid, const char *hint, struct path *ret,
                      struct err *err)
{
    struct layout *layout;
    const struct place *place;

    int failed = layout_read(work, &layout, err);
    if (failed)
        return failed;
    uint64_t count = layout->count;
    failed = layout_find_tablespace(work, layout, oid, hint, &place, err);
    if (!failed && layout->count != count)
        failed = layout_write(work, layout, err);
    if (failed)
        return failed;
    *ret = place_is_shared(place) && !place_travels(layout, place) ? place->named : place->candidate;
    return places_make_one(ret->text, places->data.text, false, err);
}

/* One call for each file system is much faster than one for each of the catalog's files. */
int places_complete(struct work *work, const struct places *places, const struct made *made, struct err *err)
{
    struct layout *layout;
    struct stat found;
    dev_t synced = 0;

    (void)places;
    work_progress("flushing the new data to disk");
    int failed = layout_read(work, &layout, err);
    for (uint64_t i = 0; !failed && i < layout->count; i++) {
        if (stat(layout->places[i].candidate.text, &found) < 0 || (i > 0 && found.st_dev == synced))
            continue;
        synced = found.st_dev;
        failed = file_sync(layout->places[i].candidate.text, FILE_SYSTEM | FILE_IF_THERE, err);
    }
    layout->made = made->id;
    return failed ? failed : layout_write(work, layout, err);
}
