/* test_file.c - a file is read whole or not at all, and replaced whole or not at all. */
#include "unit.h"

#include "base/file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static void replaced_is_read_back(void)
{
    char path[200];
    AUTO(buf) text = { 0 };
    struct err err;

    unit_path(path, sizeof path, "state");
    buf_init(&text, 100);
    CU_ASSERT_EQUAL(file_replace(path, "first", 5, 0600, &err), 0);
    CU_ASSERT_EQUAL(file_replace(path, "second!", 7, 0600, &err), 0);
    CU_ASSERT_EQUAL(file_read(path, &text, &err), 0);
    CU_ASSERT_EQUAL_FATAL(text.length, 7);
    CU_ASSERT_EQUAL(memcmp(text.bytes, "second!", 7), 0);
    /* Appended to what was there. */
    CU_ASSERT_EQUAL(file_read(path, &text, &err), 0);
    CU_ASSERT_EQUAL(text.length, 14);
}

static void mode_is_the_one_asked_for(void)
{
    char path[200];
    struct stat found;
    mode_t old = umask(077);

    unit_path(path, sizeof path, "mode");
    CU_ASSERT_EQUAL(file_replace(path, "x", 1, 0644, NULL), 0);
    CU_ASSERT_EQUAL_FATAL(stat(path, &found), 0);
    CU_ASSERT_EQUAL(found.st_mode & 0777, 0644);
    CU_ASSERT_EQUAL(file_replace(path, "x", 1, 0600, NULL), 0);
    CU_ASSERT_EQUAL_FATAL(stat(path, &found), 0);
    CU_ASSERT_EQUAL(found.st_mode & 0777, 0600);
    umask(old);
}

static void missing_file_has_its_own_error(void)
{
    char path[200];
    AUTO(buf) text = { 0 };
    struct err err;

    unit_path(path, sizeof path, "missing");
    buf_init(&text, 100);
    CU_ASSERT_EQUAL(file_read(path, &text, &err), -(int)ERR_NOT_FOUND);
    CU_ASSERT_FALSE(file_exists(path));
    CU_ASSERT_EQUAL(file_read("/", &text, &err), -(int)ERR_SYSTEM);
    CU_ASSERT_TRUE(file_exists("/"));
}

static void file_beyond_the_maximum_is_refused(void)
{
    char path[200];
    AUTO(buf) text = { 0 };
    struct err err;

    unit_path(path, sizeof path, "big");
    CU_ASSERT_EQUAL(file_replace(path, "12345678", 8, 0600, &err), 0);
    buf_init(&text, 8);
    CU_ASSERT_EQUAL(file_read(path, &text, &err), 0);
    buf_release(&text);
    buf_init(&text, 7);
    CU_ASSERT_EQUAL(file_read(path, &text, &err), -(int)ERR_TOO_BIG);
}

/* A directory in the way makes the rename fail, also for root. */
static void failed_replacement_leaves_everything(void)
{
    char path[200];
    char inside[220];
    char temporary[240];
    struct err err;

    unit_path(path, sizeof path, "in-the-way");
    (void)snprintf(inside, sizeof inside, "%s/file", path);
    (void)snprintf(temporary, sizeof temporary, "%s.raftmgr-new", path);
    CU_ASSERT_EQUAL_FATAL(mkdir(path, 0700), 0);
    CU_ASSERT_EQUAL(file_replace(inside, "x", 1, 0600, &err), 0);
    CU_ASSERT_EQUAL(file_replace(path, "y", 1, 0600, &err), -(int)ERR_SYSTEM);
    CU_ASSERT_TRUE(file_exists(inside));
    CU_ASSERT_FALSE(file_exists(temporary));
    CU_ASSERT_EQUAL(file_replace("/nowhere/at/all", "y", 1, 0600, &err), -(int)ERR_SYSTEM);
}

/* A crash may leave a temporary file behind, longer than what is written next. */
static void leftover_of_a_crash_does_no_harm(void)
{
    char path[200];
    char temporary[240];
    AUTO(buf) text = { 0 };

    unit_path(path, sizeof path, "crashed");
    (void)snprintf(temporary, sizeof temporary, "%s.raftmgr-new", path);
    CU_ASSERT_EQUAL(file_replace(temporary, "half of a longer text", 21, 0600, NULL), 0);
    CU_ASSERT_EQUAL(file_replace(path, "new", 3, 0600, NULL), 0);
    buf_init(&text, 100);
    CU_ASSERT_EQUAL(file_read(path, &text, NULL), 0);
    CU_ASSERT_EQUAL(text.length, 3);
    CU_ASSERT_FALSE(file_exists(temporary));
}

/* Root writes a secret into a directory of another user, who can guess the name of the temporary file. */
static void no_link_is_followed(void)
{
    char path[200];
    char victim[200];
    char temporary[240];
    struct stat found;
    AUTO(buf) text = { 0 };

    unit_path(path, sizeof path, "linked");
    unit_path(victim, sizeof victim, "victim");
    (void)snprintf(temporary, sizeof temporary, "%s.raftmgr-new", path);
    CU_ASSERT_EQUAL(file_replace(victim, "precious", 8, 0644, NULL), 0);
    CU_ASSERT_EQUAL_FATAL(symlink(victim, temporary), 0);
    CU_ASSERT_EQUAL(file_replace(path, "secret", 6, 0600, NULL), 0);
    CU_ASSERT_EQUAL_FATAL(lstat(path, &found), 0);
    CU_ASSERT(S_ISREG(found.st_mode) && found.st_size == 6);
    buf_init(&text, 100);
    CU_ASSERT_EQUAL(file_read(victim, &text, NULL), 0);
    CU_ASSERT(text.length == 8 && memcmp(text.bytes, "precious", 8) == 0);
    CU_ASSERT_EQUAL_FATAL(stat(victim, &found), 0);
    CU_ASSERT_EQUAL(found.st_mode & 0777, 0644);
}

static bool disk_is_full;
static _Thread_local unsigned syncs;

/* Replaces libc's function in this whole program. File systems that allocate late report a full disk here. */
int fsync(int fd)
{
    syncs++;
    if (!disk_is_full)
        return (int)syscall(SYS_fsync, fd);
    errno = ENOSPC;
    return -1;
}

static void full_disk_has_its_own_error(void)
{
    char path[200];
    char temporary[240];
    struct err err;

    unit_path(path, sizeof path, "full");
    (void)snprintf(temporary, sizeof temporary, "%s.raftmgr-new", path);
    disk_is_full = true;
    CU_ASSERT_EQUAL(file_replace(path, "x", 1, 0600, &err), -(int)ERR_NO_SPACE);
    disk_is_full = false;
    CU_ASSERT_FALSE(file_exists(path) || file_exists(temporary));
}

static bool disk_is_read_only;

/* Takes the place of the C library's unlink() in the whole program. A read-only disk is not asked for the file. */
int unlink(const char *path)
{
    if (!disk_is_read_only)
        return (int)syscall(SYS_unlinkat, AT_FDCWD, path, 0);
    errno = EROFS;
    return -1;
}

static void nothing_is_removed_from_a_read_only_disk(void)
{
    char path[200];
    struct err err;

    unit_path(path, sizeof path, "on-read-only-disk");
    disk_is_read_only = true;
    CU_ASSERT_EQUAL(file_remove(path, &err), 0);
    disk_is_read_only = false;
    CU_ASSERT_EQUAL(file_replace(path, "x", 1, 0600, &err), 0);
    disk_is_read_only = true;
    CU_ASSERT_EQUAL(file_remove(path, &err), -(int)ERR_SYSTEM);
    disk_is_read_only = false;
    CU_ASSERT_TRUE(file_exists(path));
}

static void directory_can_be_synced(void)
{
    char path[200];
    struct err err;

    unit_path(path, sizeof path, ".");
    CU_ASSERT_EQUAL(file_sync_dir(path, &err), 0);
    CU_ASSERT_EQUAL(file_sync_dir("/nowhere/at/all", &err), -(int)ERR_SYSTEM);
}

static struct path at(const char *name)
{
    struct path path;

    (void)unit_path(path.text, sizeof path.text, name);
    return path;
}

static bool has(const char *name, const char *bytes, size_t length)
{
    char text[64];

    return file_read_start(AT_FDCWD, at(name).text, text, sizeof text) == (ssize_t)length &&
           memcmp(text, bytes, length) == 0;
}

static unsigned mode_of(const char *name)
{
    struct stat found;

    return lstat(at(name).text, &found) == 0 ? found.st_mode & 07777 : 0;
}

static void writes_in_place(void)
{
    struct stat filled = { 0 };
    char end[4];
    struct err err;

    CU_ASSERT(file_write(at("w").text, "x", 1, 0, &err) < 0 && errno == ENOENT);
    CU_ASSERT(file_write(at("w").text, "longer", 6, 0660, &err) == 0 && mode_of("w") == 0660);
    CU_ASSERT(file_write(at("w").text, "abc", 3, 0600, &err) == 0 && has("w", "abc", 3) && mode_of("w") == 0660);
    CU_ASSERT(file_write(at("w").text, "x", 1, 0600 | FILE_NEW, &err) < 0 && errno == EEXIST);
    CU_ASSERT(file_write(at("w").text, "def", 3, FILE_APPEND | FILE_SYNC, &err) == 0 && has("w", "abcdef", 6));
    CU_ASSERT(file_read_end(at("w").text, 0, end, sizeof end) == 3 && strcmp(end, "def") == 0);
    CU_ASSERT(file_read_end(at("w").text, 5, end, sizeof end) == 1 && strcmp(end, "f") == 0);
    CU_ASSERT(file_read_end(at("w").text, 7, end, sizeof end) == 3 && file_read_end("/nowhere", 0, end, 4) < 0);
    CU_ASSERT(file_write_at(at("w").text, 1, "X", 1, &err) == 0 && has("w", "aXcdef", 6));
    CU_ASSERT(file_fill(at("w").text, 2, 5, FILE_SYNC, &err) == 0 && has("w", "aX\0\0\0", 5));
    CU_ASSERT(file_size(at("w").text) == 5 && file_size("/nowhere") == -1);
    CU_ASSERT(file_fill(at("w").text, 2, 1 << 20, FILE_SPARSE, &err) == 0 && stat(at("w").text, &filled) == 0);
    CU_ASSERT(filled.st_size == 1 << 20 && filled.st_blocks * 512 < filled.st_size / 2);
    CU_ASSERT(file_fill(at("w").text, 2, 1 << 20, 0, &err) == 0 && stat(at("w").text, &filled) == 0);
    CU_ASSERT(filled.st_blocks * 512 >= filled.st_size);
    /* A fill that ends halfway, here for an impossible size, has not made the file shorter. */
    CU_ASSERT(file_fill(at("w").text, 2, UINT64_MAX, FILE_SPARSE, &err) < 0 && file_size(at("w").text) == 1 << 20);
    CU_ASSERT(file_write_at("/nowhere", 0, "x", 1, &err) < 0 && file_fill("/nowhere", 0, 1, 0, &err) < 0);
    CU_ASSERT(file_room(at("w").text, 0) > 0 && file_room("/nowhere", 7) == 7);
}

static int refuse_step(void *ctx, struct err *err)
{
    (void)ctx;
    return err_set(err, ERR_CANCELED, "enough");
}

static void copy_is_a_new_and_whole_file(void)
{
    struct stat found;
    struct err err;

    CU_ASSERT(file_replace(at("c").text, "content", 7, 0754, &err) == 0);
    CU_ASSERT(file_replace(at("c-other").text, "other", 5, 0600, &err) == 0);
    CU_ASSERT(file_symlink("c-other", at("c2").text, 0, &err) == 0 && file_set_time(at("c").text, 2000, &err) == 0);
    CU_ASSERT(file_copy(at("c").text, at("c2").text, FILE_TIMES, &err) == 0 && has("c2", "content", 7));
    CU_ASSERT(has("c-other", "other", 5) && mode_of("c2") == 0754);
    CU_ASSERT(stat(at("c2").text, &found) == 0 && found.st_mtime == 2000);
    CU_ASSERT(file_changed_us(at("c2").text) == 2000000000 && file_changed_us("/nowhere") == 0);
    CU_ASSERT(file_copy_part(at("c").text, at("c2").text, 3, 0640, NULL, &err) == 0 && has("c2", "con", 3));
    CU_ASSERT_EQUAL(mode_of("c2"), 0640);
    disk_is_full = true;
    CU_ASSERT_EQUAL(file_copy(at("c").text, at("c2").text, FILE_SYNC, &err), -(int)ERR_NO_SPACE);
    disk_is_full = false;
    CU_ASSERT(has("c2", "con", 3) && !file_exists(at("c2" FILE_DRAFT).text));
    const struct file_watch watch = { refuse_step, NULL };
    CU_ASSERT_EQUAL(file_copy_part(at("c").text, at("c3").text, FILE_WHOLE, 0, &watch, &err), -(int)ERR_CANCELED);
    CU_ASSERT(file_copy(at("none").text, at("c3").text, FILE_IF_THERE, &err) == 0 && !file_exists(at("c3").text));
    CU_ASSERT(file_copy(at("none").text, at("c3").text, 0, &err) < 0);
    for (int again = 0; again < 2; again++)
        CU_ASSERT(file_copy(at("c").text, at("c2").text, FILE_LINK | FILE_SYNC, &err) == 0);
    CU_ASSERT(file_is_same(at("c").text, at("c2").text) && !file_exists(at("c2" FILE_DRAFT).text));
    if (chown(at("c-other").text, geteuid() + 1, 0) == 0 && file_set_mode(at("c-other").text, 0640, &err) == 0)
        CU_ASSERT(file_copy(at("c-other").text, at("c3").text, 0, &err) == 0 && mode_of("c3") == 0600);
}

static void rename_syncs_both_directories(void)
{
    struct err err;

    CU_ASSERT(file_make_directory(at("r/a").text, 0700 | FILE_PARENTS, &err) == 0);
    CU_ASSERT(file_write(at("r/f").text, "1", 1, 0600, &err) == 0 &&
              file_write(at("r/g").text, "2", 1, 0600, &err) == 0);
    CU_ASSERT(file_rename(at("r/f").text, at("r/g").text, FILE_NEW, &err) < 0 && errno == EEXIST && has("r/g", "2", 1));
    CU_ASSERT(file_rename(at("r/f").text, at("r/none/f").text, FILE_IF_THERE, &err) < 0);
    for (int again = 0; again < 2; again++) {
        syncs = 0;
        CU_ASSERT(file_rename(at("r/f").text, at("r/a/f").text, FILE_SYNC | FILE_IF_THERE, &err) == 0);
        CU_ASSERT_EQUAL(syncs, 2);
    }
    CU_ASSERT(file_rename(at("r/f").text, at("r/a/f").text, 0, &err) < 0 && errno == ENOENT);
    CU_ASSERT(file_rename(at("r/a/f").text, at("r/g").text, 0, &err) == 0 && has("r/g", "1", 1) && syncs == 2);
    CU_ASSERT(file_rename("/nowhere/a", "/nowhere/b", FILE_SYNC | FILE_IF_THERE, &err) == 0);
    CU_ASSERT(file_sync(at("r").text, FILE_SYSTEM, &err) == 0 && file_sync("/nowhere", FILE_IF_THERE, &err) == 0);
}

static void links_and_directories(void)
{
    struct err err;
    mode_t old = umask(077);

    CU_ASSERT(file_make_directory(at("l/d").text, 0750 | FILE_PARENTS | FILE_EXACT | FILE_SYNC, &err) == 0);
    umask(old);
    CU_ASSERT(mode_of("l") == 0700 && mode_of("l/d") == 0750 && file_is_directory(at("l/d").text));
    CU_ASSERT(file_make_directory(at("l/d").text, 0700 | FILE_EXACT, &err) == 0 && mode_of("l/d") == 0750);
    CU_ASSERT(file_make_directory(at("l/d").text, 0700 | FILE_NEW, &err) < 0 && errno == EEXIST);
    CU_ASSERT(file_symlink("d", at("l/s").text, 0, &err) == 0 && file_symlink("d", at("l/s").text, 0, &err) == 0);
    CU_ASSERT(file_symlink("e", at("l/s").text, FILE_NEW, &err) < 0);
    CU_ASSERT(file_symlink("e", at("l/s").text, FILE_SYNC, &err) == 0);
    CU_ASSERT_STRING_EQUAL(file_read_link(at("l/s").text).text, "e");
    CU_ASSERT(file_symlink("e", at("l/d").text, 0, &err) < 0 && !file_exists(at("l/" FILE_LINK_DRAFT).text));
    CU_ASSERT_STRING_EQUAL(file_read_link(at("l/d").text).text, "");
    CU_ASSERT(file_link(at("l/f").text, at("l/d/f").text, 0, &err) < 0);
    CU_ASSERT(file_link(at("l/f").text, at("l/d/f").text, FILE_IF_THERE, &err) == 0);
    CU_ASSERT(file_write(at("l/f").text, "", 0, 0600, &err) == 0);
    CU_ASSERT(file_link(at("l/f").text, at("l/d/f").text, FILE_SYNC, &err) == 0);
    CU_ASSERT(file_drop_directory(at("l/d").text, &err) < 0 && file_drop(at("l/d/f").text, &err) == 0);
    CU_ASSERT(file_drop_directory(at("l/d").text, &err) == 0 && file_set_mode(at("l/d").text, 0700, &err) < 0);
}

static void failed_read_names_its_step(void)
{
    struct err err = { 0 };
    char byte;

    CU_ASSERT(file_read_at("/dev/null/below", 0, &byte, 1, &err) < 0 && strstr(err.text, "could not open"));
    CU_ASSERT(file_read_at(".", 0, &byte, 1, &err) < 0 && strstr(err.text, "could not read"));
}

static const struct unit_test tests[] = {
    { "a failed read at an offset names the step that failed", failed_read_names_its_step },
    { "a file is written, extended and cut in place", writes_in_place },
    { "a copy is a new file, and whole or not there", copy_is_a_new_and_whole_file },
    { "a durable rename syncs both directories, also if it is repeated", rename_syncs_both_directories },
    { "links and directories are made, and replace only what they may", links_and_directories },
    { "what was replaced is read back", replaced_is_read_back },
    { "the mode is the requested one under any umask", mode_is_the_one_asked_for },
    { "a missing file has its own error", missing_file_has_its_own_error },
    { "a file beyond the maximum is refused", file_beyond_the_maximum_is_refused },
    { "a failed replacement leaves everything as it was", failed_replacement_leaves_everything },
    { "the leftover of a crash does no harm", leftover_of_a_crash_does_no_harm },
    { "a link in the place of the temporary file is not followed", no_link_is_followed },
    { "a full disk has its own error", full_disk_has_its_own_error },
    { "a missing file need not be removed from a read-only disk", nothing_is_removed_from_a_read_only_disk },
    { "a directory can be synced", directory_can_be_synced },
};

const struct unit_suite suite_file = UNIT_SUITE("file", tests);
