/*
 * confirm_backup.c - an operator has a base backup that needs no WAL of a gap, and no file that the archive refuses:
 * `rmctl archive confirm-backup`.
 *
 * The primary alone keeps the archive's mark, and the others hear of it. If it is lost first, the warning comes back.
 * The position keeps the statement from covering damage that has come about since.
 */
#include "control/request.h"

#include "core/wal/archive.h"
#include "core/words/units.h"

struct confirm_backup {
    char position[NAME_SIZE];
    bool dry_run;
};

static const struct argument confirm_backup_arguments[] = {
    { ARGUMENT(confirm_backup, position, TEXT), .needed = true },
    { ARGUMENT(confirm_backup, dry_run, FLAG) },
    { .name = NULL },
};

static bool confirm_backup_is_primary(struct request *request)
{
    const struct manager_snapshot seen = manager_snapshot(request->control->manager);
    const struct member *primary = cluster_member(seen.cluster, seen.cluster->primary.node_id);

    if (primary && primary->node_id != seen.node->node_id) {
        request_refuse(request, ERR_REFUSED, "run this command on the primary", "node \"%s\" is the primary",
                       primary->name);
        return false;
    }
    request_wait(request, "this node to run as the primary, and to take over the archive");
    return manager_serves_writes(request->control->manager, request->now_us) && !seen.node->pg.from_files &&
           !archive_is_unclaimed(&seen.node->pg);
}

static void confirm_backup_step(struct request *request)
{
    const struct confirm_backup *task = request->task;
    struct err err = { 0 };
    struct lsn begin;

    if (!lsn_from_text(task->position, &begin)) {
        request_refuse(request, ERR_USAGE, "\"rmctl status\" reports the position",
                       "the argument is not a position in the WAL, such as 0/5000000");
        return;
    }
    if (!request_knows_cluster(request) || !confirm_backup_is_primary(request))
        return;
    const struct pg_status *pg = &manager_snapshot(request->control->manager).node->pg;
    struct lsn sound = archive_is_damaged(pg) ? archive_is_sound_from(&pg->wal.archive.mark) : (struct lsn){ 0 };
    const struct label sound_text = lsn_to_text(sound);
    if (begin.at < sound.at) {
        request_refuse(request, ERR_REFUSED, "take a new base backup, and look at \"rmctl status\" again",
                       "a restore needs a base backup that begins at %s or later", sound_text.text);
    } else if (sound.at != 0 && !task->dry_run && manager_confirm_backup(request->control->manager, begin, &err) < 0) {
        request_fail(request, &err, NULL);
    } else {
        request->control->wake(request->control->ctx);
        request_answer(request, json_pack("{s:b, s:s?}", "changed", sound.at != 0 && !task->dry_run, "sound_from",
                                          sound.at != 0 ? sound_text.text : NULL));
    }
}

const struct request_kind requests_confirm_backup[] = {
    { .name = "confirm_backup",
      .needs_primary = true,
      .timeout_ms = REQUEST_QUICK_MS,
      .arguments = confirm_backup_arguments,
      .task_size = sizeof(struct confirm_backup),
      .step = confirm_backup_step },
    { .name = NULL },
};
