/*
 * preserve_files.c - copies this node's files, moves some aside, and brings all back. See preserve_files.h.
 *
 * kept-<token>/ has the *.conf files of the top level, the other files below own/, and their list. A line of the list
 * is "keep NAME": the copy comes back, and without a copy nothing stays at that path. Or it is "move NAME".
 */
#include "pg/files/preserve_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/file.h"
#include "base/path.h"
#include "pg/connections/programs.h"
#include "pg/files/file_tree.h"
#include "pg/files/own_files.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"
#include "pg/files/unfinished.h"

#define COPY_PATH_SIZE (FILE_PATH_SIZE + OWN_NAME_SIZE + 32)
#define LIST_BYTES_MAX (2 * OWN_FILES_MAX * (OWN_NAME_SIZE + 8))
#define KEEP "keep "
#define MOVE "move "

/* The places of one file. */
struct preserved {
    const struct pg_config *config;
    char path[COPY_PATH_SIZE];
    char copy[COPY_PATH_SIZE];
    char aside[COPY_PATH_SIZE];
};

/* The directory for the copies under this token. */
static void preserve_files_directory(const struct pg_config *config, struct token token, char *path)
{
    (void)snprintf(path, FILE_PATH_SIZE, "%s/kept-%" PRIu64, config->state_directory, token.no);
}

/* --- configuration files --- */

static int preserve_files_copy_conf(const char *from, const char *to, const char *name, mode_t mode, struct err *err)
{
    AUTO(buf) text;

    buf_init(&text, SETTINGS_BYTES_MAX);
    const struct path source = path_of("%s/%s", from, name);
    const struct path target = path_of("%s/%s", to, name);
    int failed = file_read(source.text, &text, err);
    return failed ? failed : file_replace(target.text, text.bytes, text.length, mode & 0777, err);
}

/* more: bits that the modes of the copies have too. */
static int preserve_files_copy_confs_with(const char *from, const char *to, mode_t more, struct err *err)
{
    struct dirent *entry;
    struct stat file;
    DIR *directory = opendir(from);

    if (!directory)
        return err_set_errno(err, errno, "could not open directory '%s'", from);
    int failed = file_make_directory(to, 0700, err);
    while (!failed && (entry = readdir(directory)) != NULL) {
        size_t length = strlen(entry->d_name);
        if (length > 5 && strcmp(entry->d_name + length - 5, ".conf") == 0 &&
            fstatat(dirfd(directory), entry->d_name, &file, 0) == 0 && S_ISREG(file.st_mode) &&
            faccessat(dirfd(directory), entry->d_name, R_OK, 0) == 0)
            failed = preserve_files_copy_conf(from, to, entry->d_name, file.st_mode | more, err);
    }
    (void)closedir(directory);
    return failed;
}

int preserve_files_copy_confs(const char *from, const char *to, struct err *err)
{
    return preserve_files_copy_confs_with(from, to, 0, err);
}

/* --- saving --- */

static void preserve_files_kept_path(const struct pg_config *config, struct token token, const char *name, char *path)
{
    (void)snprintf(path, COPY_PATH_SIZE, "%s/kept-%" PRIu64 "/%s", config->state_directory, token.no, name);
}

static void preserve_files_locate(const struct pg_config *config, struct token token, const char *name,
                                  struct preserved *ret)
{
    ret->config = config;
    (void)snprintf(ret->path, sizeof ret->path, "%s/%s", config->data_directory, name);
    preserve_files_kept_path(config, token, "own/", ret->copy);
    (void)text_append(ret->copy, sizeof ret->copy, name);
    (void)snprintf(ret->aside, sizeof ret->aside, "%s.own-%" PRIu64 "/%s", config->data_directory, token.no, name);
    for (char *at = ret->aside + strlen(ret->aside) - strlen(name); (at = strchr(at, '/')) != NULL;)
        *at = '%';
}

static void preserve_files_put_line(struct buf *list, const char *how, const char *name)
{
    buf_put(list, how, strlen(how));
    buf_put(list, name, strlen(name));
    buf_put(list, "\n", 1);
}

static bool preserve_files_is_tls(const struct own_file *file)
{
    return strncmp(file->setting, "ssl_", strlen("ssl_")) == 0;
}

static int preserve_files_save_one(const struct pg_config *config, struct token token, const struct own_file *own,
                                   struct buf *list, struct err *err)
{
    struct preserved file;
    char by_setting[COPY_PATH_SIZE];

    preserve_files_locate(config, token, own->name, &file);
    if (own->kind != OWN_NAMED)
        preserve_files_put_line(list, MOVE, own->name);
    if (own->kind == OWN_LOG || (own->kind == OWN_HINDRANCE && !own_files_can_copy(file.path)))
        return 0;
    preserve_files_put_line(list, KEEP, own->name);
    if (!file_exists(file.path))
        return 0;
    int failed = file_make_parents(file.copy, 0700, err);
    if (!failed)
        failed = file_tree_copy(file.path, file.copy, err);
    /* Release 0.1 looks for a TLS file under the name of its setting, should it have to finish this rewind. */
    preserve_files_kept_path(config, token, own->setting, by_setting);
    if (!failed && preserve_files_is_tls(own))
        (void)!link(file.copy, by_setting);
    return failed;
}

int preserve_files_forget(const struct pg_config *config, struct token token, struct err *err)
{
    char path[FILE_PATH_SIZE];

    preserve_files_directory(config, token, path);
    return file_tree_remove(path, err);
}

int preserve_files_save(const struct pg_config *config, struct token token, struct err *err)
{
    struct own_files files;
    struct token marked;
    char what[UNFINISHED_WHAT_SIZE];
    char path[COPY_PATH_SIZE];
    AUTO(buf) list;

    buf_init(&list, LIST_BYTES_MAX);
    settings_file_path(config, path);
    if (unfinished_read(config, what, &marked) || (programs_major(config->data_directory) == 0 && !file_exists(path)))
        return 0;
    own_files_find(config, &files);
    preserve_files_directory(config, token, path);
    int failed = preserve_files_forget(config, token, err);
    if (!failed)
        failed = preserve_files_copy_confs(config->data_directory, path, err);
    if (!failed)
        failed = file_sync_parent(path, err);
    for (unsigned i = 0; i < files.count && !failed; i++)
        failed = preserve_files_save_one(config, token, &files.list[i], &list, err);
    if (!failed && list.failed)
        failed = err_set(err, ERR_MEMORY, "out of memory");
    preserve_files_kept_path(config, token, "list", path);
    if (!failed)
        failed = file_replace(path, list.bytes, list.length, 0600, err);
    return failed ? err_wrap(err, "could not save this node's own files") : 0;
}

int preserve_files_begin(const struct pg_config *config, const char *what, struct token token, bool save,
                         struct token *ret_token, struct err *err)
{
    char marked[UNFINISHED_WHAT_SIZE];

    if (unfinished_read(config, marked, ret_token))
        return 0;
    *ret_token = token;
    int failed = save ? preserve_files_save(config, token, err) : 0;
    return failed ? failed : unfinished_mark(config, what, token, err);
}

bool preserve_files_has_main_conf(const struct pg_config *config, struct token token)
{
    char path[COPY_PATH_SIZE];

    preserve_files_kept_path(config, token, "postgresql.conf", path);
    return file_exists(path);
}

/* Calls the function for each line of the list that begins with `how`. */
static int preserve_files_each(const struct pg_config *config, struct token token, const char *how,
                               int (*act)(const struct preserved *file, struct err *err), struct err *err)
{
    struct preserved file;
    char path[COPY_PATH_SIZE];
    char *rest = NULL;
    AUTO(buf) list = { 0 };

    preserve_files_kept_path(config, token, "list", path);
    if (!file_exists(path))
        return 0;
    int failed = file_read_text(path, LIST_BYTES_MAX, &list, err);
    char *line = failed ? NULL : strtok_r((char *)list.bytes, "\n", &rest);
    for (; line && !failed; line = strtok_r(NULL, "\n", &rest)) {
        if (strncmp(line, how, strlen(how)) != 0 || !line[strlen(how)])
            continue;
        preserve_files_locate(config, token, line + strlen(how), &file);
        failed = act(&file, err);
    }
    return failed;
}

/* --- during a rewind --- */

/* pg_rewind has PostgreSQL read the configuration. So plain copies take the place of a hindrance. */
static int preserve_files_stand_in(const char *content, const char *path, struct err *err)
{
    struct stat found;

    if (!content[0] || stat(content, &found) < 0 || !own_files_can_copy(content))
        return 0;
    if (S_ISDIR(found.st_mode))
        return preserve_files_copy_confs_with(content, path, S_IWUSR, err);
    int failed = file_tree_copy(content, path, err);
    (void)chmod(path, S_IRWXU); /* it may be a key, or restore_command's script */
    return failed;
}

static int preserve_files_move_aside(const struct preserved *file, struct err *err)
{
    char content[PATH_MAX] = "";
    struct stat found;
    bool copied = file_exists(file->copy);

    if (lstat(file->path, &found) < 0)
        return 0;
    if (copied && !realpath(S_ISLNK(found.st_mode) ? file->path : file->copy, content))
        content[0] = '\0';
    bool moved = file_make_parents(file->aside, 0700, NULL) == 0 && !file_exists(file->aside) &&
                 rename(file->path, file->aside) == 0;
    if (!copied || S_ISDIR(found.st_mode))
        return 0;
    int failed = moved ? 0 : file_remove(file->path, err);
    return failed ? failed : preserve_files_stand_in(content, file->path, err);
}

int preserve_files_clear_way(const struct pg_config *config, struct token token, struct err *err)
{
    return preserve_files_each(config, token, MOVE, preserve_files_move_aside, err);
}

/* --- afterwards --- */

/* Makes the directories above a file again, if pg_rewind has removed them. It never makes the data directory. */
static int preserve_files_make_parents(const struct preserved *file, struct err *err)
{
    const char *data_directory = file->config->data_directory;
    char parent[COPY_PATH_SIZE];
    int failed = 0;

    (void)text_copy(parent, sizeof parent, file->path);
    for (char *at = strchr(parent + strlen(data_directory) + 1, '/'); at && !failed; at = strchr(at + 1, '/')) {
        *at = '\0';
        failed = data_directory_make(data_directory, parent, err);
        *at = '/';
    }
    return failed;
}

static int preserve_files_remove(const struct preserved *file, struct err *err)
{
    return file_tree_remove(file->path, err);
}

static int preserve_files_copy_back(const struct preserved *file, struct err *err)
{
    if (!file_exists(file->copy))
        return 0;
    int failed = preserve_files_make_parents(file, err);
    return failed ? failed : file_tree_copy(file->copy, file->path, err);
}

static int preserve_files_move_back(const struct preserved *file, struct err *err)
{
    if (!file_exists(file->aside))
        return 0;
    int failed = preserve_files_make_parents(file, err);
    if (!failed)
        failed = file_tree_remove(file->path, err);
    if (!failed && rename(file->aside, file->path) < 0)
        failed = err_set_errno(err, errno, "could not rename '%s' to '%s'", file->aside, file->path);
    return failed ? failed : file_sync_parent(file->path, err);
}

/* pg_rewind gives all files one mode, with which the group may read the source's private key. */
static void preserve_files_hide_key(const struct pg_config *config)
{
    struct own_files files;
    char path[COPY_PATH_SIZE];
    struct stat found;

    own_files_find(config, &files);
    for (unsigned i = 0; i < files.count; i++) {
        (void)snprintf(path, sizeof path, "%s/%s", config->data_directory, files.list[i].name);
        if (strcmp(files.list[i].setting, "ssl_key_file") == 0 && lstat(path, &found) == 0 && S_ISREG(found.st_mode) &&
            found.st_uid == geteuid())
            (void)chmod(path, found.st_mode & S_IRWXU);
    }
}

/* Release 0.1 has written no list, and has saved each TLS file under the name of its setting. */
static int preserve_files_restore_by_setting(const struct pg_config *config, struct token token, struct err *err)
{
    struct own_files files;
    struct preserved file;
    int failed = 0;

    own_files_find(config, &files);
    for (unsigned i = 0; i < files.count && !failed; i++) {
        preserve_files_locate(config, token, files.list[i].name, &file);
        preserve_files_kept_path(config, token, files.list[i].setting, file.copy);
        if (!preserve_files_is_tls(&files.list[i]) || !file_exists(file.copy))
            continue;
        failed = preserve_files_remove(&file, err);
        if (!failed)
            failed = preserve_files_copy_back(&file, err);
    }
    return failed;
}

int preserve_files_restore(const struct pg_config *config, struct token token, struct err *err)
{
    char path[COPY_PATH_SIZE];

    preserve_files_hide_key(config);
    preserve_files_directory(config, token, path);
    int failed = file_exists(path) ? preserve_files_copy_confs(path, config->data_directory, err) : 0;
    preserve_files_kept_path(config, token, "list", path);
    if (!failed && !file_exists(path))
        failed = preserve_files_restore_by_setting(config, token, err);
    if (!failed)
        failed = preserve_files_each(config, token, KEEP, preserve_files_remove, err);
    if (!failed)
        failed = preserve_files_each(config, token, KEEP, preserve_files_copy_back, err);
    if (!failed)
        failed = preserve_files_each(config, token, MOVE, preserve_files_move_back, err);
    if (failed)
        return err_wrap(err, "could not restore this node's own files");
    (void)snprintf(path, sizeof path, "%s.own-%" PRIu64, config->data_directory, token.no);
    (void)rmdir(path);                                 /* fails, and keeps the directory, if a file is left in it */
    return settings_file_remove_stand_in(config, err); /* the copies have a rewind's stand-in too */
}
