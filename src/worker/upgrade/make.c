/* make.c - the task MAKE: upgrades the stopped primary's directory, and makes the parcel for the standbys. */
#include "worker/upgrade/parts.h"

#include "base/file.h"
#include "base/rand.h"
#include "core/wal/history.h"
#include "pg/files/archive_notes.h"
#include "pg/files/data_directory.h"
#include "pg/files/signal_files.h"
#include "pg/files/wal.h"
#include "worker/backlog.h"
#include "worker/candidate.h"
#include "worker/parcel.h"

int upgrade_complete(struct upgrade *upgrade, const struct made *made, struct err *err)
{
    struct work *work = upgrade->work;
    const struct places *places = &upgrade->places;
    struct wal_point end = { 0 };

    upgrade->places.real = true;
    int failed = candidate_prove(work, places, &end, err);
    if (failed)
        return failed;
    if (end.lsn.at != made->base.lsn.at || end.timeline.no != made->base.timeline.no)
        return err_set(err, ERR_CORRUPT, "the upgraded data does not end where pg_upgrade has left it");
    work_progress("flushing the new data to disk");
    /* One call for a thousand small files. The tables are on disk already, so it does not wait for them. */
    failed = file_sync(places->parcel.text, FILE_SYSTEM, err);
    if (!failed)
        failed = places_complete(work, places, made, err);
    return failed ? failed : parcel_offer(work, made->id, places->parcel.text, NULL, err);
}

/*
 * After an earlier try the old directory has WAL beyond the seal, from the server that pg_upgrade has run on it. No
 * table has changed by that. The first try has seen it at the seal.
 */
static int make_prepare(struct upgrade *upgrade, struct err *err)
{
    struct plan *plan = &upgrade->plan;
    struct control control;

    int failed = plan_load(upgrade, err);
    if (!failed && (plan->seal.at == 0 || plan->seal.at != upgrade->work->order.seal.lsn.at))
        failed = old_directory_check_seal(upgrade->work, CONTROL_SHUT_DOWN, err);
    if (!failed)
        failed = control_read(upgrade->old_data, &control, err);
    if (failed)
        return failed;
    if (control.state != CONTROL_SHUT_DOWN)
        return err_set(err, ERR_REFUSED, "the old server has crashed during pg_upgrade: run the upgrade again");
    bool fresh = plan->fresh;
    plan->fresh = false;
    plan->seal = upgrade->work->order.seal.lsn;
    failed = plan_save(upgrade, err);
    return failed || fresh ? failed : plan_make_candidate(upgrade, false, err);
}

/*
 * pg_upgrade would go back to timeline 1. The next history file would then disown all timelines of the old version,
 * and no earlier backup would be restored from an archive that both share. pg_upgrade never lowers the number.
 */
static int make_take_timeline(const struct upgrade *upgrade, struct err *err)
{
    const struct path program = path_of("%s/pg_resetwal", upgrade->places.bindir.text);
    const struct path first = path_of("%08" PRIX32 "0000000000000000", upgrade->work->order.seal.timeline.no);
    const char *const argv[] = { program.text, "-l", first.text, upgrade->places.data.text, NULL };

    return private_run(upgrade->work, argv, NULL, err);
}

static int make_take_history(const struct upgrade *upgrade, struct err *err)
{
    const char *data = upgrade->places.data.text;
    AUTO(buf) text = { .max = HISTORY_BYTES_MAX };

    struct path path = history_path(upgrade->old_data, upgrade->work->order.seal.timeline);
    int failed = file_read(path.text, &text, err);
    path = history_path(data, upgrade->work->order.seal.timeline);
    if (!failed)
        failed = data_directory_write(data, path.text, text.bytes, text.length, err);
    return failed ? failed : archive_notes_change(data, path_name(path.text), NOTE_NONE, NOTE_DONE, err);
}

static int make_describe(const struct places *places, struct made *made, struct err *err)
{
    struct control control;

    int failed = control_read(places->data.text, &control, err);
    if (failed)
        return failed;
    *made = (struct made){ .id = rand_identity(),
                           .system_identifier = control.system_identifier,
                           .major = places->major,
                           .base.timeline = control.timeline };
    return control_end(places->data.text, &control, &made->base.lsn, err);
}

int upgrade_make(struct work *work, struct err *err)
{
    static struct upgrade upgrade;
    struct made made = { 0 };

    int failed = upgrade_undo(work, err);
    if (!failed)
        failed = upgrade_begin(work, &upgrade, err);
    if (!failed)
        failed = make_prepare(&upgrade, err);
    if (failed)
        return failed;
    const struct timeline timeline = work->order.seal.timeline;
    bool keeps_timeline = timeline.no > 1 && history_exists(upgrade.old_data, timeline);
    host_check_settings(work);
    failed = work_verdict(work, 0, err);
    if (!failed)
        failed = backlog_archive(work, upgrade.old_data, err);
    if (!failed && keeps_timeline)
        failed = make_take_timeline(&upgrade, err);
    if (failed)
        return failed;
    failed = work_verdict(work, old_directory_upgrade(&upgrade, err), err);
    if (!failed && keeps_timeline)
        failed = make_take_history(&upgrade, err);
    if (!failed)
        failed = signal_files_make_standby(upgrade.places.data.text, err);
    if (!failed)
        failed = make_describe(&upgrade.places, &made, err);
    if (!failed)
        failed = freeze_candidate(&upgrade, &made, err);
    if (!failed)
        failed = upgrade_complete(&upgrade, &made, err);
    if (!failed)
        work->result.made = made;
    return failed;
}
