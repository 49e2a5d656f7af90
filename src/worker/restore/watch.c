/*
 * watch.c - WORK_BACKUPS: asks the backup tool which backups it has, and how far their WAL leads. It changes nothing.
 *
 * The first and the last file of an archive prove nothing about those between them: a retention or a lost disk may have
 * left holes. So the segments are followed by their names, along the primary's history. The time of a file says when it
 * was archived, which may be long after it was written. So the end is the time of the last transaction in that WAL.
 */
#include <stdlib.h>

#include "base/file.h"
#include "base/our_file.h"
#include "base/text.h"
#include "core/problems/backup_watch.h"
#include "pg/connections/programs.h"
#include "pg/files/control.h"
#include "pg/files/wal_records.h"
#include "worker/restore/recovery.h"

#define FOLLOWED_MAX 1000000 /* segments for one question to the tool */
#define SEARCHED_MAX 4       /* segments, from the end, for a commit */

struct watch {
    struct restore *restore;
    const struct past_branch *present;
    unsigned major;
    struct backup_answer answer;
};

static void watch_put_line(void *ctx, const char *word)
{
    (void)ctx;
    (void)printf("%.*s\n", (int)strcspn(word, "\n"), word);
}

static void watch_tell(struct watch *watch, enum backup_stage stage)
{
    watch->answer.stage = stage;
    backup_answer_write(&watch->answer, watch_put_line, NULL);
    (void)fflush(stdout);
}

/* In the order of source_find(). */
static const struct source *watch_find_source(struct restore *restore)
{
    if (restore->work->config.clone.barman_host[0])
        return &source_barman;
    if (pgbackrest_is_named(restore))
        return &source_pgbackrest;
    return barman_learn_host(restore) ? &source_barman : NULL;
}

/* A restore may use the usual home at the same time. The log has only the messages of the last question. */
static int watch_open(struct watch *watch, struct err *err)
{
    struct work *work = watch->restore->work;
    struct control control = { 0 };

    work->home = our_file_numbered(OUR_FILE_BACKUPS, work->config.runtime_directory, work->config.node_id);
    int failed = file_exists(work->home.text) ? 0 : file_make_directory(work->home.text, 0700, err);
    if (!failed)
        failed = file_drop(path_of("%s/log", work->home.text).text, err);
    if (!failed)
        failed = control_read_whole(work->config.data_directory, &control, err);
    watch->major = programs_major(work->config.data_directory);
    watch->restore->copy.segment_bytes = control.segment_bytes;
    watch->restore->copy.backup.system_identifier = watch->present->system_identifier;
    watch->restore->copy.own_data = path_of("%s", work->config.data_directory);
    return failed;
}

/* From this node's own file. A delayed standby may lack that, and then asks the archive. */
static int watch_read_history(struct watch *watch, struct err *err)
{
    struct restore *restore = watch->restore;
    const struct archive_reader archive = restore->copy.archive;

    restore->copy.archive = (struct archive_reader){ 0 };
    int failed = branches_read(restore, watch->present->timeline, &restore->descent, NULL);
    restore->copy.archive = archive;
    if (failed)
        failed = branches_read(restore, watch->present->timeline, &restore->descent, NULL);
    if (failed)
        return err_set(err, ERR_NOT_FOUND, "neither this node nor the archive has the history of timeline %" PRIu32,
                       watch->present->timeline.no);
    return 0;
}

/* -- the backups -- */

static bool watch_is_of_cluster(const struct work_order *order, const struct backup *backup)
{
    for (uint32_t i = 0; i < order->branch_count; i++)
        if (backup->system_identifier == 0 || backup->system_identifier == order->branches[i].system_identifier)
            return true;
    return false;
}

/* Sets `unusable` unless the backup leads to the present data. Barman is asked once for each. */
static int watch_judge(struct watch *watch, struct backup *backup, struct err *err)
{
    struct restore *restore = watch->restore;
    const bool is_described = !restore->source->describe || backup->major != 0;

    int failed = is_described ? 0 : restore->source->describe(restore, backup, err);
    const struct wal_point end = { backup->begin.timeline, lsn_max(backup->begin.lsn, backup->end) };
    backup->unusable =
        (backup->system_identifier != 0 && backup->system_identifier != watch->present->system_identifier) ||
        backup->major != watch->major || !branches_contain(&restore->descent, end);
    return failed;
}

static int watch_list_repository(struct watch *watch, const struct repository *found, struct err *err)
{
    struct restore *restore = watch->restore;
    struct backup_repository *repository = &watch->answer.repositories[watch->answer.repository_count++];
    int64_t *ended_us = calloc(restore->backup_count + 1, sizeof *ended_us);
    size_t count = 0;
    int failed = 0;

    assert(ended_us); /* out of memory */
    repository->number = found->number;
    (void)text_copy(repository->error, sizeof repository->error, found->error);
    for (size_t i = 0; i < restore->backup_count && !failed && !found->error[0]; i++) {
        struct backup *backup = &restore->backups[i];
        if (backup->repository != found->number || !watch_is_of_cluster(&restore->work->order, backup))
            continue;
        ended_us[count++] = backup->ended_us;
        if (repository->last_us != 0)
            continue;
        failed = watch_judge(watch, backup, err);
        repository->last_us = backup->unusable ? 0 : backup->ended_us;
    }
    repository->rhythm = backup_rhythm_find(ended_us, count);
    free(ended_us);
    return failed;
}

/* For a restore, a repository without backups is an error. Here it is an answer. */
static int watch_list(struct watch *watch, struct err *err)
{
    struct restore *restore = watch->restore;
    size_t unread = 0;

    int failed = restore->source->list(restore, err);
    if (restore->repository_count == 0)
        return failed ? failed : err_set(err, ERR_COMMAND, "it names no repository");
    if (restore->repository_count > REPOSITORIES_MAX)
        return err_set(err, ERR_TOO_BIG, "it has more than %d repositories", REPOSITORIES_MAX);
    for (size_t i = 0; i < restore->repository_count; i++)
        unread += restore->repositories[i].error[0] != '\0';
    if (unread == restore->repository_count)
        return err_set(err, ERR_COMMAND, "%s", restore->repositories[0].error);
    /* barman-wal-restore would disturb the files that it has fetched ahead for the server. */
    if (restore->source == &source_barman)
        restore->copy.archive = (struct archive_reader){ 0 };
    restore->source->name_archive(restore);
    failed = restore->backup_count > 0 ? watch_read_history(watch, err) : 0;
    for (size_t i = 0; i < restore->repository_count && !failed; i++)
        failed = watch_list_repository(watch, &restore->repositories[i], err);
    return failed;
}

/* -- their WAL -- */

static struct lsn watch_floor(const struct watch *watch, struct lsn at)
{
    return (struct lsn){ at.at - at.at % watch->restore->copy.segment_bytes };
}

/* Moves `at` over the segments that the archive has without a hole, but not beyond `until`. */
static int watch_follow(struct watch *watch, struct lsn *at, struct lsn until, struct err *err)
{
    struct restore *restore = watch->restore;
    const uint64_t bytes = restore->copy.segment_bytes;

    while (at->at < until.at) {
        const struct timeline timeline = branches_timeline_at(&restore->descent, (struct lsn){ at->at + bytes });
        const struct lsn fork = watch_floor(watch, branches_end_of(&restore->descent, timeline));
        const uint64_t left = ((fork.at < until.at ? fork.at : until.at) - at->at) / bytes;
        const uint64_t most = left < FOLLOWED_MAX ? left : FOLLOWED_MAX;
        uint64_t count = 0;
        int failed = restore->source->count_wal(restore, (struct wal_point){ timeline, *at }, most, &count, err);
        at->at += count * bytes;
        if (failed || count == 0 || count < most)
            return failed;
    }
    return 0;
}

/* The newest backup that has its own WAL decides how far a restore can go. *ret stays NULL if there is none. */
static int watch_find_newest(struct watch *watch, struct backup **ret, struct err *err)
{
    struct restore *restore = watch->restore;

    for (size_t i = 0; i < restore->backup_count && !*ret; i++) {
        struct backup *backup = &restore->backups[i];
        int failed = watch_judge(watch, backup, err);
        if (!failed && backup->unusable)
            continue;
        if (!failed && backup->begin.lsn.at == 0)
            failed = err_set(err, ERR_COMMAND, "this version does not say where a backup begins");
        watch->answer.reach = watch_floor(watch, backup->begin.lsn);
        if (!failed)
            failed = watch_follow(watch, &watch->answer.reach, watch_floor(watch, (struct lsn){ UINT64_MAX }), err);
        if (failed)
            return failed;
        if (watch->answer.reach.at >= lsn_max(backup->begin.lsn, backup->end).at)
            *ret = backup;
    }
    return 0;
}

/* The oldest backup whose WAL leads to the newest one. */
static int watch_find_from(struct watch *watch, const struct backup *newest, struct err *err)
{
    struct restore *restore = watch->restore;
    const struct lsn until = watch_floor(watch, newest->begin.lsn);
    struct lsn hole = { 0 };

    for (struct backup *backup = restore->backups + restore->backup_count - 1; backup > newest; backup--) {
        int failed = watch_judge(watch, backup, err);
        struct lsn at = watch_floor(watch, backup->begin.lsn);
        if (!failed && (backup->unusable || at.at <= hole.at))
            continue;
        if (!failed)
            failed = watch_follow(watch, &at, until, err);
        if (failed || at.at >= until.at) {
            watch->answer.from_us = backup->ended_us;
            return failed;
        }
        hole = at;
    }
    watch->answer.from_us = newest->ended_us;
    return 0;
}

/* Asks for segments at doubled distances, from the first absent one on and from the primary's one back. */
static int watch_find_hole(struct watch *watch, struct err *err)
{
    const uint64_t bytes = watch->restore->copy.segment_bytes;
    const uint64_t absent = watch->answer.reach.at, present = watch_floor(watch, watch->present->end).at;

    for (uint64_t distance = bytes; absent + distance < present; distance *= 2) {
        const uint64_t tried[] = { absent + distance, present - distance };
        for (size_t i = 0; i < ARRAY_LEN(tried); i++) {
            struct lsn at = { tried[i] };
            int failed = watch_follow(watch, &at, (struct lsn){ at.at + bytes }, err);
            if (failed)
                return failed;
            if (at.at == tried[i])
                continue;
            (void)text_copy(watch->answer.missing, sizeof watch->answer.missing,
                            branches_name_segment(watch->restore, watch->answer.reach).text);
            return 0;
        }
    }
    return 0;
}

/* This node's own copy spares the transfer. ERR_REFUSED: the archive is that of another system. */
static int watch_read_commit(struct watch *watch, struct lsn at, bool may_use_own, int64_t *ret_us, struct err *err)
{
    const struct restore *restore = watch->restore;
    const struct wal_name name = branches_name_segment(restore, at);
    const struct path own = path_of("%s/pg_wal/%s", restore->copy.own_data.text, name.text);
    const struct path copy = path_of("%s/asked", restore->work->home.text);

    if (may_use_own && answer_check_file(restore, name.text, own.text).kind == ANSWER_WHOLE) {
        *ret_us = screen_find_last_commit(name.text, own.text);
        return 0;
    }
    const struct answer answer = answer_fetch(restore, name.text, name.text, copy.text);
    *ret_us = answer.kind == ANSWER_WHOLE ? screen_find_last_commit(name.text, copy.text) : 0;
    (void)file_drop(copy.text, NULL);
    return answer.kind == ANSWER_FOREIGN ? err_set(err, ERR_REFUSED, "its WAL is of another PostgreSQL system") : 0;
}

/* Barman also gives the segment that it is still receiving by a slot. It does not name the system of a backup. */
static int watch_find_to(struct watch *watch, const struct backup *newest, struct err *err)
{
    const struct restore *restore = watch->restore;
    const uint64_t bytes = restore->copy.segment_bytes;
    static struct shared_slots slots;
    struct lsn end = watch->answer.reach;
    int64_t commit_us = 0;
    int failed = 0;

    wal_records_read_slots(restore->work->config.state_directory, &slots);
    if (restore->source == &source_barman && slots.count > 0 && !watch->answer.missing[0])
        end.at += bytes;
    for (unsigned i = 0; i < SEARCHED_MAX && end.at > newest->begin.lsn.at && commit_us == 0 && !failed; i++) {
        end.at -= bytes;
        failed = watch_read_commit(watch, end, newest->system_identifier != 0, &commit_us, err);
    }
    watch->answer.to_us = commit_us > newest->ended_us ? commit_us : newest->ended_us;
    return failed;
}

/* A repository that cannot be read may have what the others lack. */
static int watch_follow_backups(struct watch *watch, struct err *err)
{
    struct backup *newest = NULL;

    int failed = watch_find_newest(watch, &newest, err);
    if (!failed && watch->answer.reach.at != 0 && !backup_answer_find_unread(&watch->answer))
        failed = watch_find_hole(watch, err);
    if (!failed && newest)
        failed = watch_find_from(watch, newest, err);
    return failed || !newest ? failed : watch_find_to(watch, newest, err);
}

int restore_watch(struct work *work, struct err *err)
{
    static struct restore restore;
    static struct watch watch = { .restore = &restore };

    if (work->order.branch_count == 0)
        return err_set(err, ERR_USAGE, "raftmgrd runs this task: \"rmctl status\" shows its result");
    restore.work = work;
    watch.present = &work->order.branches[work->order.branch_count - 1];
    supply_learn(&restore, &work->config);
    restore.source = watch_find_source(&restore);
    if (!restore.source)
        return 0;
    (void)text_copy(watch.answer.tool, sizeof watch.answer.tool, restore.source->name);
    watch_tell(&watch, BACKUPS_UNASKED);
    struct backup_answer told = watch.answer;
    int failed = watch_open(&watch, err);
    if (!failed)
        failed = watch_list(&watch, err);
    if (!failed) {
        watch_tell(&watch, BACKUPS_LISTED);
        told = watch.answer;
        failed = watch_follow_backups(&watch, err);
    }
    if (failed) {
        watch.answer = told;
        (void)text_copy(watch.answer.error, sizeof watch.answer.error, err->text);
    }
    watch_tell(&watch, failed == -ERR_REFUSED ? BACKUPS_UNASKED : failed ? told.stage : BACKUPS_FOLLOWED);
    return 0;
}
