/*
 * fetch_wal.c - see fetch_wal.h.
 *
 * A clone has no WAL from before its copy. pg_receivewal gets it into a folder of its own, a few segments in each
 * action. It uses no slot, and not the node's name, so it confirms no commit. Only complete segments go to pg_wal.
 */
#include "pg/actions/fetch_wal.h"

#include "base/file.h"
#include "base/text.h"
#include "base/tree.h"
#include "core/words/units.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/programs.h"
#include "pg/files/data_directory.h"
#include "pg/files/wal_folder.h"

#define FETCH_BYTES (UINT64_C(64) << 20)

static struct path fetch_wal_path(const struct action *action, const char *name)
{
    return path_of("%s/pg_wal/raftmgr-fetched/%s", action->config->data_directory, name);
}

static struct lsn fetch_wal_find_limit(const struct action *action)
{
    return action->what.slot_plan.fetch_to.at != 0 ? action->what.slot_plan.fetch_to : action->probe->status.replayed;
}

static bool fetch_wal_is_missing(const struct action *action, struct lsn at, char *ret_name)
{
    const struct pg_status *status = &action->probe->status;

    (void)text_copy(ret_name, WAL_NAME_SIZE, wal_file_name_segment(status, at).text);
    return at.at + status->wal.room.segment_bytes <= fetch_wal_find_limit(action).at &&
           wal_folder_size(action->config->data_directory, ret_name) < (int64_t)status->wal.room.segment_bytes;
}

/* The first segment that is missing; 0: none is. */
static struct lsn fetch_wal_find_first(const struct action *action)
{
    const struct pg_status *status = &action->probe->status;
    char name[WAL_NAME_SIZE];

    for (struct lsn at = action->what.slot_plan.fetch_from; at.at != 0 && at.at < fetch_wal_find_limit(action).at;
         at.at += status->wal.room.segment_bytes)
        if (fetch_wal_is_missing(action, at, name))
            return at;
    return (struct lsn){ 0 };
}

bool fetch_wal_is_wanted(const struct action *action)
{
    return fetch_wal_find_first(action).at != 0;
}

static int fetch_wal_ended(struct action *action, const struct child_end *end, struct err *err)
{
    const char *directory = action->config->data_directory;
    char name[WAL_NAME_SIZE];
    int failed = 0;

    for (struct lsn at = fetch_wal_find_first(action); at.at != 0 && !failed && fetch_wal_is_missing(action, at, name);
         at.at += action->probe->status.wal.room.segment_bytes) {
        const struct path from = fetch_wal_path(action, name);
        if (!file_exists(from.text))
            break;
        /* A note from the primary's time as a standby would make the segment count as archived. */
        if (action->what.slot_plan.fetch_node != 0)
            failed = file_remove(path_of("%s/pg_wal/archive_status/%s.done", directory, name).text, err);
        if (!failed)
            failed = file_rename(from.text, path_of("%s/pg_wal/%s", directory, name).text, FILE_SYNC, err);
    }
    action->probe->wal_watch.looked_at_us = 0;
    (void)tree_remove(fetch_wal_path(action, "").text, 0, NULL);
    return failed || !end->problem[0] ? failed : err_set(err, ERR_COMMAND, "%s", end->problem);
}

/* pg_receivewal begins with the segment that it finds unfinished. */
static int fetch_wal_prepare(const struct action *action, struct lsn first, struct err *err)
{
    const struct path folder = fetch_wal_path(action, "");
    char name[NAME_SIZE];

    (void)tree_remove(folder.text, 0, NULL);
    int failed = data_directory_make(action->config->data_directory, folder.text, err);
    (void)text_copy(name, sizeof name, wal_file_name_segment(&action->probe->status, first).text);
    (void)text_append(name, sizeof name, ".partial");
    return failed ? failed
                  : data_directory_write(action->config->data_directory, fetch_wal_path(action, name).text, "", 0, err);
}

int fetch_wal(struct action *action, struct err *err)
{
    struct lsn first = fetch_wal_find_first(action);
    struct lsn end = first;
    char name[WAL_NAME_SIZE];

    while (end.at < first.at + FETCH_BYTES && fetch_wal_is_missing(action, end, name))
        end.at += action->probe->status.wal.room.segment_bytes;
    int failed = fetch_wal_prepare(action, first, err);
    const struct path folder = fetch_wal_path(action, "");
    const struct label last = lsn_to_text((struct lsn){ end.at - 1 });
    const char *const options[RECEIVEWAL_OPTIONS] = { "--endpos", last.text };
    return failed ? failed : action_receive_wal(action, "raftmgr", folder.text, options, fetch_wal_ended, err);
}
