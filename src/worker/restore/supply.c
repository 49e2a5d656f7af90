/*
 * supply.c - brings a file of WAL: from the archive, or else from this node's own pg_wal, or else from the backup.
 *
 * A target is often minutes old, and the archive may be slow or broken. The node's own WAL makes up for that,
 * but not in a drill.
 */
#include <fcntl.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "pg/files/restore_filter.h"
#include "worker/restore/recovery.h"

#define ASK_EVERY_US 200000

bool supply_knows_archive(const struct archive_reader *archive)
{
    return archive->restore_command[0] || strstr(archive->archive_command, "%f");
}

void supply_learn(struct restore *restore, const struct pg_config *config)
{
    struct archive_reader *archive = &restore->copy.archive;

    if (supply_knows_archive(archive))
        return;
    archive_reader_read(archive, config, restore->work->order.archive_command, restore->work->order.restore_command);
    pgbackrest_adapt_archive(archive);
}

/* -- one file -- */

/* Replaces the fetched segment `to` if `own` has a valid record in place of a damaged one. `to` may be a link into the
 * archive, so it is not written in place. */
static void supply_repair(const struct restore *restore, const char *name, const char *own, const char *to)
{
    const struct path draft = path_of("%s.own", to);

    if (!wal_file_is_segment(name) || !restore_filter_repairs(name, to, own))
        return;
    if (file_copy(own, draft.text, 0600, NULL) == 0 &&
        answer_check_file(restore, name, draft.text).kind == ANSWER_WHOLE && file_rename(draft.text, to, 0, NULL) == 0)
        (void)file_write(copy_scratch(restore, "repaired").text, name, strlen(name), 0600, NULL);
    (void)file_drop(draft.text, NULL);
}

void supply_warn_of_damage(const struct restore *restore)
{
    char name[WAL_NAME_SIZE] = "";

    if (file_read_start(AT_FDCWD, copy_scratch(restore, "repaired").text, name, sizeof name) > 0)
        work_note(restore->work,
                  CHANGE_WARNING "Segment %s is damaged in the archive, so this node's copy in pg_wal was used. "
                                 "Take a new base backup.",
                  name);
}

/* What raftmgrd has received for a delayed standby is newer than that standby's own file. */
bool supply_file(const struct restore *restore, const char *name, const char *to, struct answer *ret_answer)
{
    const char *own = restore->copy.own_data.text;
    const struct path paths[] = {
        path_of("%s/pg_wal/raftmgr-received/%s", own, name),
        path_of("%s/pg_wal/raftmgr-received/%s.partial", own, name),
        path_of("%s/pg_wal/%s", own, name),
        path_of("%s/wal/%s", restore->places.scratch.text, name),
    };
    const struct answer answer = answer_fetch(restore, name, name, to);
    bool unpacked = restore->copy.stage != COPY_NONE;

    if (ret_answer)
        *ret_answer = answer;
    if (answer.kind == ANSWER_WHOLE) {
        for (size_t i = 0; i < ARRAY_LEN(paths) - 1 && own[0] && unpacked && !restore->copy.wish.drill; i++)
            supply_repair(restore, name, paths[i].text, to);
        return true;
    }
    for (size_t i = own[0] && !restore->copy.wish.drill ? 0 : ARRAY_LEN(paths) - 1; i < ARRAY_LEN(paths) - !unpacked;
         i++)
        if (file_copy(paths[i].text, to, 0600, NULL) == 0 && answer_check_file(restore, name, to).kind == ANSWER_WHOLE)
            return true;
    /* The newest segment of a streamed archive has this name. */
    return wal_file_is_segment(name) &&
           answer_fetch(restore, name, path_of("%s.partial", name).text, to).kind == ANSWER_WHOLE;
}

struct answer supply_ask(const struct restore *restore, const char *name, struct lsn at)
{
    const struct path path = path_of("%s/asked", restore->work->home.text);
    struct answer answer = answer_fetch(restore, name, name, path.text);
    uint64_t bytes = restore->copy.segment_bytes;

    if (answer.kind == ANSWER_WHOLE && at.at != 0)
        (void)file_read_at(path.text, (wal_record_end(at.at, 1, bytes) - 1) % bytes, &answer.record_bytes,
                           sizeof answer.record_bytes, NULL);
    (void)file_drop(path.text, NULL);
    return answer;
}

bool supply_is_archived(const struct restore *restore, const char *name, int64_t patience_us)
{
    int64_t until_us = clock_boot_us() + patience_us;

    while (supply_ask(restore, name, (struct lsn){ 0 }).kind != ANSWER_WHOLE) {
        if (!supply_knows_archive(&restore->copy.archive) || clock_boot_us() >= until_us)
            return false;
        (void)usleep(ASK_EVERY_US);
    }
    return true;
}

/* Both commands may name its folder. */
void supply_list(const struct restore *restore, void (*take)(void *ctx, const char *name), void *ctx)
{
    const char *const commands[] = { restore->copy.archive.archive_command, restore->copy.archive.restore_command };
    struct archive_reader reader = { 0 };
    struct archive_file file;

    take(ctx, restore->newest_wal);
    for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
        (void)text_copy(reader.archive_command, sizeof reader.archive_command, commands[i]);
        archive_reader_find(&reader, "any", "", &file);
        for (size_t j = 0; j < file.path_count; j++) {
            AUTO(folder) folder = { 0 };
            if (file.paths[j][0] == '/' && folder_open(&folder, path_parent(file.paths[j]).text, NULL) == 0)
                while (folder_next(&folder))
                    take(ctx, folder.name);
        }
    }
}
