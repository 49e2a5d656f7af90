/* restored.c - see restored.h. */
#include "pg/files/restored.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "base/crc.h"
#include "base/file.h"
#include "base/our_file.h"
#include "base/state_file.h"
#include "pg/files/data_directory.h"

#define LABEL_SIZE 2048

struct own_label {
    char path[FILE_PATH_SIZE];
    char note[FILE_PATH_SIZE];
    char text[NAME_SIZE * 2]; /* "": there is no label */
    bool noted;
};

static void restored_look_at_label(const struct pg_config *config, struct own_label *ret)
{
    struct stat file;
    AUTO(buf) noted = { 0 };

    *ret = (struct own_label){ 0 };
    (void)snprintf(ret->path, sizeof ret->path, "%s/backup_label", config->data_directory);
    (void)snprintf(ret->note, sizeof ret->note, "%s/backup-label", config->state_directory);
    if (stat(ret->path, &file) < 0)
        return;
    (void)snprintf(ret->text, sizeof ret->text, "inode %" PRIx64 "\nchanged %" PRIx64 "\n", (uint64_t)file.st_ino,
                   (uint64_t)file.st_ctim.tv_sec * 1000000000 + (uint64_t)file.st_ctim.tv_nsec);
    ret->noted = state_file_read(ret->note, &noted, NULL) == 0 &&
                 strncmp((const char *)noted.bytes, ret->text, strlen(ret->text)) == 0;
}

bool restored_is_unstarted(const struct pg_config *config)
{
    struct own_label label;

    restored_look_at_label(config, &label);
    return label.text[0] && !label.noted;
}

bool restored_needs_wal(const struct pg_config *config, const struct control *control)
{
    const char *data_directory = config->data_directory;
    uint64_t segment_bytes;

    /* PostgreSQL renames the label at the first start, and then notes the position in the control file. */
    if (control->backup_start.at == 0 && !restored_is_unstarted(config))
        return false;
    return wal_segment_bytes(data_directory, &segment_bytes, NULL) < 0 ||
           !wal_exists(data_directory, control->timeline, control->redo, segment_bytes);
}

uint64_t restored_hash_label(const char *data_directory)
{
    const struct path path = path_of("%s/backup_label", data_directory);
    char text[LABEL_SIZE];

    if (!file_exists(path.text))
        return 0;
    ssize_t length = file_read_start(AT_FDCWD, path.text, text, sizeof text);
    return UINT64_C(1) << 32 | crc_of((const uint8_t *)text, length > 0 ? (size_t)length : 0);
}

bool restored_has_old_identity(const char *data_directory)
{
    uint64_t label = restored_hash_label(data_directory);
    uint64_t named = 0;
    struct directory_id directory = { 0 };
    AUTO(buf) text = { 0 };

    if (label == 0 || state_file_read(our_file_path(OUR_FILE_ID, data_directory).text, &text, NULL) < 0)
        return false;
    (void)state_file_number(&text, "label", &named);
    (void)state_file_number(&text, "directory", &directory.no);
    return named != label && !directory_is_unpermitted(directory);
}

void restored_note_own_label(const struct pg_config *config)
{
    struct own_label label;

    restored_look_at_label(config, &label);
    if (label.text[0] && !label.noted)
        (void)state_file_write(label.note, label.text, NULL, NULL);
}

void restored_remove_own_label(const struct pg_config *config)
{
    struct own_label label;

    restored_look_at_label(config, &label);
    if (label.noted)
        (void)file_rename(label.path, path_of("%s.old", label.path).text, FILE_SYNC, NULL);
}
