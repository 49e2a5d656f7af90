/* volumes.c - see volumes.h. */
#include "pg/files/volumes.h"

#include <glob.h>
#include <limits.h>
#include <mntent.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/our_file.h"
#include "base/state_file.h"
#include "base/text.h"
#include "pg/files/data_directory.h"

#define NOTE_BYTES_MAX 32768
#define LINE_SIZE (PATH_MAX + 64)
#define MOUNT "mount "

static struct path volumes_path(const struct pg_config *config)
{
    return our_file_path(OUR_FILE_VOLUMES, config->state_directory);
}

/* The number of the inode tells the directory from a later one with the same path. */
static bool volumes_outer_line(const char *directory, char *ret_line)
{
    char real[PATH_MAX];
    struct stat found;

    if (!realpath(directory, real) || stat(real, &found) < 0)
        return false;
    (void)snprintf(ret_line, LINE_SIZE, "outer %" PRIu64 " %s\n", (uint64_t)found.st_ino, real);
    return true;
}

static void volumes_put_mount(struct buf *note, const char *directory)
{
    char real[PATH_MAX];

    if (!realpath(directory, real))
        return;
    while (real[0] && !file_is_mount_point(real) && !file_begins_device(real))
        *strrchr(real, '/') = '\0';
    if (!real[0])
        return;
    buf_print(note, "%s%s", MOUNT, real);
    buf_put(note, "\n", 1);
}

static void volumes_put_outer(struct buf *note, const char *link)
{
    char line[LINE_SIZE];
    struct stat found;

    if (lstat(link, &found) < 0 || !S_ISLNK(found.st_mode) || !volumes_outer_line(link, line))
        return;
    buf_add(note, line);
    volumes_put_mount(note, link);
}

int volumes_note(const struct pg_config *config, struct err *err)
{
    glob_t spaces = { 0 };
    AUTO(buf) old = { 0 };
    AUTO(buf) note = { .max = NOTE_BYTES_MAX };

    volumes_put_mount(&note, config->data_directory);
    volumes_put_outer(&note, path_of("%s/pg_wal", config->data_directory).text);
    if (glob(path_of("%s/pg_tblspc/*", config->data_directory).text, GLOB_NOESCAPE, NULL, &spaces) == 0)
        for (size_t i = 0; i < spaces.gl_pathc; i++)
            volumes_put_outer(&note, spaces.gl_pathv[i]);
    globfree(&spaces);
    buf_put_u8(&note, 0);
    const struct path path = volumes_path(config);
    if (note.failed)
        return err_set(err, ERR_TOO_BIG, "file '%s' would be too large", path.text);
    size_t length = note.length - 1;
    if (state_file_read(path.text, &old, NULL) == 0 &&
        strncmp((const char *)old.bytes, (const char *)note.bytes, length) == 0 &&
        strcmp((const char *)old.bytes + length, STATE_FILE_VERSION_LINE) == 0)
        return 0;
    return state_file_write(path.text, (const char *)note.bytes, "mount outer", err);
}

static void volumes_put_link(const struct pg_config *config, const char *link, const char *oid, char *text)
{
    char target[PATH_MAX] = "";
    size_t length = strlen(config->data_directory);

    if (readlink(link, target, sizeof target - 1) < 0 || (target[0] != '/' && !realpath(link, target)))
        return;
    if (strncmp(target, config->data_directory, length) != 0 || target[length] != '/')
        text_add(text, SETTING_TEXT_SIZE, "", "%s %s\n", oid, target);
}

int volumes_note_links(const struct pg_config *config, struct err *err)
{
    char text[SETTING_TEXT_SIZE] = "";
    char old[SETTING_TEXT_SIZE];
    glob_t spaces = { 0 };
    struct stat found;

    const struct path path = path_of("%s/pg_wal", config->data_directory);
    if (lstat(path.text, &found) < 0)
        return 0; /* the directory is lost or damaged: the last note stays */
    volumes_put_link(config, path.text, "0", text);
    if (glob(path_of("%s/pg_tblspc/[1-9]*", config->data_directory).text, GLOB_NOESCAPE, NULL, &spaces) == 0)
        for (size_t i = 0; i < spaces.gl_pathc; i++)
            volumes_put_link(config, spaces.gl_pathv[i], strrchr(spaces.gl_pathv[i], '/') + 1, text);
    globfree(&spaces);
    if (strlen(text) + sizeof STATE_FILE_VERSION_LINE >= sizeof text)
        return err_set(err, ERR_TOO_BIG, "the paths of this node's tablespaces are too long");
    volumes_read_links(config, old);
    return strcmp(old, text) == 0
               ? 0
               : state_file_write(our_file_path(OUR_FILE_LINKS, config->state_directory).text, text, NULL, err);
}

void volumes_read_links(const struct pg_config *config, char ret_text[SETTING_TEXT_SIZE])
{
    AUTO(buf) note = { 0 };

    (void)text_copy(ret_text, SETTING_TEXT_SIZE,
                    state_file_read(our_file_path(OUR_FILE_LINKS, config->state_directory).text, &note, NULL) == 0
                        ? (char *)note.bytes
                        : "");
    char *version = strstr(ret_text, STATE_FILE_VERSION_LINE);
    if (version)
        *version = '\0';
}

bool volumes_find_link(const char *links, unsigned long oid, char *ret_path)
{
    for (const char *at = links; *at; at += strcspn(at, "\n"), at += *at == '\n') {
        char *path;
        if (strtoul(at, &path, 10) == oid && path != at && *path == ' ')
            return text_print(ret_path, PATH_SIZE, "%.*s", (int)strcspn(path + 1, "\n"), path + 1) > 0;
    }
    return false;
}

bool volumes_had(const struct pg_config *config, const char *directory)
{
    char line[LINE_SIZE];
    AUTO(buf) note = { 0 };

    return volumes_outer_line(directory, line) && state_file_read(volumes_path(config).text, &note, NULL) == 0 &&
           strstr((const char *)note.bytes, line) != NULL;
}

static bool volumes_is_missing_above(const char *mount, const char *real)
{
    size_t length = strlen(mount);

    return length > 1 && strncmp(real, mount, length) == 0 && (real[length] == '/' || real[length] == '\0') &&
           !file_is_mount_point(mount) && !file_begins_device(mount);
}

static int volumes_refuse(const char *mount, const char *other_way, struct err *err)
{
    return err_set(err, ERR_REFUSED, "no file system is mounted at '%s': mount it, or %s", mount, other_way);
}

static int volumes_check_fstab(const char *real, struct err *err)
{
    const struct mntent *entry;
    int failed = 0;
    FILE *table = setmntent(_PATH_MNTTAB, "re");

    if (!table)
        return 0;
    while (!failed && (entry = getmntent(table)) != NULL)
        if (volumes_is_missing_above(entry->mnt_dir, real))
            failed = volumes_refuse(entry->mnt_dir, "remove its line from '" _PATH_MNTTAB "'", err);
    (void)endmntent(table);
    return failed;
}

int volumes_check_mounted(const struct pg_config *config, const char *directory, struct err *err)
{
    char real[PATH_MAX];
    char *rest = NULL;
    AUTO(buf) note = { 0 };

    if (!data_directory_resolve(directory, real))
        return 0;
    if (!config)
        return volumes_check_fstab(real, err);
    const struct path path = volumes_path(config);
    char *line = state_file_read(path.text, &note, NULL) == 0 ? strtok_r((char *)note.bytes, "\n", &rest) : NULL;
    for (; line; line = strtok_r(NULL, "\n", &rest))
        if (strncmp(line, MOUNT, strlen(MOUNT)) == 0 && volumes_is_missing_above(line + strlen(MOUNT), real))
            return volumes_refuse(line + strlen(MOUNT), "run \"rmctl node reinit NODE --forget-mounts\"", err);
    return volumes_check_fstab(real, err);
}
