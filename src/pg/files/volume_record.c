/* volume_record.c - see volume_record.h. */
#include "pg/files/volume_record.h"

#include <stdlib.h>

#include "base/crc.h"
#include "base/file.h"
#include "base/state_file.h"
#include "base/text.h"
#include "pg/files/data_directory.h"

#define FILES_FIELD "files_"
#define RECORD_BYTES_MAX (1U << 20)

struct volume *volume_record_find(struct volume_scan *scan, uint32_t oid)
{
    for (uint32_t i = scan->count; i-- > 0;)
        if (scan->volumes[i].oid == oid)
            return &scan->volumes[i];
    if (scan->count == VOLUMES_MAX)
        return NULL;
    if (scan->count == scan->room) {
        scan->room = 2 * scan->room + 1;
        struct volume *volumes = realloc(scan->volumes, scan->room * sizeof *volumes);
        assert(volumes); /* out of memory */
        scan->volumes = volumes;
    }
    scan->volumes[scan->count] = (struct volume){ .oid = oid };
    return &scan->volumes[scan->count++];
}

static void volume_record_parse(struct volume_scan *scan, char *at)
{
    struct volume *volume = volume_record_find(scan, (uint32_t)strtoul(at, &at, 10));

    if (!volume)
        return;
    volume->record.id = strtoull(at, &at, 16);
    volume->record.count = strtoull(at, &at, 16);
    volume->record.birth = strtoull(at, &at, 16);
    volume->record.data_born = strtoull(at, &at, 16);
    (void)text_copy(volume->target, sizeof volume->target, at + (*at == ' '));
}

/* These numbers have a line of their own, which earlier releases skip. */
static void volume_record_parse_files(struct volume_scan *scan, char *at)
{
    struct volume *volume = volume_record_find(scan, (uint32_t)strtoul(at, &at, 10));

    if (!volume)
        return;
    volume->record.files.filled = strtoull(at, &at, 16);
    volume->record.files.empty = strtoull(at, &at, 16);
    volume->record.files.changed_ns = strtoull(at, &at, 16);
    volume->record.link_born = strtoull(at, &at, 16);
}

bool volume_record_read(struct volume_scan *scan, struct record_head *ret)
{
    const struct path path = path_of(VOLUME_RECORD_PATH, scan->data_directory);
    AUTO(buf) text = { 0 };
    uint64_t node_id;
    uint64_t crc;
    char *rest = NULL;

    int failed = state_file_read(path.text, &text, NULL);
    if (failed)
        return failed == -ERR_NOT_FOUND || failed == -ERR_CORRUPT;
    if (!state_file_number(&text, "node", &node_id) || node_id != (uint64_t)scan->node_id ||
        !state_file_number(&text, "checksum", &crc))
        return true;
    char *lines = (char *)text.bytes;
    const char *end = strstr(lines, "\nchecksum ");
    if (!end || crc_of(text.bytes, (size_t)(end + 1 - lines)) != crc)
        return true;
    (void)state_file_number(&text, "server", &ret->server);
    (void)state_file_number(&text, "checkpoint", &ret->checkpoint);
    for (char *line = strtok_r(lines, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest))
        if (line[0] == '0' || volume_is_numbered(line))
            volume_record_parse(scan, line);
        else if (strncmp(line, FILES_FIELD, strlen(FILES_FIELD)) == 0)
            volume_record_parse_files(scan, line + strlen(FILES_FIELD));
    return true;
}

int volume_record_write(const struct volume_scan *scan, struct err *err)
{
    const struct path path = path_of(VOLUME_RECORD_PATH, scan->data_directory);
    AUTO(buf) text = { .max = RECORD_BYTES_MAX - 1 };

    buf_print(&text, "node %" PRIx32 "\nserver %" PRIx64 "\ncheckpoint %" PRIx64 "\n", (uint32_t)scan->node_id,
              scan->runs ? scan->server : 0, scan->checkpoint);
    size_t head_length = text.length;
    for (uint32_t i = 0; i < scan->count; i++) {
        const struct volume *volume = &scan->volumes[i];
        const struct volume_record *record = &volume->record;
        if (volume->found.unlinked)
            continue;
        buf_print(&text, "%" PRIu32 " %" PRIx64 " %" PRIx64 " %" PRIx64 " %" PRIx64 " %s\n", volume->oid, record->id,
                  record->count, record->birth, record->data_born, volume->target);
        buf_print(&text, FILES_FIELD "%" PRIu32 " %" PRIx64 " %" PRIx64 " %" PRIx64 " %" PRIx64 "\n", volume->oid,
                  record->files.filled, record->files.empty, record->files.changed_ns, record->link_born);
    }
    if (text.length == head_length)
        return file_remove(path.text, err);
    buf_print(&text, "checksum %" PRIx32 "\n" STATE_FILE_VERSION_LINE, crc_of(text.bytes, text.length));
    if (text.failed)
        return err_set(err, ERR_TOO_BIG, "file '%s' would be too large", path.text);
    return data_directory_write(scan->data_directory, path.text, text.bytes, text.length, err);
}
