/*
 * preserve_files.c - copies this node's files, moves some aside, and brings all back. See preserve_files.h.
 *
 * kept-<token>/ has the *.conf files of the top level, the other files below own/, and their list. A line of the list
 * is "keep NAME": the copy comes back, and without a copy nothing stays at that path. Or it is "move NAME".
 */
#include "pg/files/preserve_files.h"

#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/tree.h"
#include "pg/connections/programs.h"
#include "pg/files/hosts_file.h"
#include "pg/files/own_files.h"
#include "pg/files/settings_file.h"
#include "pg/files/unfinished.h"

#define LIST_BYTES_MAX (2 * OWN_FILES_MAX * (OWN_NAME_SIZE + 8))
#define KEEP "keep "
#define MOVE "move "

/* The places of one file. */
struct preserved {
    const struct pg_config *config;
    struct path path;
    struct path copy;
    struct path aside;
};

/* The directory for the copies under this token, and this behind it. */
static struct path preserve_files_kept(const struct pg_config *config, struct token token, const char *name)
{
    return path_of("%s/kept-%" PRIu64 "%s%s", config->state_directory, token.no, name[0] ? "/" : "", name);
}

/* --- configuration files --- */

/* more: bits that the modes of the copies have too. */
static int preserve_files_copy_confs_with(const char *from, const char *to, mode_t more, struct err *err)
{
    AUTO(folder) folder = folder_of(from);
    struct stat file;

    int failed = folder.error ? folder_end(&folder, 0, err) : file_make_directory(to, 0700, err);
    while (!failed && folder_next(&folder)) {
        size_t length = strlen(folder.name);
        if (length > 5 && strcmp(folder.name + length - 5, ".conf") == 0 && stat(folder.path.text, &file) == 0 &&
            S_ISREG(file.st_mode) && access(folder.path.text, R_OK) == 0)
            failed = file_copy(folder.path.text, path_of("%s/%s", to, folder.name).text,
                               ((file.st_mode | more) & 0777) | FILE_SYNC, err);
    }
    return folder_end(&folder, failed, err);
}

int preserve_files_copy_confs(const char *from, const char *to, struct err *err)
{
    return preserve_files_copy_confs_with(from, to, 0, err);
}

/* --- saving --- */

static void preserve_files_locate(const struct pg_config *config, struct token token, const char *name,
                                  struct preserved *ret)
{
    ret->config = config;
    ret->path = path_of("%s/%s", config->data_directory, name);
    ret->copy = preserve_files_kept(config, token, path_of("own/%s", name).text);
    struct path flat = path_of("%s", name);
    for (char *at = flat.text; (at = strchr(at, '/')) != NULL;)
        *at = '%';
    ret->aside = path_of("%s.own-%" PRIu64 "/%s", config->data_directory, token.no, flat.text);
}

static void preserve_files_put_line(struct buf *list, const char *how, const char *name)
{
    buf_print(list, "%s%s", how, name);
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

    preserve_files_locate(config, token, own->name, &file);
    if (own->kind != OWN_NAMED)
        preserve_files_put_line(list, MOVE, own->name);
    if (own->kind == OWN_LOG || (own->kind == OWN_HINDRANCE && !own_files_can_copy(file.path.text)))
        return 0;
    preserve_files_put_line(list, KEEP, own->name);
    if (!file_exists(file.path.text))
        return 0;
    int failed = file_make_parents(file.copy.text, 0700 | FILE_SYNC, err);
    if (!failed)
        failed = tree_copy(file.path.text, file.copy.text, TREE_OWN_FILES, NULL, err);
    return failed;
}

int preserve_files_forget(const struct pg_config *config, struct token token, struct err *err)
{
    return tree_remove(preserve_files_kept(config, token, "").text, 0, err);
}

int preserve_files_save(const struct pg_config *config, struct token token, struct err *err)
{
    struct own_files files;
    struct token marked;
    char what[UNFINISHED_WHAT_SIZE];
    const struct path kept = preserve_files_kept(config, token, "");
    AUTO(buf) list = { .max = LIST_BYTES_MAX };

    const struct path path = settings_file_path(config);
    if (unfinished_read(config, what, &marked) ||
        (programs_major(config->data_directory) == 0 && !file_exists(path.text)))
        return 0;
    own_files_find(config, &files);
    int failed = preserve_files_forget(config, token, err);
    if (!failed)
        failed = preserve_files_copy_confs(config->data_directory, kept.text, err);
    if (!failed)
        failed = file_sync_parent(kept.text, err);
    for (unsigned i = 0; i < files.count && !failed; i++)
        failed = preserve_files_save_one(config, token, &files.list[i], &list, err);
    if (!failed && list.failed)
        failed = err_set(err, ERR_MEMORY, "out of memory");
    if (!failed)
        failed = file_replace(preserve_files_kept(config, token, "list").text, list.bytes, list.length, 0600, err);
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
    return file_exists(preserve_files_kept(config, token, "postgresql.conf").text);
}

/* Calls the function for each line of the list that begins with `how`. */
static int preserve_files_each(const struct pg_config *config, struct token token, const char *how,
                               int (*act)(const struct preserved *file, struct err *err), struct err *err)
{
    struct preserved file;
    const struct path path = preserve_files_kept(config, token, "list");
    char *rest = NULL;
    AUTO(buf) list = { 0 };

    if (!file_exists(path.text))
        return 0;
    int failed = file_read_text(path.text, LIST_BYTES_MAX, &list, err);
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
    int failed = tree_copy(content, path, TREE_OWN_FILES, NULL, err);
    (void)file_set_mode(path, S_IRWXU, NULL); /* it may be a key, or restore_command's script */
    return failed;
}

static int preserve_files_move_aside(const struct preserved *file, struct err *err)
{
    char content[PATH_MAX] = "";
    struct stat found;
    bool copied = file_exists(file->copy.text);

    if (lstat(file->path.text, &found) < 0)
        return 0;
    if (copied && !realpath(S_ISLNK(found.st_mode) ? file->path.text : file->copy.text, content))
        content[0] = '\0';
    bool moved = file_make_parents(file->aside.text, 0700 | FILE_SYNC, NULL) == 0 && !file_exists(file->aside.text) &&
                 file_rename(file->path.text, file->aside.text, FILE_SYNC, NULL) == 0;
    if (!copied || S_ISDIR(found.st_mode))
        return 0;
    int failed = moved ? 0 : file_remove(file->path.text, err);
    return failed ? failed : preserve_files_stand_in(content, file->path.text, err);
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
    struct path parent = file->path;
    int failed = 0;

    for (char *at = strchr(parent.text + strlen(data_directory) + 1, '/'); at && !failed; at = strchr(at + 1, '/')) {
        *at = '\0';
        failed = data_directory_make(data_directory, parent.text, err);
        if (!failed)
            failed = file_sync_parent(parent.text, err);
        *at = '/';
    }
    return failed;
}

static int preserve_files_remove(const struct preserved *file, struct err *err)
{
    return tree_remove(file->path.text, 0, err);
}

static int preserve_files_copy_back(const struct preserved *file, struct err *err)
{
    if (!file_exists(file->copy.text))
        return 0;
    int failed = preserve_files_make_parents(file, err);
    return failed ? failed : tree_copy(file->copy.text, file->path.text, TREE_OWN_FILES, NULL, err);
}

static int preserve_files_move_back(const struct preserved *file, struct err *err)
{
    if (!file_exists(file->aside.text))
        return 0;
    int failed = preserve_files_make_parents(file, err);
    if (!failed)
        failed = tree_remove(file->path.text, 0, err);
    return failed ? failed : file_rename(file->aside.text, file->path.text, FILE_SYNC, err);
}

/* pg_rewind gives all files one mode, with which the group may read the source's private key. */
static void preserve_files_hide_key(const struct pg_config *config)
{
    struct own_files files;
    struct stat found;

    own_files_find(config, &files);
    for (unsigned i = 0; i < files.count; i++) {
        const struct path path = path_of("%s/%s", config->data_directory, files.list[i].name);
        const char *setting = files.list[i].setting;
        if ((strcmp(setting, "ssl_key_file") == 0 || strcmp(setting, HOSTS_KEY) == 0) &&
            lstat(path.text, &found) == 0 && S_ISREG(found.st_mode) && found.st_uid == geteuid())
            (void)file_set_mode(path.text, found.st_mode & S_IRWXU, NULL);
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
        file.copy = preserve_files_kept(config, token, files.list[i].setting);
        if (!preserve_files_is_tls(&files.list[i]) || !file_exists(file.copy.text))
            continue;
        failed = preserve_files_remove(&file, err);
        if (!failed)
            failed = preserve_files_copy_back(&file, err);
    }
    return failed;
}

int preserve_files_restore(const struct pg_config *config, struct token token, struct err *err)
{
    const struct path kept = preserve_files_kept(config, token, "");

    preserve_files_hide_key(config);
    int failed = file_exists(kept.text) ? preserve_files_copy_confs(kept.text, config->data_directory, err) : 0;
    if (!failed && !file_exists(preserve_files_kept(config, token, "list").text))
        failed = preserve_files_restore_by_setting(config, token, err);
    if (!failed)
        failed = preserve_files_each(config, token, KEEP, preserve_files_remove, err);
    if (!failed)
        failed = preserve_files_each(config, token, KEEP, preserve_files_copy_back, err);
    if (!failed)
        failed = preserve_files_each(config, token, MOVE, preserve_files_move_back, err);
    if (failed)
        return err_wrap(err, "could not restore this node's own files");
    /* This fails, and keeps the directory, if a file is left in it. */
    (void)file_drop_directory(path_of("%s.own-%" PRIu64, config->data_directory, token.no).text, NULL);
    return settings_file_remove_stand_in(config, err); /* the copies have a rewind's stand-in too */
}
