/* received.c - moves what pg_receivewal has written into pg_wal. See received.h. */
#include "pg/files/received.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/path.h"
#include "pg/files/data_directory.h"

#define RECEIVED_DIRECTORY "raftmgr-received"
#define UNFINISHED ".partial" /* pg_receivewal's suffix */
#define UNFINISHED_NAME_SIZE (WAL_NAME_SIZE + sizeof UNFINISHED - 1)

void received_path(const char *data_directory, char ret_path[FILE_PATH_SIZE])
{
    (void)snprintf(ret_path, FILE_PATH_SIZE, "%s/pg_wal/" RECEIVED_DIRECTORY, data_directory);
}

bool received_exists(const char *data_directory)
{
    char path[FILE_PATH_SIZE];

    received_path(data_directory, path);
    return file_exists(path);
}

/* The segment's name, if this is pg_receivewal's name of an unfinished one. */
static bool received_is_unfinished(const char *name, char ret_segment[WAL_NAME_SIZE])
{
    struct timeline timeline;
    uint64_t high;
    uint64_t low;

    if (strlen(name) != UNFINISHED_NAME_SIZE - 1 || strcmp(name + WAL_NAME_SIZE - 1, UNFINISHED) != 0)
        return false;
    (void)text_copy(ret_segment, WAL_NAME_SIZE, name);
    return wal_name_parse(ret_segment, &timeline, &high, &low);
}

/* By position first, then by timeline: the first eight digits. */
static bool received_is_newer(const char *segment, const char *than)
{
    int order = strcmp(segment + 8, than + 8);
    return order > 0 || (order == 0 && strcmp(segment, than) > 0);
}

/* The newest unfinished segment, where pg_receivewal continues. "": there is none. */
static void received_find_unfinished(DIR *received, char ret_segment[WAL_NAME_SIZE])
{
    static const char none[] = "000000000000000000000000";
    char segment[WAL_NAME_SIZE];
    struct dirent *entry;

    (void)text_copy(ret_segment, WAL_NAME_SIZE, none);
    rewinddir(received);
    while ((entry = readdir(received)) != NULL)
        if (received_is_unfinished(entry->d_name, segment) && received_is_newer(segment, ret_segment))
            (void)text_copy(ret_segment, WAL_NAME_SIZE, segment);
    rewinddir(received);
    if (strcmp(ret_segment, none) == 0)
        ret_segment[0] = '\0';
}

/* PostgreSQL may have used the file for another segment since. Then nothing may write to it. */
static bool received_is_in_wal(DIR *received, const char *segment)
{
    char name[UNFINISHED_NAME_SIZE];
    char given[sizeof "../" + WAL_NAME_SIZE];
    struct stat file;
    struct stat own;

    (void)snprintf(name, sizeof name, "%s" UNFINISHED, segment);
    (void)snprintf(given, sizeof given, "../%s", segment);
    return fstatat(dirfd(received), name, &file, 0) == 0 && fstatat(dirfd(received), given, &own, 0) == 0 &&
           file.st_ino == own.st_ino;
}

bool received_position(const char *data_directory, uint64_t segment_bytes, struct timeline *ret_timeline,
                       struct lsn *ret_start)
{
    char path[FILE_PATH_SIZE];
    char segment[WAL_NAME_SIZE];
    uint64_t high;
    uint64_t low;

    received_path(data_directory, path);
    DIR *received = opendir(path);
    if (!received)
        return false;
    received_find_unfinished(received, segment);
    bool given = segment[0] && received_is_in_wal(received, segment);
    (void)closedir(received);
    if (!given || !wal_name_parse(segment, ret_timeline, &high, &low))
        return false;
    ret_start->at = high << 32 | low * segment_bytes;
    return true;
}

static void received_remove_files(const char *path)
{
    DIR *received = opendir(path);
    struct dirent *entry;

    if (!received)
        return;
    while ((entry = readdir(received)) != NULL)
        (void)unlinkat(dirfd(received), entry->d_name, 0); /* "." and ".." stay */
    (void)closedir(received);
}

/* pg_receivewal writes from the start of the segment on. As it is the same file, the server never has less than before.
 */
int received_begin(const char *data_directory, struct timeline timeline, struct lsn end, uint64_t segment_bytes,
                   struct err *err)
{
    char path[FILE_PATH_SIZE];
    char segment[WAL_NAME_SIZE];

    received_path(data_directory, path);
    int failed = data_directory_make(data_directory, path, err);
    if (failed)
        return failed;
    received_remove_files(path);
    wal_name(timeline, end, segment_bytes, segment);
    const struct path own = path_of("%s/pg_wal/%s", data_directory, segment);
    const struct path unfinished = path_of("%s/%s" UNFINISHED, path, segment);
    if (link(own.text, unfinished.text) == 0)
        return 0;
    if (errno != ENOENT)
        return err_set_errno(err, errno, "could not link file '%s'", own.text);
    int fd = data_directory_open(data_directory, unfinished.text, 0);
    if (fd < 0)
        return err_set_errno(err, errno, "could not create file '%s'", unfinished.text);
    (void)close(fd);
    return 0;
}

/*
 * A file with two names is in pg_wal already, maybe under the name of a later segment. With two names there, PostgreSQL
 * would write two segments to one file.
 */
static bool received_is_given(DIR *received, const char *name)
{
    struct stat file;

    return fstatat(dirfd(received), name, &file, 0) == 0 && file.st_nlink > 1;
}

static int received_move(DIR *received, int wal, const char *name, struct err *err)
{
    if (received_is_given(received, name))
        (void)unlinkat(dirfd(received), name, 0);
    else if (renameat(dirfd(received), name, wal, name) < 0)
        return err_set_errno(err, errno, "could not move the received file '%s' to pg_wal", name);
    return 0;
}

/* A file that pg_receivewal has not filled with zeroes yet is begun anew. It would refuse it. */
static int received_give_unfinished(DIR *received, int wal, const char *segment, uint64_t segment_bytes,
                                    struct err *err)
{
    char name[UNFINISHED_NAME_SIZE];
    struct stat file;

    (void)snprintf(name, sizeof name, "%s" UNFINISHED, segment);
    if (received_is_given(received, name))
        return 0;
    if (fstatat(dirfd(received), name, &file, 0) < 0)
        return err_set_errno(err, errno, "could not look at the received file '%s'", name);
    if ((uint64_t)file.st_size != segment_bytes) {
        int fd = openat(dirfd(received), name, O_WRONLY | O_TRUNC | O_CLOEXEC);
        if (fd >= 0)
            (void)close(fd);
        return 0;
    }
    (void)unlinkat(dirfd(received), segment, 0);
    if (linkat(dirfd(received), name, dirfd(received), segment, 0) < 0 ||
        renameat(dirfd(received), segment, wal, segment) < 0)
        return err_set_errno(err, errno, "could not link the received file '%s' into pg_wal", name);
    return 0;
}

/* The server looks for newer timelines number by number. So numbers that no node has used get a placeholder. */
static int received_give_history(const char *data_directory, DIR *received, int wal, const char *name, struct err *err)
{
    struct timeline timeline = { 0 };

    (void)sscanf(name, "%8" SCNx32, &timeline.no);
    if (history_exists(data_directory, timeline)) {
        (void)unlinkat(dirfd(received), name, 0);
        return 0;
    }
    int failed = history_reserve(data_directory, (struct timeline){ 1 }, timeline, err);
    return failed ? failed : received_move(received, wal, name, err);
}

static int received_give_files(const char *data_directory, DIR *received, int wal, struct err *err)
{
    char newest[WAL_NAME_SIZE];
    char segment[WAL_NAME_SIZE];
    struct timeline timeline;
    struct dirent *entry;
    uint64_t segment_bytes = 0;
    uint64_t high;
    uint64_t low;

    int failed = wal_segment_bytes(data_directory, &segment_bytes, err);
    received_find_unfinished(received, newest);
    while (!failed && (entry = readdir(received)) != NULL) {
        const char *name = entry->d_name;
        if (received_is_unfinished(name, segment) && strcmp(segment, newest) != 0)
            (void)unlinkat(dirfd(received), name, 0); /* its timeline has ended, and the next one has this WAL too */
        else if (strlen(name) == 16 && strcmp(name + 8, ".history") == 0)
            failed = received_give_history(data_directory, received, wal, name, err);
        else if (wal_name_parse(name, &timeline, &high, &low))
            failed = received_move(received, wal, name, err);
    }
    if (!failed && newest[0])
        failed = received_give_unfinished(received, wal, newest, segment_bytes, err);
    return failed;
}

int received_give(const char *data_directory, struct err *err)
{
    char path[FILE_PATH_SIZE];

    received_path(data_directory, path);
    DIR *received = opendir(path);
    if (!received && errno == ENOENT)
        return 0;
    if (!received)
        return err_set_errno(err, errno, "could not open directory '%s'", path);
    int wal = openat(dirfd(received), "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int failed = wal < 0 ? err_set_errno(err, errno, "could not open the directory above '%s'", path)
                         : received_give_files(data_directory, received, wal, err);
    if (!failed && fsync(wal) < 0)
        failed = err_set_errno(err, errno, "could not sync the directory above '%s'", path);
    if (wal >= 0)
        (void)close(wal);
    (void)closedir(received);
    return failed;
}

void received_forget(const char *data_directory)
{
    char path[FILE_PATH_SIZE];

    received_path(data_directory, path);
    if (!file_exists(path))
        return;
    received_remove_files(path);
    (void)rmdir(path);
}
