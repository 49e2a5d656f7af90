/* clone_paths.c - paths of copies and of old data. See clone_paths.h. */
#include "pg/files/clone_paths.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"

#define COPY "raftmgr.copy"
#define UNFINISHED "raftmgr.unfinished"

bool clone_paths_is_fixed(const char *directory)
{
    return access(directory, F_OK) == 0 && (file_is_mount_point(path_of("%s/.", directory).text) ||
                                            access(path_parent(directory).text, W_OK | X_OK) < 0);
}

struct path clone_paths_copy(const char *data_directory)
{
    return path_of("%s%s", data_directory, clone_paths_is_fixed(data_directory) ? "/" COPY : "");
}

struct path clone_paths_remains(const char *directory)
{
    return path_of("%s%s", directory, clone_paths_is_fixed(directory) ? "/" UNFINISHED : ".raftmgr-unfinished");
}

struct path clone_paths_aside(const char *directory, const char *suffix)
{
    return path_of("%s%s%s", directory, clone_paths_is_fixed(directory) ? "/" CLONE_OLD "/" CLONE_OLD_PREFIX : ".old-",
                   suffix);
}

bool clone_paths_is_foreign(const char *name)
{
    static const char *const names[] = { CLONE_OLD, COPY, UNFINISHED, "lost+found" };

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (strcmp(name, names[i]) == 0)
            return true;
    }
    return false;
}

bool clone_paths_has_old(const char *data_directory)
{
    for (AUTO(folder) old = folder_of(path_of("%s/" CLONE_OLD, data_directory).text); folder_next(&old);)
        if (strncmp(old.name, CLONE_OLD_PREFIX, strlen(CLONE_OLD_PREFIX)) == 0 &&
            !strstr(old.name, CLONE_OLD_PREFIX CLONE_OLD_UPGRADED))
            return true;
    return false;
}

bool clone_paths_has_old_outside(const char *data_directory)
{
    for (AUTO(folder) spaces = folder_of(path_of("%s/pg_tblspc", data_directory).text); folder_next(&spaces);)
        if (clone_paths_has_old(spaces.path.text))
            return true;
    return clone_paths_has_old(path_of("%s/pg_wal", data_directory).text);
}

int clone_paths_check_rewind(const char *data_directory, struct err *err)
{
    if (clone_paths_has_old(data_directory))
        return err_set(err, ERR_REJOIN,
                       CLONE_OLD " in its data directory holds old data, which pg_rewind would delete: "
                                 "look at it, then run \"rmctl node cleanup NODE --force\". After an upgrade or a "
                                 "restore, use its --finish");
    if (clone_paths_has_old_outside(data_directory))
        return err_set(err, ERR_REJOIN,
                       CLONE_OLD " beside its WAL or in a tablespace holds data of a restore, which pg_rewind would "
                                 "delete: run \"rmctl restore\" with --finish or --cancel");
    return 0;
}
