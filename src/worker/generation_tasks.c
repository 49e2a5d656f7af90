/*
 * generation_tasks.c - the tasks DISCARD, SWITCH and FINISH, and the first step of a new candidate. Each first
 * completes a switch that has begun (generation.c).
 */
#include <fcntl.h>

#include "base/file.h"
#include "base/our_file.h"
#include "base/state_file.h"
#include "base/tree.h"
#include "pg/connections/programs.h"
#include "pg/connections/server_signal.h"
#include "pg/files/data_directory.h"
#include "pg/files/generation_file.h"
#include "pg/files/restored.h"
#include "pg/files/volume_stamps.h"
#include "worker/candidate.h"
#include "worker/kept.h"
#include "worker/parcel.h"

int generation_discard(struct work *work, struct err *err)
{
    struct layout *layout;

    int failed = generation_go_on(work, err);
    if (!failed && layout_read(work, &layout, NULL) == 0) {
        failed = places_forget_made(work, layout, err);
        if (!failed)
            failed = candidate_end_servers(layout->places[PLACE_DATA].candidate.text, err);
    }
    if (!failed)
        failed = upgrade_undo(work, err);
    if (!failed)
        failed = restore_undo(work, err);
    if (failed)
        return failed;
    failed = layout_read(work, &layout, err);
    if (failed)
        return failed == -ERR_NOT_FOUND ? 0 : failed;
    failed = places_remove(work, layout, err);
    return failed ? failed : layout_remove(work, err);
}

int places_open(struct work *work, unsigned major, struct places *ret, struct err *err)
{
    struct layout *layout;

    int failed = generation_go_on(work, err);
    if (failed)
        return failed;
    failed = layout_read(work, &layout, err);
    bool known = !failed && layout->change == work->order.change && layout->major == major;
    if (failed == -ERR_NOT_FOUND)
        failed = 0;
    else if (!failed && !known)
        failed = generation_discard(work, err);
    if (failed)
        return failed;
    uint64_t count = known ? layout->count : 0;
    failed = known ? layout_add_tablespaces(work, layout, err) : layout_choose(work, major, layout, err);
    if (!failed && !known) /* a state directory that was set aside has known what lies there */
        failed = places_remove(work, layout, err);
    if (!failed && layout->count != count)
        failed = layout_write(work, layout, err);
    if (failed)
        return failed;
    places_describe(work, layout, ret);
    return places_make(layout, err);
}

/* As daemon/membership/identity.c writes it. */
static int switch_write_identity(const struct work *work, const char *directory, struct err *err)
{
    const struct path text = text_of(
        "cluster %" PRIx64 "\nnode %" PRIx32 "\ndirectory %" PRIx64 "\nlabel %" PRIx64 "\n", work->order.cluster_id,
        (uint32_t)work->config.node_id, work->order.directory.no, restored_hash_label(directory));

    /* A backup may have brought the record of its original's volumes. */
    int failed = volume_stamps_forget(directory, err);
    if (!failed)
        failed = state_file_write(path_of("%s/raftmgr.id", directory).text, text.text, NULL, err);
    data_directory_adapt_modes(directory);
    return failed;
}

static bool switch_has_candidate(const struct work *work, struct layout **ret)
{
    return layout_read(work, ret, NULL) == 0 && (*ret)->made != 0 && (*ret)->made == work->order.made.id &&
           work->order.directory.no != 0 &&
           programs_major((*ret)->places[PLACE_DATA].candidate.text) == work->order.made.major;
}

/* A control file begins with the system identifier. */
static bool switch_finds_foreign_data(const struct work *work)
{
    char bytes[sizeof(uint64_t) + 1];
    const struct path control = path_of("%s/global/pg_control", work->config.data_directory);
    bool foreign = file_read_start(AT_FDCWD, control.text, bytes, sizeof bytes) == sizeof(uint64_t);

    for (uint32_t i = 0; i < work->order.branch_count; i++)
        foreign = foreign && memcmp(bytes, &work->order.branches[i].system_identifier, sizeof(uint64_t)) != 0;
    return foreign;
}

/*
 * The new server will change the files that the parcel shares with it, so a delayed standby needs a copy. That has its
 * name only when it is whole, and stays until FINISH. Writes do not wait for room: another node may have some.
 */
static int switch_keep_parcel(struct work *work, const struct layout *layout, const struct places *places,
                              struct err *err)
{
    const struct path draft = path_of("%s" FILE_DRAFT, places->parcel.text);
    const struct path kept = layout_parcel(layout);
    int failed = 0;

    if (work->order.none_late || !file_exists(places->parcel.text))
        return 0;
    if (!file_exists(kept.text)) {
        work_progress("keeping the new files for the delayed standbys");
        failed = tree_copy(places->parcel.text, draft.text, 0, NULL, err);
        if (!failed)
            failed = file_sync(draft.text, FILE_SYSTEM, err);
    }
    if (failed)
        return failed == -ERR_NO_SPACE ? tree_remove(draft.text, 0, err) : failed;
    failed = file_rename(draft.text, kept.text, FILE_IF_THERE | FILE_SYNC, err);
    return failed ? failed : parcel_offer(work, work->order.made.id, kept.text, NULL, err);
}

static int switch_prepare(struct work *work, struct layout **ret, struct err *err)
{
    struct places places;
    bool has_data = switch_has_candidate(work, ret);

    int failed = has_data ? layout_add_tablespaces(work, *ret, err) : generation_discard(work, err);
    if (!failed && !has_data)
        failed = places_open(work, work->order.made.major, &places, err);
    if (failed)
        return failed;
    struct layout *layout = *ret;
    places_describe(work, layout, &places);
    failed = layout_check_free(work, layout, err);
    if (!failed)
        failed = candidate_stop(work, &places, err);
    if (!failed)
        failed = places_copy_own(work, layout, err);
    if (!failed && has_data)
        failed = switch_write_identity(work, places.data.text, err);
    if (!failed && has_data)
        failed = switch_keep_parcel(work, layout, &places, err);
    layout->has_data = has_data;
    layout->foreign = switch_finds_foreign_data(work);
    layout->made = work->order.made.id;
    layout->system = work->order.made.system_identifier;
    layout->generation = work->order.generation;
    return failed;
}

/*
 * After a completed switch, the data is the candidate only if it has the candidate's identity. A late mount may have
 * put the former data in its place, and an election of that data would undo a restore (G9.5).
 */
static int switch_recognize_candidate(struct work *work, struct err *err)
{
    AUTO(buf) text = { 0 };
    uint64_t directory = 0;

    int failed = state_file_read(our_file_path(OUR_FILE_ID, work->config.data_directory).text, &text, err);
    work->result.has_candidate =
        !failed && state_file_number(&text, "directory", &directory) && directory == work->order.directory.no;
    return failed == -ERR_NOT_FOUND ? 0 : failed;
}

int generation_switch(struct work *work, struct err *err)
{
    static struct generation_file file;
    struct layout *layout;

    if (work->order.generation == 0 || work->order.made.major == 0)
        return err_set(err, ERR_USAGE, "a switch needs a generation and its version");
    int failed = generation_go_on(work, err);
    if (!failed)
        failed = generation_file_read(work->config.state_directory, &file, err);
    if (failed)
        return failed;
    if (file.no == work->order.generation && file.made == work->order.made.id) {
        bool has_data = file.has_data && programs_major(work->config.data_directory) != 0;
        return has_data ? switch_recognize_candidate(work, err) : 0;
    }
    if (server_signal(work->config.data_directory, 0, NULL) > 0)
        return err_set(err, ERR_REFUSED, "PostgreSQL still runs in '%s': stop it", work->config.data_directory);
    failed = switch_prepare(work, &layout, err);
    if (!failed)
        failed = layout_write(work, layout, err);
    if (failed)
        return failed;
    work->result.has_candidate = layout->has_data;
    return generation_complete(work, layout, err);
}

int generation_finish(struct work *work, struct err *err)
{
    int failed = generation_go_on(work, err);
    return failed ? failed : kept_finish(work, err);
}
