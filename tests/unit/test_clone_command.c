/*
 * test_clone_command.c - the program that makes a copy gets its arguments as they are: no shell of this host reads
 * them, and that of Barman's host gets them in quotes.
 */
#include "host_files.h"

#include "pg/clone/clone.h"
#include "pg/files/restored.h"

static struct clone_options options;
static struct clone_command command;

static void expect_words(const char *expected)
{
    char text[WORDS_BYTES_MAX] = "";
    struct err err = { .text = "" };

    CU_ASSERT_EQUAL(clone_command_make(&command, &options, &err), 0);
    for (size_t i = 0; i < command.words.count; i++) {
        (void)text_append(text, sizeof text, i ? "|" : "");
        (void)text_append(text, sizeof text, command.words.items[i]);
    }
    CU_ASSERT_STRING_EQUAL(text, expected);
}

static void begin(void)
{
    options = (struct clone_options){ .data_directory = "/no/da ta", .own_host = "db2" };
    (void)text_copy(options.source_conninfo, sizeof options.source_conninfo, "host=db1 user=u password=secret");
}

static void own_command_keeps_its_words(void)
{
    begin();
    (void)text_copy(options.how.command, sizeof options.how.command, "restore --to=%d '100%% %x' ;rm");
    expect_words("restore|--to=/no/da ta|100% %x|;rm");
    CU_ASSERT_PTR_NOT_NULL(strstr(command.environment, "RAFTMGR_SOURCE=host=db1 "));
    CU_ASSERT_PTR_NULL(strstr(command.environment, "secret"));
}

static void barman_gets_quoted_words(void)
{
    begin();
    (void)text_copy(options.how.barman_host, sizeof options.how.barman_host, "localhost");
    (void)text_copy(options.how.barman_server, sizeof options.how.barman_server, "ma'in");
    expect_words("barman|recover|ma'in|latest|/no/da ta");
    (void)text_copy(options.how.barman_host, sizeof options.how.barman_host, "barman@b");
    CU_ASSERT_EQUAL(clone_command_make(&command, &options, NULL), 0);
    CU_ASSERT_EQUAL_FATAL(command.words.count, 6);
    CU_ASSERT_STRING_EQUAL(command.words.items[4], "barman@b");
    CU_ASSERT_PTR_NOT_NULL(strstr(command.words.items[5], "@db2' 'ma'\\''in' latest '/no/da ta'"));
    (void)text_copy(options.how.ssh_options, sizeof options.how.ssh_options, "-i '/my key'");
    CU_ASSERT_EQUAL(clone_command_make(&command, &options, NULL), 0);
    CU_ASSERT_EQUAL_FATAL(command.words.count, 8);
    CU_ASSERT_STRING_EQUAL(command.words.items[4], "/my key");
    (void)text_copy(options.how.tablespace_mapping, sizeof options.how.tablespace_mapping, "/a=/b");
    CU_ASSERT_EQUAL(clone_command_make(&command, &options, NULL), -ERR_CONFIG);
}

/* The slot is at the primary. A standby as the source would refuse to stream through it. */
static void a_standby_has_no_slot_for_the_copy(void)
{
    begin();
    (void)text_copy(options.slot, sizeof options.slot, "repmgr_slot_3");
    CU_ASSERT_STRING_EQUAL(clone_slot_of_source(&options), "repmgr_slot_3");
    (void)text_copy(options.primary_conninfo, sizeof options.primary_conninfo, "host=db1");
    CU_ASSERT_STRING_EQUAL(clone_slot_of_source(&options), "");
}

/* Such a server must not be started before it has an upstream: it would wait for ever. */
static void a_backup_without_its_wal_needs_some(void)
{
    struct control control = { .redo = { 3 * HOST_SEGMENT_BYTES }, .timeline = { 5 } };
    struct pg_config config = { 0 };

    (void)unit_path(host_top, sizeof host_top, "restored");
    CU_ASSERT_EQUAL_FATAL(mkdir(host_top, 0700), 0);
    host_make_directory("data");
    host_make_data();
    host_path("data", config.data_directory);
    CU_ASSERT_FALSE(restored_needs_wal(&config, &control));
    host_put("data/backup_label", "LABEL: x\n");
    CU_ASSERT_FALSE(restored_needs_wal(&config, &control)); /* its WAL is there */
    control.redo.at = 2 * HOST_SEGMENT_BYTES;
    CU_ASSERT_TRUE(restored_needs_wal(&config, &control));
}

static const struct unit_test tests[] = {
    { "the user's own command keeps its words", own_command_keeps_its_words },
    { "Barman's host gets quoted words", barman_gets_quoted_words },
    { "a standby has no slot for the copy", a_standby_has_no_slot_for_the_copy },
    { "a backup without its WAL needs some", a_backup_without_its_wal_needs_some },
};

const struct unit_suite suite_clone_command = UNIT_SUITE("clone_command", tests);
