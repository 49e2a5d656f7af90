/* old_data.c - see old_data.h. Such a directory is known by its name (clone_paths.h), which ends in a number. */
#include "pg/clone/old_data.h"

#include <errno.h>
#include <unistd.h>

#include "base/tree.h"
#include "pg/files/clone_paths.h"
#include "pg/files/data_place.h"
#include "pg/files/former_note.h"
#include "pg/files/unfinished.h"
#include "pg/files/volumes.h"

#define CHECKED_ENTRIES_MAX 10000 /* of one directory tree */
#define GIVEN_UP ".0"             /* ends the name of a directory whose removal has begun. No clone gives that number */
#define NO_PERMISSION "raftmgrd may not change directory '%s': correct its owner or its permissions"

/* Adds the directories whose path is `stem` and a number, unless the node's own data lies in them. */
static void old_data_add(struct old_data *old, const char *place, const char *stem, const char *in_use)
{
    const struct path whole = path_of("%s%s", place, stem);
    const char *prefix = path_name(whole.text);

    for (AUTO(folder) folder = folder_of(path_parent(whole.text).text);
         old->count < OLD_DATA_MAX && folder_next(&folder);) {
        const char *number = strncmp(folder.name, prefix, strlen(prefix)) == 0 ? folder.name + strlen(prefix) : "";
        old->count += number[0] && number[0] != '.' && !number[strspn(number, "0123456789.")] &&
                      folder.type == DT_DIR && !strstr(in_use, folder.path.text) &&
                      text_copy(old->paths[old->count], PATH_SIZE, folder.path.text);
    }
}

void old_data_find(const struct pg_config *config, bool with_diverged, struct old_data *ret)
{
    char links[SETTING_TEXT_SIZE];
    char place[PATH_SIZE];
    char what[UNFINISHED_WHAT_SIZE];
    struct token token;

    ret->count = 0;
    volumes_read_links(config, links);
    old_data_add(ret, config->data_directory, ".old-", links);
    old_data_add(ret, config->data_directory, "/" CLONE_OLD "/" CLONE_OLD_PREFIX, links);
    for (const char *at = links; (at = strchr(at, '/')) != NULL; at += strcspn(at, "\n")) {
        (void)snprintf(place, sizeof place, "%.*s", (int)strcspn(at, "\n"), at);
        data_directory_follow_links(place);
        old_data_add(ret, place, ".old-", links);
    }
    ret->large = ret->count;
    if (with_diverged)
        old_data_add(ret, config->state_directory, "/diverged/", "");
    if (!unfinished_read(config, what, &token))
        old_data_add(ret, config->state_directory, "/kept-", "");
}

int old_data_check_unused(const struct old_data *old, struct err *err)
{
    for (unsigned i = 0; i < old->large; i++)
        if (data_place_count_processes(old->paths[i], NULL) > 0)
            return err_set(err, ERR_REFUSED, "a PostgreSQL server runs in '%s': stop it first", old->paths[i]);
    return 0;
}

static bool old_data_is_denied(const char *path, int mode)
{
    return access(path, mode) < 0 && (errno == EACCES || errno == EPERM || errno == EROFS);
}

/* An empty directory needs no rights of its own to be removed. Only root can see whether lost+found is empty. */
static bool old_data_may_have_entries(const char *directory)
{
    AUTO(folder) folder = folder_of(directory);

    return folder_next(&folder) || (folder.error == EACCES && strcmp(path_name(directory), "lost+found") != 0);
}

/* The owner of a file does not matter. The directory of a database is not listed, because it may be huge. */
static int old_data_check_entry(void *ctx, const struct tree_entry *entry, struct err *err)
{
    unsigned *count = ctx;
    const char *name = path_name(entry->path);

    if (++*count > CHECKED_ENTRIES_MAX)
        return ERR_TOO_BIG;
    if (!S_ISDIR(entry->status.st_mode))
        return 0;
    if (file_is_mount_point(entry->path))
        return err_set(err, ERR_REFUSED, "'%s' is a mount point: unmount it", path_brief(entry->path, 130).text);
    if (old_data_is_denied(entry->path, R_OK | W_OK | X_OK) && old_data_may_have_entries(entry->path))
        return err_set(err, ERR_REFUSED, NO_PERMISSION, path_brief(entry->path, 130).text);
    return name[strspn(name, "0123456789")] ? 0 : TREE_SKIP;
}

int old_data_check_removable(const struct old_data *old, struct err *err)
{
    for (unsigned i = 0; i < old->count; i++) {
        const struct path above = path_parent(old->paths[i]);
        struct err obstacle = { 0 };
        unsigned count = 0;

        if (old_data_is_denied(above.text, W_OK | X_OK))
            return err_set(err, ERR_REFUSED, NO_PERMISSION, path_brief(above.text, 130).text);
        (void)tree_walk(old->paths[i], FILE_IF_THERE | TREE_READABLE, old_data_check_entry, &count, &obstacle);
        if (obstacle.code == ERR_REFUSED)
            return err_set(err, ERR_REFUSED, "%s", obstacle.text);
    }
    return 0;
}

static bool old_data_is_given_up(const char *path)
{
    return strcmp(path + strlen(path) - strlen(GIVEN_UP), GIVEN_UP) == 0;
}

int old_data_check_copies(const struct pg_config *config, const struct old_data *old, struct giving_up *step,
                          struct err *err)
{
    const char *paths[OLD_DATA_MAX];
    unsigned count = 0;

    for (unsigned i = 0; i < old->large; i++)
        if (!old_data_is_given_up(old->paths[i]))
            paths[count++] = old->paths[i];
    return give_up_old_data(step, config, paths, count, false, err);
}

/* What an interrupted removal leaves would be another loss than the one that has passed the gate. */
static void old_data_mark_given_up(struct old_data *old)
{
    for (unsigned i = 0; i < old->large; i++) {
        const struct path marked = path_of("%s" GIVEN_UP, old->paths[i]);
        if (!old_data_is_given_up(old->paths[i]) && compare_has_pages(old->paths[i]) &&
            strlen(marked.text) < PATH_SIZE && file_rename(old->paths[i], marked.text, FILE_NEW, NULL) == 0)
            (void)text_copy(old->paths[i], PATH_SIZE, marked.text);
    }
}

int old_data_remove(const struct pg_config *config, bool with_diverged, struct giving_up *step,
                    void (*removes)(const char *path), struct err *err)
{
    struct old_data old = { .count = OLD_DATA_MAX };
    int failed = 0;

    while (!failed && old.count == OLD_DATA_MAX) {
        old_data_find(config, with_diverged, &old);
        failed = old_data_check_unused(&old, err);
        if (!failed)
            failed = old_data_check_copies(config, &old, step, err);
        if (!failed) /* the node must not return to data that is partly removed */
            failed = former_note_remove(config, err);
        for (unsigned i = 0; i < old.count && !failed && removes; i++)
            removes(old.paths[i]);
        if (!failed)
            old_data_mark_given_up(&old);
        for (unsigned i = 0; i < old.count && !failed; i++)
            failed = data_place_remove(old.paths[i], err);
    }
    return failed ? failed : give_up_forget_doubts(config, err);
}
