/* clone_places.c - empties the directories for a copy, without losing what is in them. See clone_places.h. */
#include "pg/clone/clone_places.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/path.h"
#include "base/state_file.h"
#include "guard/instance.h"
#include "pg/clone/clone.h"
#include "pg/connections/programs.h"
#include "pg/files/clone_paths.h"
#include "pg/files/data_directory.h"
#include "pg/files/unfinished.h"
#include "pg/files/volumes.h"

#define ASIDE_TRIES 100
#define NOTE_BYTES_MAX (CLONE_OUTSIDE_MAX * PATH_SIZE + 1)
#define LINK_SIZE (FILE_PATH_SIZE + 256)
#define MOVING CLONE_OLD "/" CLONE_OLD_PREFIX "moving"

void clone_places_init(struct clone_places *places, const char *data_directory, const char *waldir)
{
    places->data_bytes = 0;
    places->discard = places->moves_foreign = places->forgets_mounts = false;
    places->outside_count = waldir[0] ? 1 : 0;
    (void)text_copy(places->data_directory, PATH_SIZE, data_directory);
    (void)text_copy(places->outside[0].path, PATH_SIZE, waldir);
    places->outside[0].bytes = 0;
    places->outside[0].own = places->outside[0].nested = false;
    data_directory_follow_links(places->outside[0].path);
}

/* Takes OLD from a line of the mapping as pg_basebackup does: without "\\" before "=", and without slashes at the end.
 * Returns the place behind the "=". */
static const char *clone_places_take_old(const char *line, char *ret_old)
{
    size_t used = 0;

    for (; *line && *line != '\n' && *line != '='; line++) {
        line += line[0] == '\\' && line[1] == '=';
        if (used + 1 < PATH_SIZE)
            ret_old[used++] = *line;
    }
    while (used > 1 && ret_old[used - 1] == '/')
        used--;
    ret_old[used] = '\0';
    return line + (*line == '=');
}

static void clone_places_map(const char *directory, const char *mapping, char *ret_path)
{
    char old[PATH_SIZE];

    (void)text_copy(ret_path, PATH_SIZE, directory);
    for (const char *at = mapping; *at; at += strcspn(at, "\n"), at += *at == '\n') {
        at = clone_places_take_old(at, old);
        if (strcmp(old, directory) == 0)
            (void)snprintf(ret_path, PATH_SIZE, "%.*s", (int)strcspn(at, "\n"), at);
    }
    data_directory_follow_links(ret_path);
}

int clone_places_keep(char *mapping, const char *old, const char *new, struct err *err)
{
    char mapped[PATH_SIZE];
    size_t used = strlen(mapping);

    for (const char *at = mapping; *at; at += strcspn(at, "\n"), at += *at == '\n') {
        at = clone_places_take_old(at, mapped);
        if (strcmp(mapped, old) == 0)
            return 0;
    }
    if (strcmp(old, new) == 0)
        return 0;
    const char *between = used > 0 && mapping[used - 1] != '\n' ? "\n" : "";
    bool fits = snprintf(mapping + used, SETTING_TEXT_SIZE - used, "%s%s=%s", between, old, new) <
                (int)(SETTING_TEXT_SIZE - used);
    return fits && !strchr(old, '=') && !strchr(new, '=')
               ? 0
               : err_set(err, ERR_REFUSED, "set tablespace_mapping for '%s'", old);
}

int clone_places_add(struct clone_places *places, const char *row, const char *mapping, struct err *err)
{
    char *directory;
    uint64_t bytes = strtoull(row, &directory, 10);

    directory += strspn(directory, " ");
    if (directory[0] != '/') {
        places->data_bytes += bytes;
        return 0;
    }
    if (places->outside_count == CLONE_OUTSIDE_MAX)
        return err_set(err, ERR_REFUSED, "a clone takes %d tablespaces, a WAL directory included: the source has more",
                       CLONE_OUTSIDE_MAX);
    struct clone_outside *outside = &places->outside[places->outside_count++];
    outside->bytes = bytes;
    outside->own = false;
    clone_places_map(directory, mapping, outside->path);
    size_t length = strlen(places->data_directory);
    outside->nested = strncmp(outside->path, places->data_directory, length) == 0 && outside->path[length] == '/' &&
                      strcmp(strrchr(outside->path, '/'), strrchr(directory, '/')) == 0;
    return 0;
}

void clone_places_recall(struct clone_places *places, const struct pg_config *config)
{
    for (unsigned i = 0; i < places->outside_count; i++)
        places->outside[i].own = volumes_had(config, places->outside[i].path);
}

/* --- checks --- */

/* 1: has entries, 0: empty or missing, negative: could not be read. */
static int clone_places_has_entries(const char *path, struct err *err)
{
    struct dirent *entry;
    int found = 0;
    DIR *directory = opendir(path);

    if (!directory)
        return errno == ENOENT ? 0 : err_set_errno(err, errno, "could not open directory '%s'", path);
    while (!found && (entry = readdir(directory)) != NULL)
        found = strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
    (void)closedir(directory);
    return found;
}

static bool clone_places_has_data(const char *data_directory)
{
    struct dirent *entry;
    bool found = false;
    DIR *directory = opendir(data_directory);

    while (directory && !found && (entry = readdir(directory)) != NULL)
        found = strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
                !clone_paths_is_foreign(entry->d_name);
    if (directory)
        (void)closedir(directory);
    return found;
}

int clone_directory(const char *data_directory, enum clone_directory *ret, struct err *err)
{
    AUTO(instance) instance = { 0 };

    int failed = instance_open(&instance, data_directory, err);
    int left = failed ? failed : instance_count(&instance, err);
    if (left < 0)
        return left;
    int entries = clone_places_has_entries(data_directory, err);
    if (entries < 0)
        return entries;
    *ret = !file_exists(data_directory)             ? CLONE_DIRECTORY_ABSENT
           : left > 0                               ? CLONE_DIRECTORY_RUNNING
           : !clone_places_has_data(data_directory) ? CLONE_DIRECTORY_EMPTY
           : programs_major(data_directory) > 0     ? CLONE_DIRECTORY_POSTGRES
                                                    : CLONE_DIRECTORY_OTHER;
    return 0;
}

static bool clone_places_leads_to(const char *link, const char *path)
{
    struct stat own;
    struct stat target;
    struct stat wanted;

    return lstat(link, &own) == 0 && S_ISLNK(own.st_mode) && stat(link, &target) == 0 && stat(path, &wanted) == 0 &&
           target.st_dev == wanted.st_dev && target.st_ino == wanted.st_ino;
}

/* Finds the link of this data directory that leads to the directory: pg_wal, or that of a tablespace. */
static bool clone_places_find_link(const char *data_directory, const char *path, char ret_link[LINK_SIZE])
{
    char tablespaces[FILE_PATH_SIZE];
    struct dirent *entry;
    bool found;

    (void)snprintf(ret_link, LINK_SIZE, "%s/pg_wal", data_directory);
    (void)snprintf(tablespaces, sizeof tablespaces, "%s/pg_tblspc", data_directory);
    found = clone_places_leads_to(ret_link, path);
    DIR *directory = found ? NULL : opendir(tablespaces);
    while (directory && !found && (entry = readdir(directory)) != NULL) {
        (void)snprintf(ret_link, LINK_SIZE, "%s/%s", tablespaces, entry->d_name);
        found = clone_places_leads_to(ret_link, path);
    }
    if (directory)
        (void)closedir(directory);
    return found;
}

/* Base backups of this node would fail at a directory that PostgreSQL may not read. */
static int clone_places_check_lost_found(const char *data_directory, struct err *err)
{
    char path[FILE_PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/lost+found", data_directory);
    if (!file_exists(path) || access(path, R_OK | X_OK) == 0)
        return 0;
    return err_set(err, ERR_REFUSED,
                   "'%s' cannot be read, so no other node could be cloned from this one: set data_directory to a "
                   "directory below '%s'",
                   path, data_directory);
}

static void clone_places_note_path(const struct pg_config *config, char *path)
{
    (void)snprintf(path, FILE_PATH_SIZE, "%s/clone-places", config->state_directory);
}

static bool clone_places_is_noted(const char *note, const char *path)
{
    size_t length = strlen(path);

    for (const char *at = note; *at; at += strcspn(at, "\n"), at += *at == '\n') {
        if (strcspn(at, "\n") == length && strncmp(at, path, length) == 0)
            return true;
    }
    return false;
}

/* The entries of a data directory that cannot be renamed are moved one by one. None of them may be a mount point. */
static int clone_places_check_entries(const char *data_directory, struct err *err)
{
    char path[LINK_SIZE];
    struct dirent *entry;
    int failed = 0;
    DIR *directory = clone_paths_is_fixed(data_directory) ? opendir(data_directory) : NULL;

    while (directory && !failed && (entry = readdir(directory)) != NULL) {
        (void)snprintf(path, sizeof path, "%s/%s", data_directory, entry->d_name);
        if (entry->d_name[0] != '.' && !clone_paths_is_foreign(entry->d_name) && clone_paths_is_fixed(path))
            failed = err_set(err, ERR_REFUSED,
                             "'%s' cannot be moved, and '%s' cannot be renamed: mount it outside (the settings waldir "
                             "and tablespace_mapping say where)",
                             path, data_directory);
    }
    if (directory)
        (void)closedir(directory);
    return failed;
}

/* A directory with files that are not this node's may be in use by another server. */
static int clone_places_check_outside(const struct clone_places *places, const struct clone_outside *outside,
                                      const char *note, struct err *err)
{
    const char *path = outside->path;
    char link[LINK_SIZE];
    int entries = clone_places_has_entries(path, err);

    if (clone_paths_is_fixed(path) && clone_places_has_entries(path_of("%s/" CLONE_OLD, path).text, NULL) > 0)
        return err_set(err, ERR_REFUSED,
                       "directory '%.80s' must be empty before a clone, and has data of an upgrade or a restore: end "
                       "that with --finish or --cancel",
                       path);
    if (entries <= 0 || clone_places_is_noted(note, path))
        return entries < 0 ? entries : 0;
    bool own = outside->own || clone_places_find_link(places->data_directory, path, link);
    bool fixed = clone_paths_is_fixed(path);
    if (!own && !places->moves_foreign && !fixed)
        return err_set(err, ERR_REFUSED,
                       "directory '%.80s' is not empty, and its files are not this node's: set tablespace_mapping or "
                       "waldir, or let the clone rename it, by --set-aside-foreign",
                       path);
    (void)snprintf(link, sizeof link, "%s/lost+found", path);
    if (!fixed || (own && places->discard && !file_exists(link)))
        return 0;
    return err_set(err, ERR_REFUSED, "directory '%.80s' must be empty before a clone, and cannot be renamed: %s", path,
                   own && !file_exists(link) ? "run " DISCARD_COMMAND
                                             : "set tablespace_mapping or waldir to another one");
}

int clone_places_check(const struct clone_places *places, const struct pg_config *config, struct err *err)
{
    char path[FILE_PATH_SIZE];
    /* The place of an unfinished copy becomes free first. A restore goes on there, and needs room for the rest only. */
    bool unfinished =
        unfinished_is_our_clone(config) || (clone_is_restore(&config->clone) && unfinished_has_place(config));
    AUTO(buf) note = { 0 };

    clone_places_note_path(config, path);
    bool noted = unfinished && state_file_read(path, &note, NULL) == 0;
    int failed = state_file_check(path, err);
    if (!failed)
        failed = unfinished_check(config, err);
    if (!failed)
        failed = volumes_check_mounted(places->forgets_mounts ? NULL : config, places->data_directory, err);
    for (unsigned i = 0; i < places->outside_count && !failed; i++)
        failed = volumes_check_mounted(places->forgets_mounts ? NULL : config, places->outside[i].path, err);
    for (unsigned i = 0; i < places->outside_count && !failed; i++)
        if (places->outside[i].nested && !clone_is_restore(&config->clone))
            failed = err_set(err, ERR_REFUSED,
                             "pg_basebackup cannot put a tablespace into the data directory: set tablespace_mapping, "
                             "so that '%.100s' lies outside",
                             places->outside[i].path);
    if (!failed)
        failed = clone_places_check_lost_found(places->data_directory, err);
    if (!failed)
        failed = clone_places_check_entries(places->data_directory, err);
    if (!failed && !unfinished)
        failed = clone_places_check_room(places, places->data_directory, err);
    for (unsigned i = 0; i < places->outside_count && !failed; i++) {
        failed = clone_places_check_outside(places, &places->outside[i], noted ? (const char *)note.bytes : "", err);
        if (!failed && !unfinished)
            failed = clone_places_check_room(places, places->outside[i].path, err);
    }
    return failed;
}

bool clone_places_has_outside(const struct clone_places *places)
{
    for (unsigned i = 0; i < places->outside_count; i++) {
        if (clone_places_has_entries(places->outside[i].path, NULL) > 0)
            return true;
    }
    return false;
}

/* --- setting aside --- */

/* Finds a free name for old data, with a number behind the suffix where needed. */
static int clone_places_name_aside(const char *directory, const char *suffix, char *ret_aside, struct err *err)
{
    char numbered[64];

    for (int i = 1; i < ASIDE_TRIES; i++) {
        (void)snprintf(numbered, sizeof numbered, i == 1 ? "%s" : "%s.%d", suffix, i);
        if (!clone_paths_aside(directory, numbered, ret_aside))
            return err_set(err, ERR_CONFIG, "path '%s' is too long", directory);
        if (!file_exists(ret_aside))
            return 0;
    }
    return err_set(err, ERR_REFUSED, "there is no free name beside '%s'", directory);
}

static int clone_places_rename(const char *from, const char *to, struct err *err)
{
    return rename(from, to) < 0 ? err_set_errno(err, errno, "could not rename '%s' to '%s'", from, to) : 0;
}

/* Moves the entries of one directory into another. Entries that do not belong to the data stay. */
static int clone_places_move_entries(const char *from, const char *to, struct err *err)
{
    char old[FILE_PATH_SIZE + 256];
    char new[FILE_PATH_SIZE + 256];
    struct dirent *entry;
    int failed = 0;
    DIR *directory = opendir(from);

    if (!directory)
        return err_set_errno(err, errno, "could not open directory '%s'", from);
    while (!failed && (entry = readdir(directory)) != NULL) {
        const char *name = entry->d_name;
        if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0 || clone_paths_is_foreign(name))
            continue;
        (void)snprintf(old, sizeof old, "%s/%s", from, name);
        (void)snprintf(new, sizeof new, "%s/%s", to, name);
        failed = clone_places_rename(old, new, err);
    }
    (void)closedir(directory);
    if (!failed)
        failed = file_sync_dir(to, err);
    return failed ? failed : file_sync_dir(from, err);
}

/* The directory "moving" has a name of its own, so that an interrupted move goes on where it was. */
static int clone_places_set_aside_inside(const char *data_directory, const char *aside, struct err *err)
{
    char path[FILE_PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/" CLONE_OLD, data_directory);
    int failed = file_make_directory(path, 0700, err);
    (void)snprintf(path, sizeof path, "%s/" MOVING, data_directory);
    if (!failed)
        failed = file_make_directory(path, 0700, err);
    if (!failed)
        failed = clone_places_move_entries(data_directory, path, err);
    return failed ? failed : clone_places_rename(path, aside, err);
}

static int clone_places_set_outside_aside(const struct clone_places *places, const struct clone_outside *outside,
                                          const char *suffix, struct err *err)
{
    const char *path = outside->path;
    char aside[PATH_SIZE];
    char link[LINK_SIZE];
    char new[LINK_SIZE + 8];
    int entries = clone_places_has_entries(path, err);

    bool linked = entries > 0 && clone_places_find_link(places->data_directory, path, link);
    bool foreign = !linked && !outside->own;
    if (entries <= 0 || (foreign && !places->moves_foreign))
        return entries < 0 ? entries : 0; /* what is not this node's stays, and pg_basebackup refuses it */
    (void)snprintf(new, sizeof new, "%s%s", foreign ? "foreign-" : "", suffix); /* no cleanup removes these */
    int failed = clone_places_name_aside(path, new, aside, err);
    if (!failed)
        failed = clone_places_rename(path, aside, err);
    if (failed || !linked)
        return failed;
    (void)snprintf(new, sizeof new, "%s.new", link);
    (void)unlink(new);
    if (symlink(aside, new) < 0)
        return err_set_errno(err, errno, "could not make link '%s'", new);
    return clone_places_rename(new, link, err);
}

int clone_places_set_aside(const struct clone_places *places, const char *suffix, char *ret_aside, struct err *err)
{
    const char *data_directory = places->data_directory;
    AUTO(instance) instance = { 0 };
    int failed = instance_open(&instance, data_directory, err);
    int left = failed ? failed : instance_count(&instance, err);

    ret_aside[0] = '\0';
    if (left > 0)
        return err_set(err, ERR_REFUSED, "%d PostgreSQL processes are left in '%s'", left, data_directory);
    /* The directories outside come first, because the links to them are still in their place. */
    failed = left;
    for (unsigned i = 0; i < places->outside_count && !failed; i++)
        failed = clone_places_set_outside_aside(places, &places->outside[i], suffix, err);
    if (failed || !clone_places_has_data(data_directory))
        return failed;
    failed = clone_places_name_aside(data_directory, suffix, ret_aside, err);
    if (failed)
        return failed;
    return clone_paths_is_fixed(data_directory) ? clone_places_set_aside_inside(data_directory, ret_aside, err)
                                                : clone_places_rename(data_directory, ret_aside, err);
}

/* --- unfinished copies --- */

int clone_places_begin(const struct clone_places *places, const struct pg_config *config, struct token token,
                       struct err *err)
{
    char path[FILE_PATH_SIZE];
    AUTO(buf) old = { 0 };
    AUTO(buf) text;

    buf_init(&text, NOTE_BYTES_MAX);
    clone_places_note_path(config, path);
    /* A restore that goes on finds its own files in the directories that it has noted. */
    bool goes_on = unfinished_has_place(config) && state_file_read(path, &old, NULL) == 0;
    for (unsigned i = 0; i < places->outside_count; i++) {
        bool noted = goes_on && clone_places_is_noted((const char *)old.bytes, places->outside[i].path);
        if (!noted && clone_places_has_entries(places->outside[i].path, NULL) != 0)
            continue; /* these files are not the copy's, and must never be removed */
        buf_put(&text, places->outside[i].path, strlen(places->outside[i].path));
        buf_put(&text, "\n", 1);
    }
    buf_put_u8(&text, 0);
    int failed = text.failed ? err_set(err, ERR_MEMORY, "out of memory")
                             : state_file_write(path, (const char *)text.bytes, NULL, err);
    return failed ? failed : unfinished_begin_clone(config, token, err);
}

int clone_places_end(const struct pg_config *config, struct err *err)
{
    char path[FILE_PATH_SIZE];

    /* The note has a meaning only with the mark. A mark without its note would leave the files outside for ever. */
    int failed = unfinished_clear(config, err);
    clone_places_note_path(config, path);
    return failed ? failed : file_remove(path, err);
}

static int clone_places_discard_one(const char *path, struct err *err)
{
    char remains[PATH_SIZE];
    int entries = clone_places_has_entries(path, err);

    if (entries <= 0 || !clone_paths_remains(path, remains))
        return entries < 0 ? entries : 0;
    if (!clone_paths_is_fixed(path))
        return clone_places_rename(path, remains, err);
    (void)rmdir(path_of("%s/" CLONE_OLD, path).text); /* pg_rewind brings an empty one from its source */
    int failed = file_make_directory(remains, 0700, err);
    return failed ? failed : clone_places_move_entries(path, remains, err);
}

int clone_places_give_up(const struct clone_places *places, struct err *err)
{
    char link[LINK_SIZE];
    int failed = 0;

    for (unsigned i = 0; i < places->outside_count && !failed; i++)
        if (places->outside[i].own || clone_places_find_link(places->data_directory, places->outside[i].path, link))
            failed = clone_places_discard_one(places->outside[i].path, err);
    return failed ? failed : clone_places_discard_one(places->data_directory, err);
}

int clone_places_discard(const struct clone_places *places, const struct pg_config *config, struct err *err)
{
    char path[FILE_PATH_SIZE];
    char copy[PATH_SIZE];
    char remains[PATH_SIZE];
    AUTO(buf) note = { 0 };

    clone_places_note_path(config, path);
    int failed = state_file_read(path, &note, err);
    if (failed == -ERR_NOT_FOUND)
        failed = 0;
    for (unsigned i = 0; i < places->outside_count && !failed && note.length > 0; i++)
        if (clone_places_is_noted((const char *)note.bytes, places->outside[i].path))
            failed = clone_places_discard_one(places->outside[i].path, err);
    if (failed)
        return failed;
    if (!clone_paths_copy(places->data_directory, copy) || !clone_paths_remains(places->data_directory, remains))
        return err_set(err, ERR_CONFIG, "path '%s' is too long", places->data_directory);
    if (strcmp(copy, places->data_directory) == 0)
        return clone_places_rename(copy, remains, err);
    /* Inside: the copy may be moved up already, or in part. */
    failed = file_make_directory(remains, 0700, err);
    if (!failed && unfinished_names(config, places->data_directory))
        failed = clone_places_move_entries(places->data_directory, remains, err);
    (void)snprintf(path, sizeof path, "%s/copy", remains);
    return failed || !file_exists(copy) ? failed : clone_places_rename(copy, path, err);
}

unsigned clone_places_remains(const struct clone_places *places, char (*ret_paths)[PATH_SIZE])
{
    unsigned count = 0;

    for (unsigned i = 0; i < places->outside_count; i++)
        count += clone_paths_remains(places->outside[i].path, ret_paths[count]) && file_exists(ret_paths[count]);
    count += clone_paths_remains(places->data_directory, ret_paths[count]) && file_exists(ret_paths[count]);
    return count;
}

/* pg_basebackup leaves the mode of a directory that was there. The source has given the label the mode of its files. */
static int clone_places_take_mode(const struct clone_places *places, const char *copy, struct err *err)
{
    char label[FILE_PATH_SIZE];
    struct stat found;

    (void)snprintf(label, sizeof label, "%s/backup_label", copy);
    if (stat(label, &found) < 0 || ((found.st_mode & 0777) != 0640 && (found.st_mode & 0777) != 0600))
        return 0;
    mode_t mode = found.st_mode & S_IRGRP ? 0750 : 0700;
    for (unsigned i = 0; i < places->outside_count; i++)
        (void)chmod(places->outside[i].path, mode); /* PostgreSQL runs with any mode there */
    return chmod(copy, mode) < 0 ? err_set_errno(err, errno, "could not change the mode of '%s'", copy) : 0;
}

int clone_places_install(const struct clone_places *places, const struct pg_config *config, struct err *err)
{
    char copy[PATH_SIZE];
    char old[FILE_PATH_SIZE];
    struct stat made;

    if (!clone_paths_copy(places->data_directory, copy) || !file_exists(copy))
        return 0;
    int failed = clone_places_take_mode(places, copy, err);
    if (failed || strcmp(copy, places->data_directory) == 0)
        return failed;
    /* PostgreSQL demands this mode. */
    if (stat(copy, &made) < 0 || chmod(places->data_directory, made.st_mode & 0777) < 0)
        return err_set_errno(err, errno, "could not change the mode of '%s'", places->data_directory);
    (void)snprintf(old, sizeof old, "%s/" CLONE_OLD, copy);
    (void)rmdir(old); /* the source's: it is always empty in a copy */
    /* From now on the mark names the data directory, where nothing but the copy will be. */
    failed = unfinished_move_mark(config, err);
    if (!failed)
        failed = clone_places_move_entries(copy, places->data_directory, err);
    if (!failed && rmdir(copy) < 0)
        failed = err_set_errno(err, errno, "could not remove directory '%s'", copy);
    return failed;
}
