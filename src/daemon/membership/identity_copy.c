/* identity_copy.c - see identity_copy.h. */
#include "daemon/membership/identity_copy.h"

#include "base/file.h"
#include "base/our_file.h"
#include "base/path.h"
#include "base/state_file.h"
#include "base/text.h"
#include "pg/files/data_directory.h"
#include "pg/files/settings_file.h"
#include "pg/files/volume_stamps.h"

static struct path identity_copy_path(const struct identity *identity)
{
    return our_file_path(OUR_FILE_DIRECTORY_ID, identity->settings->state_directory);
}

/* Appends the fields of raftmgr.id that a text has. False: they are incomplete, or are not this member's. */
static bool identity_copy_add_fields(const struct identity *identity, const struct buf *text, char *fields)
{
    uint64_t cluster = 0;
    uint64_t node = 0;
    uint64_t directory = 0;
    uint64_t label = 0;

    (void)state_file_number(text, "label", &label);
    if (!state_file_number(text, "cluster", &cluster) || cluster != identity->cluster_id ||
        !state_file_number(text, "node", &node) || node != (uint64_t)identity->settings->node_id ||
        !state_file_number(text, "directory", &directory))
        return false;
    text_add(fields, TEXT_SIZE, "", "cluster %" PRIx64 "\nnode %" PRIx64 "\ndirectory %" PRIx64 "\nlabel %" PRIx64 "\n",
             cluster, node, directory, label);
    return true;
}

static void identity_copy_print(const struct identity *identity, const struct buf *text, uint64_t birth, char *ret)
{
    (void)text_print(ret, TEXT_SIZE, "birth %" PRIx64 "\n", birth);
    if (!identity_copy_add_fields(identity, text, ret))
        ret[0] = '\0';
}

static void identity_copy_read(struct identity_copy *copy, const struct identity *identity)
{
    AUTO(buf) text = { 0 };
    uint64_t birth = 0;

    copy->is_read = true;
    if (state_file_read(identity_copy_path(identity).text, &text, NULL) == 0 &&
        state_file_number(&text, "birth", &birth))
        identity_copy_print(identity, &text, birth, copy->text);
}

/* "rmctl detach" removes raftmgr.id on purpose, after it has replaced the settings file. */
static bool identity_copy_is_detached(const struct identity *identity)
{
    struct pg_config config = { 0 };
    struct pg_conf conf;
    uint64_t written = 0;

    pg_config_take(&config, identity->settings);
    int failed = settings_file_read(&config, &conf, &written, NULL);
    return failed && failed != -ERR_NOT_FOUND;
}

static void identity_copy_restore(struct identity_copy *copy, const struct identity *identity, uint64_t birth,
                                  const char *path)
{
    const struct label head = label_of("birth %" PRIx64 "\n", birth);

    if (strncmp(copy->text, head.text, strlen(head.text)) != 0)
        return;
    if (identity_copy_is_detached(identity))
        (void)identity_copy_forget(copy, identity, NULL);
    else if (state_file_write(path, copy->text + strlen(head.text), NULL, NULL) == 0)
        data_directory_adapt_modes(identity->settings->data_directory);
}

void identity_copy_keep(struct identity_copy *copy, const struct identity *identity)
{
    const struct path path = our_file_path(OUR_FILE_ID, identity->settings->data_directory);
    const uint64_t birth = volume_stamps_name_data(identity->settings->data_directory);
    char present[TEXT_SIZE];
    AUTO(buf) text = { 0 };

    if (identity->cluster_id == 0 || birth == 0)
        return;
    if (!copy->is_read)
        identity_copy_read(copy, identity);
    int failed = state_file_read(path.text, &text, NULL);
    if (failed == -ERR_NOT_FOUND || (!failed && text.bytes[0] == '\0')) {
        identity_copy_restore(copy, identity, birth, path.text);
        return;
    }
    if (failed)
        return;
    identity_copy_print(identity, &text, birth, present);
    if (strcmp(present, copy->text) == 0)
        return;
    if (!present[0])
        (void)identity_copy_forget(copy, identity, NULL);
    else if (state_file_write_checked(identity_copy_path(identity).text, present, NULL) == 0)
        (void)text_copy(copy->text, sizeof copy->text, present);
}

int identity_copy_forget(struct identity_copy *copy, const struct identity *identity, struct err *err)
{
    const struct path path = identity_copy_path(identity);

    *copy = (struct identity_copy){ .is_read = true };
    return file_exists(path.text) ? file_remove(path.text, err) : 0;
}
