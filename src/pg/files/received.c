/* received.c - moves what pg_receivewal has written into pg_wal. See received.h. */
#include "pg/files/received.h"

#include <errno.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/path.h"
#include "base/tree.h"
#include "core/wal/wal_files.h"
#include "pg/files/data_directory.h"

#define RECEIVED_DIRECTORY "raftmgr-received"
#define UNFINISHED ".partial" /* pg_receivewal's suffix */
#define UNFINISHED_NAME_SIZE (WAL_NAME_SIZE + sizeof UNFINISHED - 1)

struct path received_path(const char *data_directory, const char *name)
{
    return path_of("%s/pg_wal/" RECEIVED_DIRECTORY "/%s", data_directory, name);
}

bool received_exists(const char *data_directory)
{
    return file_exists(received_path(data_directory, "").text);
}

/* The segment's name, if this is pg_receivewal's name of an unfinished one. */
static bool received_is_unfinished(const char *name, char ret_segment[WAL_NAME_SIZE])
{
    if (strlen(name) != UNFINISHED_NAME_SIZE - 1 || strcmp(name + WAL_NAME_SIZE - 1, UNFINISHED) != 0)
        return false;
    (void)text_copy(ret_segment, WAL_NAME_SIZE, name);
    return wal_file_is_segment(ret_segment);
}

/* By position first, then by timeline: the first eight digits. */
static bool received_is_newer(const char *segment, const char *than)
{
    int order = strcmp(segment + 8, than + 8);
    return order > 0 || (order == 0 && strcmp(segment, than) > 0);
}

/* The newest unfinished segment, where pg_receivewal continues. "": there is none. */
static void received_find_unfinished(const char *data_directory, char ret_segment[WAL_NAME_SIZE])
{
    char segment[WAL_NAME_SIZE];

    ret_segment[0] = '\0';
    for (AUTO(folder) files = folder_of(received_path(data_directory, "").text); folder_next(&files);)
        if (received_is_unfinished(files.name, segment) && (!ret_segment[0] || received_is_newer(segment, ret_segment)))
            (void)text_copy(ret_segment, WAL_NAME_SIZE, segment);
}

/* PostgreSQL may have used the file for another segment since. Then nothing may write to it. */
static bool received_is_in_wal(const char *data_directory, const char *segment)
{
    return file_is_same(path_of("%s" UNFINISHED, received_path(data_directory, segment).text).text,
                        path_of("%s/pg_wal/%s", data_directory, segment).text);
}

bool received_position(const char *data_directory, uint64_t segment_bytes, struct timeline *ret_timeline,
                       struct lsn *ret_start)
{
    struct lsn at;
    char segment[WAL_NAME_SIZE];

    received_find_unfinished(data_directory, segment);
    if (!wal_file_position(segment, segment_bytes, &at) || !received_is_in_wal(data_directory, segment))
        return false;
    *ret_timeline = wal_file_timeline(segment);
    *ret_start = at;
    return true;
}

/* pg_receivewal writes from the start of the segment on. As it is the same file, the server never has less than before.
 */
int received_begin(const char *data_directory, struct timeline timeline, struct lsn end, uint64_t segment_bytes,
                   struct err *err)
{
    const struct path path = received_path(data_directory, "");
    int failed = data_directory_make(data_directory, path.text, err);
    if (failed)
        return failed;
    (void)tree_remove(path.text, TREE_INSIDE | TREE_ALL, NULL);
    const struct wal_name segment = wal_file_name(timeline, end, segment_bytes);
    const struct path own = path_of("%s/pg_wal/%s", data_directory, segment.text);
    const struct path unfinished = path_of("%s/%s" UNFINISHED, path.text, segment.text);
    failed = file_link(own.text, unfinished.text, FILE_IF_THERE, err);
    return failed || file_exists(unfinished.text) ? failed : data_directory_touch(data_directory, unfinished.text, err);
}

/*
 * A file with two names is in pg_wal already, maybe under the name of a later segment. With two names there, PostgreSQL
 * would write two segments to one file.
 */
static bool received_is_given(const char *path)
{
    struct stat file;

    return stat(path, &file) == 0 && file.st_nlink > 1;
}

static int received_move(const char *data_directory, const char *name, struct err *err)
{
    const struct path path = received_path(data_directory, name);

    if (!received_is_given(path.text))
        return file_rename(path.text, path_of("%s/pg_wal/%s", data_directory, name).text, 0, err);
    (void)file_drop(path.text, NULL);
    return 0;
}

/* A file that pg_receivewal has not filled with zeroes yet is begun anew. It would refuse it. */
static int received_give_unfinished(const char *data_directory, const char *segment, uint64_t segment_bytes,
                                    struct err *err)
{
    const struct path second = received_path(data_directory, segment);
    const struct path path = path_of("%s" UNFINISHED, second.text);

    if (received_is_given(path.text))
        return 0;
    int64_t size = file_size(path.text);
    if (size >= 0 && (uint64_t)size != segment_bytes) {
        (void)file_write(path.text, "", 0, 0, NULL);
        return 0;
    }
    (void)file_drop(second.text, NULL);
    int failed = file_link(path.text, second.text, 0, err);
    return failed ? failed : file_rename(second.text, path_of("%s/pg_wal/%s", data_directory, segment).text, 0, err);
}

/* The last segment of a timeline that has ended. The search for the end of WAL needs it in order to reach the fork. */
static int received_give_ended(const char *data_directory, const char *segment, uint64_t segment_bytes, struct err *err)
{
    int failed = received_give_unfinished(data_directory, segment, segment_bytes, err);

    if (!failed)
        (void)file_drop(path_of("%s" UNFINISHED, received_path(data_directory, segment).text).text, NULL);
    return failed;
}

/*
 * Gives the server a history, and one for each lower number, because it looks for newer timelines number by number.
 * The files come in any order, so an ancestor's history is made from this one. Only unused numbers get a placeholder.
 */
static int received_give_history(const char *data_directory, const char *name, struct err *err)
{
    const struct path path = received_path(data_directory, name);
    struct timeline timeline = { 0 };
    int failed = 0;

    (void)sscanf(name, "%8" SCNx32, &timeline.no);
    if (!history_exists(data_directory, timeline))
        failed = file_link(path.text, history_path(data_directory, timeline).text, 0, err);
    if (!failed)
        failed = history_recall(data_directory, (struct timeline){ 2 }, timeline, err);
    if (!failed)
        (void)file_drop(path.text, NULL);
    return failed;
}

int received_give(const char *data_directory, struct err *err)
{
    char newest[WAL_NAME_SIZE];
    char segment[WAL_NAME_SIZE];
    uint64_t segment_bytes = 0;
    AUTO(folder) files = folder_of(received_path(data_directory, "").text);

    if (files.error)
        return files.error == ENOENT ? 0 : folder_end(&files, 0, err);
    int failed = wal_segment_bytes(data_directory, &segment_bytes, err);
    received_find_unfinished(data_directory, newest);
    while (!failed && folder_next(&files)) {
        if (received_is_unfinished(files.name, segment) && strcmp(segment, newest) != 0)
            failed = received_give_ended(data_directory, segment, segment_bytes, err);
        else if (strlen(files.name) == 16 && strcmp(files.name + 8, ".history") == 0)
            failed = received_give_history(data_directory, files.name, err);
        else if (wal_file_is_segment(files.name))
            failed = received_move(data_directory, files.name, err);
    }
    failed = folder_end(&files, failed, err);
    if (!failed && newest[0])
        failed = received_give_unfinished(data_directory, newest, segment_bytes, err);
    return failed ? failed : file_sync_dir(path_of("%s/pg_wal", data_directory).text, err);
}

void received_forget(const char *data_directory)
{
    (void)tree_remove(received_path(data_directory, "").text, TREE_ALL, NULL);
}
