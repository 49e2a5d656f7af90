/* aside.c - see aside.h. */
#include "pg/files/aside.h"

#include <limits.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/path.h"
#include "base/text.h"

#define FOLDER "pg_stat_tmp"
#define PREFIX "raftmgr-aside."
#define SLASH '\n' /* own_files_find() lists no name with it */

static void aside_replace(char *text, char from, char to)
{
    for (char *at = strchr(text, from); at; at = strchr(at + 1, from))
        *at = to;
}

void aside_move(const char *data_directory, const struct own_files *files, bool rewind)
{
    char aside[PATH_MAX];
    struct stat found;

    for (unsigned i = 0; i < files->count; i++) {
        const struct own_file *file = &files->list[i];
        if (!file->unreadable && !(file->special && rewind))
            continue;
        size_t length = text_print(aside, sizeof aside, "%s/" FOLDER "/" PREFIX "%s", data_directory, file->name);
        aside_replace(aside + length - strlen(file->name), '/', SLASH);
        if (lstat(aside, &found) < 0 || S_ISSOCK(found.st_mode))
            (void)file_rename(path_of("%s/%s", data_directory, file->name).text, aside, 0, NULL);
    }
}

/* If its place is taken, a socket is out of use. Any other file gets a name beside it. */
static void aside_put_back_one(const char *data_directory, const char *entry)
{
    char path[PATH_MAX];
    struct stat found;

    const struct path aside = path_of("%s/" FOLDER "/%s", data_directory, entry);
    (void)text_print(path, sizeof path, "%s/%s", data_directory, entry + strlen(PREFIX));
    aside_replace(path + strlen(data_directory), SLASH, '/');
    bool taken = lstat(path, &found) == 0;
    if (taken && lstat(aside.text, &found) == 0 && S_ISSOCK(found.st_mode))
        (void)file_drop(aside.text, NULL);
    else if (!taken || (text_append(path, sizeof path, ".earlier") && lstat(path, &found) < 0))
        (void)file_rename(aside.text, path, 0, NULL);
}

void aside_put_back(const char *data_directory)
{
    for (AUTO(folder) folder = folder_of(path_of("%s/" FOLDER, data_directory).text); folder_next(&folder);)
        if (strncmp(folder.name, PREFIX, strlen(PREFIX)) == 0)
            aside_put_back_one(data_directory, folder.name);
}
