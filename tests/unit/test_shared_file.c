/*
 * test_shared_file.c - the configuration file with the parameters that all nodes share. Names and values come from
 * other members: none of them may get another meaning in the file.
 */
#include "host_files.h"
#include "pg/files/settings_text.h"
#include "pg/files/shared_file.h"
#include "pg/files/start_file.h"

#define HEAD "# Parameters of all nodes, set by \"rmctl config set --postgresql\". Do not edit.\n"

static struct pg_config config;

static void begin(const char *name)
{
    (void)unit_path(host_top, sizeof host_top, name);
    CU_ASSERT_EQUAL_FATAL(mkdir(host_top, 0700), 0);
    config = (struct pg_config){ .node_id = 1 };
    (void)text_copy(config.data_directory, sizeof config.data_directory, host_top);
    host_put("postgresql.conf", "port = 1\n");
}

static bool writes_again(const char *text, bool again)
{
    struct shared_parameters shared = { 0 };
    struct err err = { 0 };
    bool changed;

    (void)text_copy(shared.text, sizeof shared.text, text);
    CU_ASSERT_EQUAL_FATAL(shared_file_write(&config, &shared, again, &changed, &err), 0);
    return changed;
}

static bool writes(const char *text)
{
    return writes_again(text, false);
}

static void file_is(const char *name, const char *expected)
{
    char path[PATH_SIZE];
    AUTO(buf) text = { 0 };

    host_path(name, path);
    CU_ASSERT_EQUAL_FATAL(file_read_text(path, 4096, &text, NULL), 0);
    CU_ASSERT_STRING_EQUAL((const char *)text.bytes, expected);
}

static void clusters_without_them_get_no_file(void)
{
    begin("shared-none");
    CU_ASSERT_FALSE(writes(""));
    CU_ASSERT_FALSE(host_has(SHARED_FILE));
    file_is("postgresql.conf", "port = 1\n");
}

static void parameters_are_written_and_included(void)
{
    begin("shared-written");
    CU_ASSERT_TRUE(writes("log_line_prefix=it's \\ %m\nwork_mem=64MB\n"));
    file_is(SHARED_FILE, HEAD "log_line_prefix = 'it''s \\\\ %m'\nwork_mem = '64MB'\n");
    file_is("postgresql.conf", "port = 1\ninclude_if_exists '" SHARED_FILE "'\ninclude '" SETTINGS_FILE "'\n");
    CU_ASSERT_FALSE(writes("log_line_prefix=it's \\ %m\nwork_mem=64MB\n"));
    CU_ASSERT_TRUE(writes(""));
    file_is(SHARED_FILE, HEAD);
}

/* raftmgrd has ended just after it wrote the file. The next one cannot know whether the server has loaded it. */
static void an_interrupted_write_is_completed(void)
{
    begin("shared-interrupted");
    CU_ASSERT_FALSE(writes_again("", true));
    host_put(SHARED_FILE, HEAD "work_mem = '64MB'\n");
    CU_ASSERT_TRUE(writes_again("work_mem=64MB\n", true));
    file_is("postgresql.conf", "port = 1\ninclude_if_exists '" SHARED_FILE "'\ninclude '" SETTINGS_FILE "'\n");
    CU_ASSERT_FALSE(writes("work_mem=64MB\n"));
}

/* A member of another version may have proposed them. */
static void what_this_version_refuses_is_left_out(void)
{
    begin("shared-refused");
    CU_ASSERT_TRUE(writes("include=/tmp/x\nport=5433\nprimary_conninfo=host=x\nwal_level=Minimal\nwork_mem=1MB\n"));
    file_is(SHARED_FILE, HEAD "work_mem = '1MB'\n");
}

static void every_setting_of_raftmgr_is_refused(void)
{
    static const char *const names[] = {
        "primary_slot_name",
        "synchronous_standby_names",
        "raftmgr.written",
#define CONF(name, value, why) name,
#include "pg/files/settings_text.def"
#undef CONF
    };

    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        CU_ASSERT_PTR_NOT_NULL(shared_file_refusal(names[i], "1"));
    CU_ASSERT_PTR_NULL(shared_file_refusal("max_connections", "100"));
    CU_ASSERT_PTR_NULL(shared_file_refusal("wal_level", "logical"));
    CU_ASSERT_PTR_NULL(shared_file_refusal("synchronous_commit", "remote_apply"));
    CU_ASSERT_PTR_NOT_NULL(shared_file_refusal("synchronous_commit", "off"));
    CU_ASSERT_PTR_NOT_NULL(shared_file_refusal("fsync", "on"));
}

/* It starts with the higher one of its primary's value and this, on the command line if that is the primary's. */
static void a_new_node_knows_their_values(void)
{
    struct parameters own;

    begin("shared-new-node");
    CU_ASSERT_TRUE(writes("max_connections=150\nwork_mem=5MB\n"));
    start_file_read_parameters(&config, &own);
    CU_ASSERT_EQUAL(own.values[0], 150);
    CU_ASSERT_EQUAL(own.values[1], 0);
    host_put("raftmgr.accepted-1.conf", START_FILE_PARAMETERS "60 64 0 10 8\n");
    start_file_read_parameters(&config, &own);
    CU_ASSERT_EQUAL(own.values[0], 60);
}

static const struct unit_test tests[] = {
    { "clusters that do not use them get no file", clusters_without_them_get_no_file },
    { "they are written and included", parameters_are_written_and_included },
    { "an interrupted write is completed", an_interrupted_write_is_completed },
    { "what this version refuses is left out", what_this_version_refuses_is_left_out },
    { "every setting of raftmgr is refused", every_setting_of_raftmgr_is_refused },
    { "a new node knows their values before its first start", a_new_node_knows_their_values },
};
const struct unit_suite suite_shared_file = UNIT_SUITE("shared_file", tests);
