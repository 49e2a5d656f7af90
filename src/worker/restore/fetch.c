/*
 * fetch.c - WORK_FETCH: chooses the branch of history that has the target, and the newest backup that leads there.
 *
 * No list of backups says where a restore point is. So for a name, earlier backups and branches are tried in turn. An
 * earlier backup also stands in for a damaged one, but not in a drill.
 */
#include <fcntl.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/text.h"
#include "pg/connections/programs.h"
#include "worker/restore/recovery.h"

#define COPIES_MAX 6 /* of backups, in one search */

struct search {
    struct restore *restore;
    const struct past_branch *branch; /* NULL: any system, and the newest timeline of its archive */
    struct lsn present;
    unsigned copies;
    bool blind;     /* the backups may be of another system, so their timelines say nothing */
    struct err why; /* the best reason so far why the target was not reached */
};

static const struct past_branch *fetch_present_branch(const struct work_order *order)
{
    return order->branch_count > 0 ? &order->branches[order->branch_count - 1] : NULL;
}

/* The WAL of another system has the same names. */
static void fetch_find_own_wal(struct restore *restore)
{
    const char *own = restore->work->config.data_directory;
    uint64_t system = restore->copy.backup.system_identifier;
    struct control control;
    bool same = control_read(own, &control, NULL) == 0 && (system == 0 || system == control.system_identifier);

    restore->copy.own_data = path_of("%s", same ? own : "");
}

/* Sets copy.follows. ERR_STALE: this point is not on that timeline. Before the copy is made, nothing may be known. */
static int fetch_choose_timeline(struct search *search, struct wal_point from, struct err *err)
{
    struct restore *restore = search->restore;
    struct copy *copy = &restore->copy;

    fetch_find_own_wal(restore);
    copy->follows = restore->work->order.wish.timeline;
    if (copy->follows.no == 0 && search->branch)
        copy->follows = search->branch->timeline;
    restore->guesses = copy->follows.no == 0;
    if (from.timeline.no == 0)
        return 0;
    if (restore->guesses)
        (void)branches_newest(restore, from.timeline, &copy->follows);
    int failed = from.timeline.no > copy->follows.no ? -ERR_STALE
                                                     : branches_read(restore, copy->follows, &restore->descent, err);
    if (failed == -ERR_NOT_FOUND && from.timeline.no == copy->follows.no)
        copy->follows.no = 0; /* it began before the archive */
    if (failed == -ERR_NOT_FOUND)
        return copy->follows.no == 0 || copy->stage == COPY_NONE ? 0 : -(int)(err->code = ERR_REFUSED);
    if (failed || branches_contain(&restore->descent, from))
        return failed;
    return restore->guesses ? branches_refuse(restore, from, err) : -ERR_STALE;
}

static bool fetch_may_lead_to_target(const struct search *search, const struct backup *backup)
{
    const struct change_wish *wish = &search->restore->work->order.wish;

    if (search->branch && backup->system_identifier && backup->system_identifier != search->branch->system_identifier)
        return false;
    if (wish->target_kind == TARGET_LSN)
        return wish->target_lsn.at >= lsn_max(backup->begin.lsn, backup->end).at;
    return wish->target_kind != TARGET_TIME || wish->target_us >= backup->ended_us;
}

/* The log tells a drill which timeline to follow. A restore on new hosts has no log, and may have to ask. */
static void fetch_warn_of_histories(const struct restore *restore, struct timeline newest)
{
    struct timeline own = restore->descent.timeline;

    if (newest.no != own.no || branches_check_single(restore, NULL) < 0)
        work_note(restore->work,
                  CHANGE_WARNING "The archive has two histories, so a restore on new hosts needs --timeline %" PRIu32
                                 ".",
                  own.no);
}

static int fetch_replay(struct search *search, struct wal_point from, struct err *err)
{
    struct restore *restore = search->restore;
    struct copy *copy = &restore->copy;
    const struct work_order *order = &restore->work->order;
    struct timeline real;

    copy->stage = COPY_UNPACKED;
    copy->wish = order->wish;
    restore->shortfall[0] = '\0';
    int failed = fetch_choose_timeline(search, from, err);
    if (!failed && restore->guesses)
        failed = branches_check_single(restore, err);
    if (failed)
        return failed;
    bool is_present = search->branch && search->branch == fetch_present_branch(order) &&
                      (order->wish.timeline.no == 0 || order->wish.timeline.no == search->branch->timeline.no);
    if (order->wish.drill && !is_present)
        return err_set(err, ERR_REFUSED, "%s is not of the cluster's present data: take a new backup",
                       path_brief(copy->backup.name, 100).text);
    if (is_present && search->present.at == 0)
        search->present = reach_mark_present(restore->work, !copy->own_data.text[0]);
    restore->present = is_present ? search->present : (struct lsn){ 0 };
    copy->timeline_seen = branches_newest(restore, restore->descent.timeline, &real);
    if (order->wish.drill && copy->follows.no != 0)
        fetch_warn_of_histories(restore, real);
    copy->until_us = order->wish.target_kind == TARGET_TIME ? order->wish.target_us : 0;
    failed = places_configure(restore->work, &restore->places, err);
    if (!failed)
        failed = branches_save(restore, err);
    if (!failed)
        failed = copy_save(restore, COPY_UNPACKED, err);
    if (!failed)
        failed = replay_to_target(restore, err);
    if (failed)
        return failed;
    if (restore->work->result.last_commit_us != 0)
        copy->until_us = restore->work->result.last_commit_us;
    supply_warn_of_damage(restore);
    reach_judge_system(restore);
    return copy_save(restore, COPY_AT_TARGET, err);
}

/* The candidate of an earlier FETCH serves, unless it is beyond the target, or a drill has not synced it. ERR_STALE
 * otherwise. */
static int fetch_go_on(struct search *search, const struct copy *earlier, struct err *err)
{
    struct restore *restore = search->restore;
    const struct change_wish *wish = &restore->work->order.wish;
    struct control control;

    if (earlier->stage == COPY_NONE || earlier->wish.drill || earlier->segment_bytes == 0 ||
        strcmp(earlier->wish.backup, wish->backup) != 0 || earlier->wish.from_delayed != wish->from_delayed ||
        !fetch_may_lead_to_target(search, &earlier->backup) ||
        (wish->target_kind == TARGET_TIME && (earlier->until_us == 0 || wish->target_us < earlier->until_us)))
        return -ERR_STALE;
    int failed = candidate_stop(restore->work, &restore->places, err);
    /* It must have become consistent, so PostgreSQL has synced its files. And nobody may have promoted it. */
    if (failed || control_read(restore->places.data.text, &control, NULL) < 0 ||
        (control.state != CONTROL_SHUT_DOWN_IN_RECOVERY && control.state != CONTROL_ARCHIVE_RECOVERY) ||
        control.minimum.at == 0 || control.backup_start.at != 0 ||
        (wish->target_kind == TARGET_LSN && wish->target_lsn.at < control.minimum.at))
        return failed ? failed : -ERR_STALE;
    const struct archive_reader archive = restore->copy.archive;
    restore->copy = *earlier;
    if (supply_knows_archive(&archive))
        restore->copy.archive = archive;
    failed = fetch_replay(search, (struct wal_point){ control.minimum_timeline, control.minimum }, err);
    /* A later backup may begin behind the hole. */
    for (size_t i = 0; i < restore->backup_count && !failed && restore->shortfall[0]; i++) {
        const struct backup *other = &restore->backups[i];
        if (other->ended_us > earlier->backup.ended_us && fetch_may_lead_to_target(search, other) &&
            (other->begin.lsn.at == 0 || other->begin.lsn.at > restore->copy.base.lsn.at))
            return -ERR_STALE;
    }
    return failed == -ERR_NOT_FOUND && wish->target_kind == TARGET_NAME ? -ERR_STALE : failed;
}

/* A command does not say which version its backup has, until it has run. */
static int fetch_unpack(struct restore *restore, struct err *err)
{
    struct backup *backup = &restore->copy.backup;
    unsigned major = backup->major ? backup->major : programs_major(restore->work->config.data_directory);
    char bindir[PATH_SIZE];
    int failed = 0;

    if (major == 0 && (failed = programs_find(restore->work->config.bindir, "", bindir, err)) == 0)
        failed = programs_version(bindir, &major, err);
    for (unsigned tries = 0; tries < 2 && !failed; tries++) {
        failed = places_open(restore->work, major, &restore->places, err);
        failed = failed ? failed : source_unpack(restore, err);
        if (failed || programs_major(restore->places.data.text) == major)
            break;
        major = programs_major(restore->places.data.text);
    }
    return failed == -ERR_NOT_FOUND ? -(int)(err->code = ERR_REFUSED) : failed;
}

/* For a source that does not say of which system its backups are. False: this one had ended before the target. */
static bool fetch_find_system(struct search *search, uint64_t system)
{
    const struct work_order *order = &search->restore->work->order;
    const struct past_branch *found = NULL;

    for (const struct past_branch *at = order->branches; at <= fetch_present_branch(order); at++)
        if (at->system_identifier == system && (!found || found < search->branch))
            found = at;
    bool serves = !found || found >= search->branch || order->wish.backup[0];
    search->branch = found;
    return serves;
}

/* ERR_STALE: the search goes on. */
static int fetch_pass_over(struct search *search, struct backup *backup, struct err *err)
{
    struct work *work = search->restore->work;

    backup->unusable = true;
    (void)err_wrap(err, "backup '%s' cannot be used", path_brief(path_name(backup->name), 80).text);
    if (work->order.wish.drill || search->restore->backup_count == 1)
        return -(int)err->code;
    work_note(work, CHANGE_WARNING "%s", err->text);
    if (search->why.code == ERR_OK)
        search->why = *err;
    return -ERR_STALE;
}

static int fetch_try(struct search *search, struct backup *backup, struct err *err)
{
    struct restore *restore = search->restore;
    const struct source *source = restore->source;
    struct copy *copy = &restore->copy;

    if (backup->unusable || !fetch_may_lead_to_target(search, backup))
        return -ERR_STALE;
    int failed = source->describe ? source->describe(restore, backup, err) : 0;
    *copy = (struct copy){ .backup = *backup, .wish = restore->work->order.wish, .archive = copy->archive };
    if (source->name_archive)
        (void)text_print(copy->source, sizeof copy->source, "%s's backup ", source->name);
    if (!failed && !fetch_may_lead_to_target(search, backup))
        return -ERR_STALE;
    if (!failed && !search->blind)
        failed = fetch_choose_timeline(search, backup->begin, err);
    if (failed)
        return failed;
    search->copies++;
    if (backup->has_bad_pages && copy->wish.drill)
        return err_set(err, ERR_BACKUP, "%s has met pages with wrong checksums in backup %s", source->name,
                       backup->name);
    if (backup->has_bad_pages)
        work_note(restore->work, CHANGE_WARNING "%s has met pages with wrong checksums in backup %s.", source->name,
                  backup->name);
    if (copy->wish.dry_run) {
        work_note(restore->work, "The restore would begin with %s%s.", copy->source, backup->name);
        return 0;
    }
    failed = fetch_unpack(restore, err);
    if (failed == -ERR_COMMAND || failed == -ERR_BACKUP || failed == -ERR_CORRUPT)
        return fetch_pass_over(search, backup, err);
    if (failed)
        return failed;
    struct search own = *search;
    if (backup->system_identifier == 0 && own.branch && !fetch_find_system(&own, copy->backup.system_identifier))
        return -ERR_STALE;
    return fetch_may_lead_to_target(&own, &copy->backup) ? fetch_replay(&own, copy->backup.begin, err) : -ERR_STALE;
}

/* ERR_STALE or ERR_NOT_FOUND: the target is not on this branch, or no backup leads there. */
static int fetch_search_branch(struct search *search, struct err *err)
{
    struct restore *restore = search->restore;
    int failed = -ERR_STALE;

    for (size_t i = 0; i < restore->backup_count && search->copies < COPIES_MAX; i++) {
        failed = fetch_try(search, &restore->backups[i], err);
        if (failed == -ERR_NOT_FOUND)
            search->why = *err;
        /* The restore point may lie behind the hole, and an earlier one may have the same name. */
        if (failed == -ERR_NOT_FOUND && restore->shortfall[0] && restore->present.at != 0)
            return -(int)(err->code = ERR_BACKUP);
        if (failed == -ERR_NOT_FOUND && restore->shortfall[0])
            work_note(restore->work, CHANGE_WARNING "the WAL after '%s' breaks off, and may hide that restore point.",
                      path_brief(path_name(restore->copy.backup.name), 80).text);
        if (failed != -ERR_STALE && (failed != -ERR_NOT_FOUND || restore->work->order.wish.target_kind != TARGET_NAME))
            break;
    }
    return failed;
}

static bool fetch_has_backup_of(const struct restore *restore, const struct past_branch *branch)
{
    for (size_t i = 0; i < restore->backup_count; i++)
        if (restore->backups[i].system_identifier == 0 ||
            restore->backups[i].system_identifier == branch->system_identifier)
            return true;
    return false;
}

/*
 * The branch on which the cluster was at the target. A cluster that was founded for a restore has had another system
 * before, of which there is no backup. NULL: no backup is of this cluster.
 */
static const struct past_branch *fetch_first_branch(const struct restore *restore)
{
    const struct work_order *order = &restore->work->order;
    const struct past_branch *present = fetch_present_branch(order);

    for (const struct past_branch *at = order->branches; present && at <= present; at++)
        if ((at == present || (order->wish.target_kind == TARGET_TIME && order->wish.target_us < at->ended_us)) &&
            fetch_has_backup_of(restore, at))
            return at;
    for (const struct past_branch *at = present; at && at >= order->branches; at--)
        if (fetch_has_backup_of(restore, at))
            return at;
    return NULL;
}

/*
 * The log has the ends of the last generations only. A target in the oldest of them may really lie in an earlier one,
 * whose last WAL a restore has abandoned.
 */
bool fetch_may_miss_generation(const struct work_order *order)
{
    const struct change_wish *wish = &order->wish;

    if (order->generation <= PAST_BRANCHES_MAX || wish->timeline.no != 0 || wish->target_kind == TARGET_LATEST)
        return false;
    return wish->target_kind != TARGET_TIME || wish->target_us < order->branches[0].ended_us;
}

static int fetch_refuse(const struct search *search, struct err *err)
{
    const struct restore *restore = search->restore;

    if (search->why.code != ERR_OK)
        return err_set(err, ERR_REFUSED, "%s", search->why.text);
    if (restore->work->order.wish.from_delayed)
        return err_set(err, ERR_REFUSED,
                       "the delayed standby has passed the target: restore from a backup, without --from");
    return err_set(
        err, ERR_REFUSED,
        "no backup is from before the target and on its timeline%s%s: name a later target, or another backup "
        "by --backup",
        restore->backups[restore->backup_count - 1].ended_us ? ", and the oldest is of " : "",
        restore->backups[restore->backup_count - 1].ended_us
            ? clock_wall_text(restore->backups[restore->backup_count - 1].ended_us).text
            : "");
}

static int fetch_search(struct restore *restore, const struct copy *earlier, struct err *err)
{
    const struct work_order *order = &restore->work->order;
    struct search search = { .restore = restore, .branch = fetch_first_branch(restore) };
    bool is_unique = order->wish.target_kind <= TARGET_TIME || order->wish.timeline.no != 0;

    if (search.branch && search.branch->ended_us != 0 &&
        ((order->wish.target_kind == TARGET_LATEST && !order->wish.backup[0]) ||
         (order->wish.target_kind == TARGET_TIME && order->wish.target_us >= search.branch->ended_us)))
        return err_set(err, ERR_REFUSED,
                       "all backups are from before the last upgrade or restore, and cannot reach the target: name an "
                       "earlier time, or a newer backup by --backup");
    if (order->wish.drill && !supply_knows_archive(&restore->copy.archive)) {
        (void)err_set(err, ERR_REFUSED, "no way to the WAL archive is known here: set restore_command in raftmgr.conf");
        return source_lacks_backups(restore, err);
    }
    if (fetch_may_miss_generation(order))
        work_note(restore->work,
                  CHANGE_WARNING "The cluster remembers only its last %d earlier generations. If the target is from "
                                 "before those, name its timeline with --timeline.",
                  PAST_BRANCHES_MAX);
    /* The archiver has its time while the backup is unpacked. */
    if (order->wish.drill && (search.present = reach_mark_present(restore->work, true)).at == 0)
        return err_set(err, ERR_REFUSED, "the primary takes no commit from this node: see \"rmctl status\"");
    int failed = fetch_go_on(&search, earlier, err);
    if (failed == -ERR_NOT_FOUND)
        search.why = *err;
    if (failed == -ERR_STALE)
        failed = fetch_search_branch(&search, err);
    search.blind = failed == -ERR_STALE && search.copies == 0 && restore->backups[0].system_identifier == 0;
    if (search.blind)
        failed = fetch_search_branch(&search, err);
    while ((failed == -ERR_STALE || failed == -ERR_NOT_FOUND) && !is_unique && search.branch &&
           search.branch > order->branches) {
        search.branch--;
        failed = fetch_search_branch(&search, err);
    }
    return failed == -ERR_STALE || failed == -ERR_NOT_FOUND ? fetch_refuse(&search, err) : failed;
}

/* A further target is looked for where the last one was found. */
static void fetch_inherit_backup(struct restore *restore)
{
    struct change_wish *wish = &restore->work->order.wish;

    if (!wish->backup[0] && !wish->from_delayed &&
        file_read_start(AT_FDCWD, copy_scratch(restore, "named").text, wish->backup, sizeof wish->backup) > 0)
        work_note(restore->work, "The last --backup still applies: %s. --cancel forgets it.", wish->backup);
}

static int fetch_end(struct restore *restore, struct err *err)
{
    const struct change_wish *wish = &restore->work->order.wish;

    if (wish->dry_run)
        return 0;
    notes_write(restore);
    return wish->drill
               ? drill_check(restore, err)
               : file_replace(copy_scratch(restore, "named").text, wish->backup, strlen(wish->backup), 0600, err);
}

/* It would follow the archive for ever. And the running server needs the room more. */
static void fetch_give_up(struct restore *restore)
{
    if (source_check_full(&restore->places, NULL) == 0) {
        (void)candidate_stop(restore->work, &restore->places, NULL);
        return;
    }
    (void)places_clear(restore->work, &restore->places, NULL);
    (void)copy_save(restore, COPY_NONE, NULL);
}

/* A command that is too long is the reason for a refusal only if no other command reads the archive. */
static int fetch_find_source(struct restore *restore, struct err *err)
{
    const struct archive_reader *archive = &restore->copy.archive;

    int failed = source_find(restore, err);
    if (!failed && restore->source->name_archive)
        restore->source->name_archive(restore);
    if (archive->restore_command[0] || restore->work->order.wish.from_delayed ||
        archive_reader_check(archive, err) == 0)
        return failed;
    err->code = ERR_REFUSED;
    return source_lacks_backups(restore, err);
}

int restore_fetch(struct work *work, struct err *err)
{
    static struct restore restore;
    struct copy earlier = { 0 };

    restore.work = work;
    bool has_copy = copy_open(&restore, NULL) == 0;
    int failed = has_copy ? copy_withdraw(&restore, err) : 0;
    /* If this task fails, the copy must not be committed in place of the one that was asked for. */
    if (!failed && has_copy && restore.copy.stage > COPY_UNPACKED)
        failed = copy_save(&restore, COPY_UNPACKED, err);
    if (has_copy)
        fetch_inherit_backup(&restore);
    earlier = restore.copy;
    restore.copy = (struct copy){ 0 };
    supply_learn(&restore, &work->config);
    if (!failed)
        failed = fetch_find_source(&restore, err);
    if (!failed && work->order.wish.target_kind == TARGET_TIME && work->order.wish.target_us > clock_wall_us())
        failed = err_set(err, ERR_REFUSED, "the target is in the future: check its time zone, or restore to latest");
    if (!failed)
        failed = fetch_search(&restore, &earlier, err);
    if (!failed)
        failed = fetch_end(&restore, err);
    if (failed && restore.copy.stage != COPY_NONE)
        fetch_give_up(&restore);
    return failed;
}
