/* limit_file.c - see limit_file.h. */
#include "pg/files/limit_file.h"

#include "base/file.h"
#include "base/text.h"
#include "pg/files/data_directory.h"
#include "pg/files/settings_text.h"

#define HEAD "# Written by raftmgrd, from the free room for WAL. Set your own value in postgresql.conf.\n"
#define MEGABYTE (UINT64_C(1) << 20)

static bool limit_file_is_named(const void *ctx, const char *name)
{
    return strcmp(ctx, name) == 0;
}

/* An empty value removes the setting. */
static int limit_file_set(const char *data_directory, const char *name, const char *value, struct err *err)
{
    const struct path path = path_of("%s/" LIMIT_FILE, data_directory);
    char present[NAME_SIZE];
    AUTO(buf) file = { 0 };
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };

    const char *old = file_read_text(path.text, TEXT_SIZE, &file, NULL) == 0 ? (const char *)file.bytes : HEAD;
    settings_text_find(old, name, present, sizeof present);
    if (strcmp(present, value) == 0)
        return 0;
    (void)settings_text_remove(old, limit_file_is_named, name, &text);
    if (value[0])
        settings_text_put_setting(&text, name, value);
    int failed = data_directory_write(data_directory, path.text, text.bytes, text.length, err);
    return failed ? failed : 1;
}

int limit_file_limit_slots(const char *data_directory, uint64_t bytes, struct err *err)
{
    const struct label value = label_of("%" PRIu64 "MB", bytes / MEGABYTE);

    return limit_file_set(data_directory, "max_slot_wal_keep_size", bytes ? value.text : "", err);
}

int limit_file_keep_all(const char *data_directory, bool keeps, struct err *err)
{
    return limit_file_set(data_directory, "wal_keep_size", keeps ? WAL_KEEP_ALL : "", err);
}
