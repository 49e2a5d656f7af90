/* cluster_file.c - see cluster_file.h. */
#include "pg/files/cluster_file.h"

#include "base/file.h"
#include "base/path.h"
#include "base/text.h"
#include "core/settings/manifest.h"
#include "pg/files/data_directory.h"
#include "pg/files/settings_text.h"

#define HEAD "# Copied by raftmgrd, for a cluster that is founded on this data later. Do not edit.\n"
#define MEMBER "member"

int cluster_file_write(const char *data_directory, const struct inheritance *left, struct err *err)
{
    struct shared_parameter row;
    AUTO(buf) old = { 0 };
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };

    buf_add(&text, HEAD);
    for (const char *at = shared_next(left->settings.text, &row); at; at = shared_next(at, &row))
        settings_text_put_setting(&text, row.name, row.value);
    manifest_write_common(&left->common, &text);
    for (const char *at = left->members; *at; at += strcspn(at, "\n") + 1) {
        (void)text_print(row.value, sizeof row.value, "%.*s", (int)strcspn(at, "\n"), at);
        settings_text_put_setting(&text, MEMBER, row.value);
    }
    buf_put_u8(&text, 0);
    if (text.failed)
        return err_set(err, ERR_MEMORY, "out of memory");
    const struct path path = path_of("%s/" CLUSTER_FILE, data_directory);
    const char *before =
        file_read_text(path.text, SETTINGS_BYTES_MAX, &old, NULL) == 0 ? (const char *)old.bytes : HEAD;
    if (strcmp(before, (const char *)text.bytes) == 0)
        return 0;
    return data_directory_write(data_directory, path.text, text.bytes, text.length - 1, err);
}

static int cluster_file_take(void *ctx, const char *name, const char *value, struct err *err)
{
    struct inheritance *found = ctx;

    (void)err;
    if (common_find(name) != COMMON_COUNT) {
        (void)common_add(&found->common, common_find(name), value, NULL);
        return 0;
    }
    if (!shared_name_is_valid(name) || !shared_value_is_valid(value))
        return 0;
    if (strcmp(name, MEMBER) != 0)
        (void)shared_set(&found->settings, name, value);
    else
        inheritance_add_member(found, value);
    return 0;
}

int cluster_file_read(const char *directory, struct inheritance *ret, struct err *err)
{
    AUTO(buf) text = { 0 };

    const struct path path = path_of("%s/" CLUSTER_FILE, directory);
    if (!file_exists(path.text))
        return 0;
    int failed = file_read_text(path.text, SETTINGS_BYTES_MAX, &text, err);
    return failed ? failed : settings_text_each((const char *)text.bytes, cluster_file_take, ret, err);
}
