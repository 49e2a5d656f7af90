/* data_directory.c - follows the links that lead to the data directory, and gives files its modes. See
 * data_directory.h. */
#include "pg/files/data_directory.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/our_file.h"
#include "base/path.h"
#include "base/shell.h"

#define LINKS_MAX 40 /* the kernel's own limit */

static void data_directory_strip_end(char *path)
{
    for (size_t length = strlen(path); length > 1; length--) {
        bool dot = path[length - 1] == '.' && path[length - 2] == '/';
        if (path[length - 1] != '/' && !dot)
            return;
        path[length - 1] = '\0';
    }
}

void data_directory_follow_links(char *data_directory)
{
    char target[PATH_SIZE];
    char path[2 * PATH_SIZE];

    data_directory_strip_end(data_directory);
    for (unsigned i = 0; i < LINKS_MAX; i++) {
        ssize_t length = readlink(data_directory, target, sizeof target);
        if (length <= 0 || length == sizeof target)
            return;
        int parent = target[0] == '/' ? 0 : (int)(strrchr(data_directory, '/') + 1 - data_directory);
        (void)snprintf(path, sizeof path, "%.*s%.*s", parent, data_directory, (int)length, target);
        data_directory_strip_end(path);
        if (strlen(path) >= PATH_SIZE)
            return;
        (void)text_copy(data_directory, PATH_SIZE, path);
    }
}

bool data_directory_resolve(const char *path, char *ret_real)
{
    char above[PATH_MAX];

    if (path[0] != '/' || !text_copy(above, sizeof above, path))
        return false;
    data_directory_strip_end(above);
    size_t length = strlen(above);
    for (char *slash = strrchr(above, '/'); slash; slash = strrchr(above, '/')) {
        const char *rest = path + (slash - above);
        if (strcmp(slash, "/..") == 0)
            return realpath(path, ret_real) != NULL;
        *slash = '\0';
        if (!realpath(above[0] ? above : "/", ret_real))
            continue;
        size_t used = ret_real[1] ? strlen(ret_real) : 0;
        return snprintf(ret_real + used, PATH_MAX - used, "%.*s", (int)(path + length - rest), rest) <
               (int)(PATH_MAX - used);
    }
    return false;
}

/* --- modes --- */

unsigned data_directory_file_mode(const char *data_directory)
{
    struct stat found;

    return stat(data_directory, &found) == 0 && (found.st_mode & 0777) == 0750 ? 0640 : 0600;
}

int data_directory_write(const char *data_directory, const char *path, const void *bytes, size_t length,
                         struct err *err)
{
    return file_replace(path, bytes, length, data_directory_file_mode(data_directory), err);
}

int data_directory_touch(const char *data_directory, const char *path, struct err *err)
{
    return file_write(path, "", 0, data_directory_file_mode(data_directory) | FILE_APPEND, err);
}

int data_directory_make(const char *data_directory, const char *path, struct err *err)
{
    return file_make_directory(path, data_directory_file_mode(data_directory) & S_IRGRP ? 0750 | FILE_EXACT : 0700,
                               err);
}

void data_directory_adapt_modes(const char *data_directory)
{
    struct stat found;

    if (!(data_directory_file_mode(data_directory) & S_IRGRP))
        return;
    for (AUTO(folder) top = folder_of(data_directory); folder_next(&top);) {
        bool ours = our_file_find(OUR_IN_DATA, top.name) || strstr(top.name, FILE_DRAFT);
        if (ours && lstat(top.path.text, &found) == 0 && found.st_mode == (S_IFREG | 0600))
            (void)file_set_mode(top.path.text, 0640, NULL);
    }
}

/* --- WAL --- */

int data_directory_check_wal(const char *data_directory, struct err *err)
{
    char folder[PATH_SIZE];
    bool empty = true;

    const struct path link = path_of("%s/pg_wal", data_directory);
    (void)text_copy(folder, sizeof folder, link.text);
    data_directory_follow_links(folder);
    AUTO(folder) wal = folder_of(link.text);
    if (wal.error)
        return err_set_errno(err, wal.error, "could not open the WAL folder '%s'%s", folder,
                             err_is_shortage(wal.error) ? "" : " (is its disk mounted?)");
    while (empty && folder_next(&wal))
        empty = wal.name[0] == '.' || strcmp(wal.name, "lost+found") == 0;
    bool linked = strcmp(link.text, folder) != 0;
    /* a restore has no WAL yet */
    return empty && linked && !file_exists(path_of("%s/backup_label", data_directory).text)
               ? err_set(err, ERR_SYSTEM, "the WAL folder '%s' is empty (is its disk mounted?)", folder)
               : 0;
}

static bool data_directory_lacks(const char *data_directory, const char *name)
{
    return access(path_of("%s/%s", data_directory, name).text, F_OK) < 0 && errno == ENOENT;
}

/* Returns the first of the files and directories for a start that is certainly lost, or NULL. */
static const char *data_directory_find_lost(const char *data_directory)
{
    static const char *const needed[] = { "PG_VERSION",  "base",        "pg_logical", "pg_multixact", "pg_notify",
                                          "pg_replslot", "pg_subtrans", "pg_tblspc",  "pg_twophase",  "pg_xact" };

    for (size_t i = 0; i < ARRAY_LEN(needed); i++)
        if (data_directory_lacks(data_directory, needed[i]))
            return needed[i];
    return NULL;
}

bool data_directory_is_incomplete(const char *data_directory)
{
    char version[16] = "";

    if (data_directory_find_lost(data_directory))
        return true;
    return file_read_start(AT_FDCWD, path_of("%s/PG_VERSION", data_directory).text, version, sizeof version) >= 0 &&
           strspn(version, "0123456789") == 0;
}

/* The owner and the mode are what PostgreSQL's checkDataDir() asks for. Without a server, files may be on their way. */
int data_directory_check_start(const char *data_directory, struct err *err)
{
    static const char control[] = "global/pg_control";
    const char *lost =
        data_directory_lacks(data_directory, control) ? control : data_directory_find_lost(data_directory);
    struct stat found;

    if (stat(data_directory, &found) < 0)
        return 0;
    if (found.st_uid != geteuid())
        return err_set(err, ERR_SYSTEM, "its data directory belongs to another user: run \"chown %u %s\" as root",
                       (unsigned)geteuid(), shell_word(data_directory).text);
    if (found.st_mode & (S_IWGRP | S_IRWXO))
        return err_set(err, ERR_SYSTEM, "its data directory has the mode %04o: run \"chmod g-w,o= %s\" there",
                       (unsigned)found.st_mode & ALLPERMS, shell_word(data_directory).text);
    if (lost && !data_directory_lacks(data_directory, "postmaster.pid"))
        return err_set(err, ERR_SYSTEM, "%s is gone from its data directory: put it back, or rebuild the node", lost);
    return 0;
}
