/* old_data.c - see old_data.h. Such a directory is known by its name (clone_paths.h), which ends in a number. */
#include "pg/clone/old_data.h"

#include <dirent.h>
#include <sys/stat.h>

#include "pg/clone/clone_places.h"
#include "pg/files/clone_paths.h"
#include "pg/files/unfinished.h"
#include "pg/files/volumes.h"

/* Adds the directories whose path is `stem` and a number, unless the node's own data lies in them. */
static void old_data_add(struct old_data *old, const char *place, const char *stem, const char *in_use)
{
    char parent[FILE_PATH_SIZE];
    struct stat found;

    (void)snprintf(parent, sizeof parent, "%s%s", place, stem);
    char *prefix = strrchr(parent, '/');
    if (!prefix)
        return;
    *prefix++ = '\0';
    DIR *directory = opendir(parent[0] ? parent : "/");
    if (!directory)
        return;
    for (const struct dirent *entry; old->count < OLD_DATA_MAX && (entry = readdir(directory)) != NULL;) {
        char *path = old->paths[old->count];
        const char *number = strncmp(entry->d_name, prefix, strlen(prefix)) == 0 ? entry->d_name + strlen(prefix) : "";
        old->count += number[0] && number[0] != '.' && !number[strspn(number, "0123456789.")] &&
                      snprintf(path, PATH_SIZE, "%s/%s", parent, entry->d_name) < PATH_SIZE &&
                      lstat(path, &found) == 0 && S_ISDIR(found.st_mode) && !strstr(in_use, path);
    }
    (void)closedir(directory);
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
    enum clone_directory found = CLONE_DIRECTORY_ABSENT;

    for (unsigned i = 0; i < old->large; i++)
        if (clone_directory(old->paths[i], &found, NULL) == 0 && found == CLONE_DIRECTORY_RUNNING)
            return err_set(err, ERR_REFUSED, "a PostgreSQL server runs in '%s': stop it first", old->paths[i]);
    return 0;
}
