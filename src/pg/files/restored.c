/* restored.c - see restored.h. */
#include "pg/files/restored.h"

#include "base/file.h"
#include "pg/files/data_directory.h"

bool restored_is_unstarted(const char *data_directory)
{
    char label[FILE_PATH_SIZE];

    (void)snprintf(label, sizeof label, "%s/backup_label", data_directory);
    return file_exists(label);
}

bool restored_needs_wal(const char *data_directory, const struct control *control)
{
    uint64_t segment_bytes;

    /* PostgreSQL renames the label at the first start, and then notes the position in the control file. */
    if (control->backup_start.at == 0 && !restored_is_unstarted(data_directory))
        return false;
    return wal_segment_bytes(data_directory, &segment_bytes, NULL) < 0 ||
           !wal_exists(data_directory, control->timeline, control->redo, segment_bytes);
}
