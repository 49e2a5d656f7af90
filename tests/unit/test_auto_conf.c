/*
 * test_auto_conf.c - the pin in postgresql.auto.conf comes, is renewed and goes, and the operator's values stay. And
 * the other files that keep raftmgr's settings in force over a foreign postgresql.conf.
 */
#include "host_files.h"
#include "pg/files/auto_conf.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"
#include "pg/files/start_file.h"

#define BEGIN "raftmgr.pin_begin = 'on'\n"
#define END "raftmgr.pin_end = 'on'\n"
#define PIN BEGIN "include_if_exists '" SETTINGS_FILE "'\n" END
#define OWN "jit = 'off'\n"
#define EXPANDED "# Do not edit\n" BEGIN "wal_receiver_timeout = '10s'\nsynchronous_standby_names = 'a'\n" END OWN

static struct pg_config config;

static void texts_are_edited(void)
{
    static const struct {
        const char *text;
        enum pin pin;
        const char *expected; /* NULL: no change */
        const char *removed;
    } rows[] = {
        { "", PIN_PUT, PIN, "" },
        { OWN, PIN_PUT, PIN OWN, "" },
        { OWN, PIN_KEEP, NULL, "" },
        { "jit = off", PIN_REMOVE, NULL, "" },
        { PIN OWN, PIN_PUT, NULL, "" },
        { PIN OWN, PIN_KEEP, NULL, "" },
        { PIN OWN, PIN_REMOVE, OWN, "" },
        { EXPANDED, PIN_KEEP, PIN "# Do not edit\n" OWN, "" },
        { EXPANDED, PIN_REMOVE, "# Do not edit\n" OWN, "" },
        { PIN "Primary_Conninfo = 'x'\n" OWN, PIN_PUT, PIN OWN, "primary_conninfo" },
        { BEGIN OWN "primary_slot_name = ''\n", PIN_KEEP, PIN OWN, "primary_slot_name" },
        { OWN END, PIN_REMOVE, OWN, "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct auto_conf_edit edit = { .pin = rows[i].pin, .matches = settings_text_owns_any };
        AUTO(buf) text;
        buf_init(&text, SETTINGS_BYTES_MAX);
        CU_ASSERT_EQUAL(auto_conf_edit_text(rows[i].text, false, &edit, &text), rows[i].expected != NULL);
        buf_put_u8(&text, 0);
        CU_ASSERT(!rows[i].expected || strcmp((const char *)text.bytes, rows[i].expected) == 0);
        CU_ASSERT_STRING_EQUAL(edit.removed, rows[i].removed);
    }
}

/* Returns the restore_command of the edited text, which replaces the given one. */
static struct path edit_restore(struct path *text, enum auto_restore restore)
{
    struct auto_conf_edit edit = { .restore = restore, .matches = settings_text_owns_any };
    AUTO(buf) edited = { .max = SETTINGS_BYTES_MAX };
    struct path value;

    (void)auto_conf_edit_text(text->text, false, &edit, &edited);
    buf_put_u8(&edited, 0);
    *text = path_of("%s", (const char *)edited.bytes);
    settings_text_find(text->text, "restore_command", value.text, sizeof value.text);
    return value;
}

static void restore_command_is_wrapped(void)
{
    struct path text = { "restore_command = 'cp ''/a b''/%f ''%p'''\nwork_mem = '1MB'" };

    const struct path wrapped = edit_restore(&text, AUTO_RESTORE_WRAP);
    CU_ASSERT(strstr(wrapped.text, "--get-wal") && strstr(text.text, "work_mem = '1MB'\n"));
    CU_ASSERT_STRING_EQUAL(edit_restore(&text, AUTO_RESTORE_WRAP).text, wrapped.text);
    CU_ASSERT_STRING_EQUAL(edit_restore(&text, AUTO_RESTORE_IF_WRAPPED).text, wrapped.text);
    CU_ASSERT_STRING_EQUAL(edit_restore(&text, AUTO_RESTORE_UNWRAP).text, "cp '/a b'/%f '%p'");
    CU_ASSERT_STRING_EQUAL(edit_restore(&text, AUTO_RESTORE_IF_WRAPPED).text, "");
}

static void begin(const char *name)
{
    (void)unit_path(host_top, sizeof host_top, name);
    CU_ASSERT_EQUAL_FATAL(mkdir(host_top, 0700), 0);
    config = (struct pg_config){ .node_id = 1 };
    (void)text_copy(config.data_directory, sizeof config.data_directory, host_top);
}

static bool has(const char *name, const char *part)
{
    char path[PATH_SIZE];
    AUTO(buf) text = { 0 };

    host_path(name, path);
    return file_read_text(path, SETTINGS_BYTES_MAX, &text, NULL) == 0 && strstr((const char *)text.bytes, part);
}

static void shared_parameters_are_included(void)
{
    begin("pin-shared");
    CU_ASSERT_EQUAL(auto_conf_edit(host_top, &(struct auto_conf_edit){ .pin = PIN_KEEP }, NULL), 0);
    CU_ASSERT_FALSE(host_has("postgresql.auto.conf"));
    CU_ASSERT_EQUAL(auto_conf_edit(host_top, &(struct auto_conf_edit){ .pin = PIN_PUT }, NULL), 0);
    CU_ASSERT(has("postgresql.auto.conf", PIN));
    host_put(SHARED_FILE, "");
    CU_ASSERT_EQUAL(auto_conf_edit(host_top, &(struct auto_conf_edit){ .pin = PIN_KEEP }, NULL), 0);
    CU_ASSERT(has("postgresql.auto.conf", SHARED_FILE "'\ninclude_if_exists '" SETTINGS_FILE));
    CU_ASSERT_EQUAL(start_file_write(&config, false, NULL), 0);
    CU_ASSERT(has(START_FILE, "postgresql.conf'\ninclude_if_exists '" SHARED_FILE "'\ninclude '" SETTINGS_FILE));
    CU_ASSERT_EQUAL(start_file_save_accepted(&config, "", NULL), 0);
    CU_ASSERT_EQUAL(start_file_write(&config, true, NULL), 0);
    CU_ASSERT_FALSE(has(START_FILE, SHARED_FILE));
}

static void a_newer_file_stays(void)
{
    char path[PATH_SIZE];
    AUTO(buf) text;

    begin("pin-swap");
    buf_init(&text, SETTINGS_BYTES_MAX);
    buf_put(&text, "ours", 4);
    host_put("file", "newer");
    host_path("file", path);
    CU_ASSERT_EQUAL(settings_file_swap(path, "older", &text, NULL), -ERR_REFUSED);
    CU_ASSERT(has("file", "newer") && !host_has("file.raftmgr"));
    CU_ASSERT_EQUAL(settings_file_swap(path, "newer", &text, NULL), 0);
    CU_ASSERT(has("file", "ours"));
}

static void commits_wait_whatever_the_file_says(void)
{
    static const struct {
        const char *main_conf;
        const char *shared;
        const char *expected;
        bool overruled;
    } rows[] = {
        { "", "", "synchronous_commit = 'on'", false },
        { "synchronous_commit = Remote_Apply\n", "", "synchronous_commit = 'remote_apply'", false },
        { "synchronous_commit = local\n", "", "synchronous_commit = 'on'", true },
        { "synchronous_commit = local\n", "synchronous_commit = 'remote_write'\n", "= 'remote_write'", false },
        { "synchronous_commit 0\n", "", "synchronous_commit = 'on'", true },
    };
    struct pg_conf conf = { .sync_count = 1, .sync_name_count = 1, .sync_names = { "b" } };
    uint64_t written;

    begin("pin-commit");
    CU_ASSERT_EQUAL(settings_file_write(&config, &conf, &written, NULL), 0); /* without any postgresql.conf */
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        bool overruled;
        bool changed = false;
        host_put("postgresql.conf", rows[i].main_conf);
        host_put(SHARED_FILE, rows[i].shared);
        CU_ASSERT(settings_file_keep_commit(&config, &overruled, &changed));
        CU_ASSERT(has(SETTINGS_FILE, rows[i].expected) && overruled == rows[i].overruled && changed == (i > 0));
        CU_ASSERT_EQUAL(settings_file_read(&config, &conf, &written, NULL), 0);
    }
    CU_ASSERT_EQUAL(settings_file_write(&config, &(struct pg_conf){ 0 }, &written, NULL), 0);
    CU_ASSERT_FALSE(has(SETTINGS_FILE, "synchronous_commit"));
}

static const struct unit_test tests[] = {
    { "restore_command is wrapped", restore_command_is_wrapped },
    { "the pin comes, is renewed after ALTER SYSTEM, and goes", texts_are_edited },
    { "the pin and the start file include the shared parameters", shared_parameters_are_included },
    { "a file that another program has written meanwhile stays", a_newer_file_stays },
    { "commits wait, whatever postgresql.conf says", commits_wait_whatever_the_file_says },
};
const struct unit_suite suite_auto_conf = UNIT_SUITE("auto_conf", tests);
