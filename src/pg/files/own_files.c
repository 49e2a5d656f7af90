/* own_files.c - see own_files.h. */
#include "pg/files/own_files.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/our_file.h"
#include "base/path.h"
#include "base/text.h"
#include "base/tree.h"
#include "pg/connections/programs.h"
#include "pg/files/clone_paths.h"
#include "pg/files/data_directory.h"
#include "pg/files/hosts_file.h"
#include "pg/files/named_paths.h"

#define UNREADABLE "may not be read by PostgreSQL's user: allow that, or move it out"
#define TAR_NAME_MAX 99     /* of a path in a base backup */
#define COPIED_ENTRIES 5000 /* so many are looked at in the directories that the search for own files leaves out */
#define IN_PLACE_MAJOR 17   /* from this version on pg_rewind knows tablespaces in the data directory */

struct search {
    struct own_files *files;
    char data[PATH_MAX]; /* without links */
    char log_directory[OWN_NAME_SIZE];
    size_t entries_left;
    size_t copied_left;
};

/* Entries of a data directory that have to be the source's. */
static const char *const postgres_entries[] = {
    "PG_VERSION",     "backup_label",   "base",        "global",    "pg_commit_ts",   "pg_dynshmem", "pg_logical",
    "pg_multixact",   "pg_notify",      "pg_replslot", "pg_serial", "pg_snapshots",   "pg_stat",     "pg_subtrans",
    "pg_tblspc",      "pg_twophase",    "pg_wal",      "pg_xact",   "postmaster.pid", "raftmgr.id",  "recovery.signal",
    "standby.signal", "tablespace_map",
};

static bool own_files_is_of_postgres(const char *name)
{
    size_t length = strcspn(name, "/");

    for (size_t i = 0; i < ARRAY_LEN(postgres_entries); i++)
        if (strlen(postgres_entries[i]) == length && strncmp(name, postgres_entries[i], length) == 0)
            return true;
    return false;
}

static struct own_file *own_files_add(struct own_files *files, const char *name, enum own_kind kind)
{
    for (unsigned i = 0; i < files->count; i++)
        if (files->list[i].kind == kind && strcmp(files->list[i].name, name) == 0)
            return &files->list[i];
    if (files->count == OWN_FILES_MAX || strlen(name) >= OWN_NAME_SIZE || strchr(name, '\n')) {
        (void)text_print(files->obstacle, sizeof files->obstacle,
                         "its data directory has too many own files, or one with an unfit name: move '%s' out", name);
        return NULL;
    }
    struct own_file *file = &files->list[files->count++];
    *file = (struct own_file){ .kind = kind };
    (void)text_copy(file->name, sizeof file->name, name);
    return file;
}

/* The name of a path below the data directory. NULL: it lies elsewhere, or is PostgreSQL's. */
static const char *own_files_name(const struct search *search, const char *real)
{
    size_t length = strlen(search->data);
    bool inside = strncmp(real, search->data, length) == 0 && real[length] == '/' && real[length + 1];

    return inside && !own_files_is_of_postgres(real + length + 1) ? real + length + 1 : NULL;
}

static void own_files_take_setting(struct own_files *files, struct own_file *file, const char *setting)
{
    for (unsigned i = 0; i < files->count && !hosts_file_is_field(setting); i++)
        if (strcmp(files->list[i].setting, setting) == 0)
            files->list[i].setting[0] = '\0';
    if (file)
        (void)text_copy(file->setting, sizeof file->setting, setting);
}

static void own_files_named(void *context, const char *setting, const char *path)
{
    struct search *search = context;
    char real[PATH_MAX];
    const char *name = data_directory_resolve(path, real) ? own_files_name(search, real) : NULL;

    if (strcmp(setting, "log_directory") == 0) {
        (void)text_copy(search->log_directory, sizeof search->log_directory, name ? name : "");
        return;
    }
    if (name && strncmp(name, "raftmgr.", strlen("raftmgr.")) == 0)
        return; /* kept with all *.conf files, and written anew where it is missing */
    own_files_take_setting(search->files, name ? own_files_add(search->files, name, OWN_NAMED) : NULL, setting);
    name = realpath(path, real) ? own_files_name(search, real) : NULL; /* the end of a link */
    if (name)
        (void)own_files_add(search->files, name, OWN_NAMED);
}

bool own_files_can_copy(const char *path)
{
    struct stat found;

    return lstat(path, &found) == 0 &&
           (S_ISLNK(found.st_mode) || ((S_ISREG(found.st_mode) || S_ISDIR(found.st_mode)) &&
                                       found.st_size < TREE_SMALL_BYTES_MAX && access(path, R_OK) == 0));
}

static void own_files_note(char *text, const char *path, const char *what)
{
    if (!text[0])
        (void)text_print(text, TEXT_SIZE, "'%s' %s", path, what);
}

static void own_files_check_length(const struct search *search, const char *path, unsigned type)
{
    const char *name = path + strlen(search->data) + 1;

    if (strlen(name) > TAR_NAME_MAX && (type == DT_REG || type == DT_DIR) && !own_files_is_of_postgres(name))
        own_files_note(search->files->too_long, name, "has a path of more than 99 bytes: shorten it, or move it out");
}

/*
 * Looks for what a copy from this node could not read, in a directory from which nothing can be set aside. Files with
 * a number for a name are PostgreSQL's, which reports their errors itself, and are too many.
 */
static void own_files_check_copied(struct search *search, const char *path, bool of_postgres)
{
    if (access(path, R_OK | X_OK) < 0 && errno == EACCES)
        own_files_note(search->files->unreadable, path, UNREADABLE);
    for (AUTO(folder) folder = folder_of(path); search->copied_left > 0 && folder_next(&folder);) {
        const bool is_numbered = of_postgres && folder.name[0] >= '0' && folder.name[0] <= '9';
        search->copied_left--;
        if (strncmp(folder.name, "pgsql_tmp", strlen("pgsql_tmp")) == 0)
            continue;
        own_files_check_length(search, folder.path.text, folder.type);
        if (folder.type == DT_DIR)
            own_files_check_copied(search, folder.path.text, of_postgres);
        else if (folder.type == DT_REG && !is_numbered && access(folder.path.text, R_OK) < 0 && errno == EACCES)
            own_files_note(search->files->unreadable, folder.path.text, UNREADABLE);
    }
}

/* A base backup leaves out the contents of the other directories. The small ones come first. */
static void own_files_check_copied_folders(struct search *search)
{
    static const char *const copied[] = { "global",  "pg_logical",   "pg_stat",      "pg_twophase",
                                          "pg_xact", "pg_commit_ts", "pg_multixact", "base" };

    search->copied_left = COPIED_ENTRIES;
    if (search->log_directory[0])
        own_files_check_copied(search, path_in(search->data, search->log_directory).text, false);
    search->copied_left = COPIED_ENTRIES;
    for (size_t i = 0; i < ARRAY_LEN(copied); i++)
        own_files_check_copied(search, path_in(search->data, copied[i]).text, true);
}

static void own_files_scan(struct search *search, const char *path);

static void own_files_look_at_directory(struct search *search, const char *path, const struct stat *found)
{
    bool open =
        found->st_uid == geteuid() ? (found->st_mode & S_IRWXU) == S_IRWXU : access(path, R_OK | W_OK | X_OK) == 0;

    if (open) {
        own_files_scan(search, path);
        return;
    }
    own_files_note(search->files->obstacle, path,
                   "may not be changed by PostgreSQL's user: give it to that user, or move it out");
    own_files_check_copied(search, path, false);
}

static void own_files_look_at_file(struct search *search, const char *path, const struct stat *found)
{
    struct own_files *files = search->files;
    struct stat end;

    /* Most files are like this, and need no further call. */
    if (S_ISREG(found->st_mode) && found->st_uid == geteuid() &&
        (found->st_mode & (S_IRUSR | S_IWUSR)) == (S_IRUSR | S_IWUSR))
        return;
    bool leads_on = stat(path, &end) == 0;
    bool special = leads_on ? !S_ISREG(end.st_mode) && !S_ISDIR(end.st_mode) : errno != ENOENT;
    bool unreadable = S_ISREG(found->st_mode) && access(path, R_OK) < 0;
    bool locked = S_ISREG(found->st_mode) && (found->st_uid != geteuid() || !(found->st_mode & S_IWUSR));
    if (unreadable)
        own_files_note(files->no_backup, path, UNREADABLE);
    if (!special && !unreadable && !locked && !S_ISLNK(found->st_mode))
        return;
    struct own_file *file = own_files_add(files, path + strlen(search->data) + 1, OWN_HINDRANCE);
    if (file) {
        file->special = special || (S_ISLNK(found->st_mode) && leads_on && access(path, R_OK) < 0);
        file->unreadable = unreadable;
    }
    if (locked && !own_files_can_copy(path) && clone_paths_is_fixed(search->data))
        own_files_note(files->obstacle, path, "can neither be written nor set aside by PostgreSQL's user: move it out");
}

static void own_files_look_at(struct search *search, const char *path)
{
    struct own_files *files = search->files;
    const char *name = path + strlen(search->data) + 1;
    struct stat found;

    if (lstat(path, &found) < 0 || (clone_paths_is_foreign(name) && strcmp(name, "lost+found") != 0))
        return;
    if (own_files_is_of_postgres(name)) {
        if (S_ISLNK(found.st_mode) && strcmp(name, "pg_wal") != 0)
            own_files_note(files->obstacle, path, "is a link: put its target in its place");
        return;
    }
    own_files_check_length(search, path, IFTODT(found.st_mode));
    if (S_ISDIR(found.st_mode) && access(path, R_OK) < 0)
        own_files_note(files->unreadable, path, UNREADABLE);
    if (!S_ISDIR(found.st_mode))
        own_files_look_at_file(search, path, &found);
    else if (strcmp(name, search->log_directory) != 0)
        own_files_look_at_directory(search, path, &found);
}

static void own_files_scan(struct search *search, const char *path)
{
    for (AUTO(folder) folder = folder_of(path); folder_next(&folder);) {
        if (search->entries_left == 0) {
            search->files->incomplete = true;
            return;
        }
        search->entries_left--;
        own_files_look_at(search, folder.path.text);
    }
}

static void own_files_add_log(struct search *search, const char *path)
{
    char real[PATH_MAX];
    struct stat found;
    const char *name = data_directory_resolve(path, real) ? own_files_name(search, real) : NULL;

    if (name && lstat(real, &found) == 0 && !S_ISLNK(found.st_mode))
        (void)own_files_add(search->files, name, OWN_LOG);
}

static void own_files_look_at_tablespaces(const struct search *search)
{
    if (programs_major(search->data) >= IN_PLACE_MAJOR)
        return;
    for (AUTO(folder) spaces = folder_of(path_of("%s/pg_tblspc", search->data).text); folder_next(&spaces);)
        if (spaces.name[0] != '.' && spaces.type == DT_DIR)
            own_files_note(search->files->obstacle, spaces.path.text,
                           "is a directory, where pg_rewind needs a link: move its tables to a tablespace with a "
                           "LOCATION, and drop this one");
}

static void own_files_search(const struct pg_config *config, bool with_scripts, size_t entries_max,
                             struct own_files *ret)
{
    struct search search = { .files = ret, .entries_left = entries_max, .copied_left = COPIED_ENTRIES };

    ret->count = 0;
    ret->incomplete = false;
    ret->obstacle[0] = ret->unreadable[0] = ret->no_backup[0] = ret->too_long[0] = '\0';
    if (!realpath(config->data_directory, search.data))
        return;
    named_paths_visit(config, own_files_named, &search);
    if (with_scripts)
        named_paths_visit_scripts(config, own_files_named, &search);
    own_files_scan(&search, search.data);
    own_files_check_copied_folders(&search);
    own_files_look_at_tablespaces(&search);
    own_files_add_log(&search, path_of("%s/%s", config->data_directory, search.log_directory).text);
    own_files_add_log(&search, config->log_file[0] ? config->log_file
                                                   : our_file_path(OUR_FILE_SERVER_LOG, config->data_directory).text);
}

void own_files_find(const struct pg_config *config, struct own_files *ret)
{
    own_files_search(config, true, SIZE_MAX, ret);
}

void own_files_find_hindrances(const struct pg_config *config, size_t entries_max, struct own_files *ret)
{
    own_files_search(config, false, entries_max, ret);
}
