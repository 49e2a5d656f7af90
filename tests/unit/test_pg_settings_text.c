/*
 * test_pg_settings_text.c - raftmgr's settings file: it is read back as written, and it overrides other sources of its
 * settings.
 */
#include "unit.h"

#include "pg/files/settings_text.h"

static struct pg_conf example_conf(void)
{
    struct pg_conf conf = {
        .upstream = 3,
        .slot = "repmgr_slot_2",
        .sync_count = 2,
        .sync_name_count = 3,
        .requirement_version = 18,
        .token = { 281474976710657 },
        .agent_only = true,
        .source = 0xfedcba9876543210,
        .apply_delay_ms = 3600000,
    };

    (void)text_copy(conf.sync_names[0], NAME_SIZE, "plain");
    (void)text_copy(conf.sync_names[1], NAME_SIZE, "it's \"odd\", too");
    (void)text_copy(conf.sync_names[2], NAME_SIZE, "back\\slash)");
    return conf;
}

static void render_settings(const struct pg_conf *conf, const struct settings_extra *extra, struct buf *text)
{
    buf_init(text, SETTINGS_BYTES_MAX);
    settings_text_write(conf, extra, text);
    buf_put_u8(text, 0);
    CU_ASSERT_FALSE_FATAL(text->failed);
}

static void reads_back_what_it_wrote(void)
{
    struct pg_conf conf = example_conf();
    struct pg_conf back;
    struct settings_extra extra = { .latch = "/run/x/latch",
                                    .primary_conninfo = "host=a password='it''s'",
                                    .written = 77 };
    uint64_t written;
    AUTO(buf) text;

    render_settings(&conf, &extra, &text);
    CU_ASSERT_TRUE_FATAL(settings_text_read((const char *)text.bytes, &back, &written));
    CU_ASSERT_EQUAL(written, 77);
    CU_ASSERT_EQUAL(back.upstream, conf.upstream);
    CU_ASSERT_STRING_EQUAL(back.slot, conf.slot);
    CU_ASSERT_EQUAL(back.sync_count, conf.sync_count);
    CU_ASSERT_EQUAL_FATAL(back.sync_name_count, conf.sync_name_count);
    for (uint32_t i = 0; i < conf.sync_name_count; i++)
        CU_ASSERT_STRING_EQUAL(back.sync_names[i], conf.sync_names[i]);
    CU_ASSERT_EQUAL(back.requirement_version, conf.requirement_version);
    CU_ASSERT_TRUE(token_is(back.token, conf.token));
    CU_ASSERT_EQUAL(back.agent_only, conf.agent_only);
    CU_ASSERT_EQUAL(back.source, conf.source);
    CU_ASSERT_FALSE(back.copy_slots);
}

static void refuses_a_part_of_itself(void)
{
    struct pg_conf conf = example_conf();
    struct pg_conf back;
    struct settings_extra extra = { .primary_conninfo = "host=a", .written = 77 };
    uint64_t written;
    AUTO(buf) text;

    render_settings(&conf, &extra, &text);
    char *last = strstr((char *)text.bytes, "raftmgr.written");
    CU_ASSERT_PTR_NOT_NULL_FATAL(last);
    *last = '\0';
    CU_ASSERT_FALSE(settings_text_read((const char *)text.bytes, &back, &written));
    CU_ASSERT_FALSE(settings_text_read("", &back, &written));
    CU_ASSERT_FALSE(settings_text_read("port = 5432\n", &back, &written));
}

static void detached_has_no_source_of_wal(void)
{
    struct pg_conf conf = example_conf();
    struct settings_extra extra = { .primary_conninfo = "host=a", .restore_command = "fetch" };
    AUTO(buf) text;
    AUTO(buf) rewinding;

    conf.upstream = 0;
    render_settings(&conf, &extra, &text);
    CU_ASSERT_PTR_NOT_NULL(strstr((const char *)text.bytes, "\nprimary_conninfo = ''\n"));
    CU_ASSERT_PTR_NOT_NULL(strstr((const char *)text.bytes, "\nprimary_slot_name = ''\n"));
    CU_ASSERT_PTR_NOT_NULL(strstr((const char *)text.bytes, "\nrestore_command = ''\n"));
    extra.keep_restore = true;
    render_settings(&conf, &extra, &rewinding);
    CU_ASSERT_PTR_NOT_NULL(strstr((const char *)rewinding.bytes, "\nrestore_command = 'fetch'\n"));
}

static void attached_keeps_the_operators_archive(void)
{
    struct pg_conf conf = example_conf();
    struct settings_extra extra = { .primary_conninfo = "host=a password=it's\\", .restore_command = "fetch" };
    AUTO(buf) text;

    render_settings(&conf, &extra, &text);
    CU_ASSERT_PTR_NOT_NULL(strstr((const char *)text.bytes, "\nrestore_command = 'fetch'\n"));
    CU_ASSERT_PTR_NOT_NULL(strstr((const char *)text.bytes, "primary_conninfo = 'host=a password=it''s\\\\'\n"));
}

/*
 * PostgreSQL 13 reads restore_command only at a start. A setting that must be empty in a fence must be empty from the
 * start on.
 */
static void before_14_a_standby_has_no_archive(void)
{
    struct pg_conf conf = example_conf();
    struct settings_extra extra = { .primary_conninfo = "host=a", .major = 13, .restore_command = "fetch" };
    AUTO(buf) old;
    AUTO(buf) new;
    AUTO(buf) rewinding;

    render_settings(&conf, &extra, &old);
    CU_ASSERT_PTR_NOT_NULL(strstr((const char *)old.bytes, "\nrestore_command = ''\n"));
    extra.major = 14;
    render_settings(&conf, &extra, &new);
    CU_ASSERT_PTR_NOT_NULL(strstr((const char *)new.bytes, "\nrestore_command = 'fetch'\n"));
    conf.upstream = 0;
    extra = (struct settings_extra){ .keep_restore = true, .major = 13, .restore_command = "fetch" };
    render_settings(&conf, &extra, &rewinding);
    CU_ASSERT_PTR_NOT_NULL(strstr((const char *)rewinding.bytes, "\nrestore_command = 'fetch'\n"));
}

/* Debian's directory for statistics is gone after a boot. Newer servers refuse the setting, as an unknown one. */
static void before_15_statistics_are_in_the_data_directory(void)
{
    static const struct {
        unsigned major;
        bool set;
    } rows[] = { { 0, false }, { 13, true }, { 14, true }, { 15, false } };
    struct pg_conf conf = example_conf();

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct settings_extra extra = { .primary_conninfo = "host=a", .major = rows[i].major };
        AUTO(buf) text;
        render_settings(&conf, &extra, &text);
        CU_ASSERT_EQUAL(strstr((const char *)text.bytes, "\nstats_temp_directory = 'pg_stat_tmp'\n") != NULL,
                        rows[i].set);
    }
}

static void sync_names_are_quoted(void)
{
    struct pg_conf conf = example_conf();
    char value[SETTINGS_VALUE_MAX];

    settings_text_sync_names(&conf, value, sizeof value);
    CU_ASSERT_STRING_EQUAL(value, "ANY 2 (\"plain\",\"it's \"\"odd\"\", too\",\"back\\slash)\")");
    conf.sync_count = 0;
    settings_text_sync_names(&conf, value, sizeof value);
    CU_ASSERT_STRING_EQUAL(value, "");
}

static void longest_names_fit(void)
{
    struct pg_conf conf = { .sync_count = 16, .sync_name_count = MEMBERS_MAX };
    char value[SETTINGS_VALUE_MAX];

    for (size_t i = 0; i < MEMBERS_MAX; i++)
        memset(conf.sync_names[i], '"', NAME_SIZE - 1);
    settings_text_sync_names(&conf, value, sizeof value);
    CU_ASSERT_TRUE(strlen(value) < sizeof value);
    CU_ASSERT_EQUAL(value[strlen(value) - 1], ')');
}

static void strips_its_names_from_auto_conf(void)
{
    AUTO(buf) text;

    buf_init(&text, SETTINGS_BYTES_MAX);
    unsigned count = settings_text_remove("# by ALTER SYSTEM\nwork_mem = '4MB'\nPrimary_Conninfo = 'host=x'\n"
                                          "synchronous_standby_names='a'\nprimary_conninfo_x = '1'\n",
                                          settings_text_owns_any, NULL, &text);
    buf_put_u8(&text, 0);
    CU_ASSERT_EQUAL(count, 2);
    CU_ASSERT_STRING_EQUAL((const char *)text.bytes, "# by ALTER SYSTEM\nwork_mem = '4MB'\nprimary_conninfo_x = '1'\n");
}

/* settings_text_include's answer and text. */
static bool include_settings(const char *from, const char *directory, bool shared, const char *expected)
{
    AUTO(buf) text;

    buf_init(&text, SETTINGS_BYTES_MAX);
    bool changed = settings_text_include(from, directory, shared, &text);
    buf_put_u8(&text, 0);
    CU_ASSERT_STRING_EQUAL((const char *)text.bytes, expected);
    return changed;
}

#define OURS "include '" SETTINGS_FILE "'\n"
#define SHARED "include_if_exists '" SHARED_FILE "'\n"

static void includes_itself_last_and_once(void)
{
    CU_ASSERT_TRUE(include_settings("port = 1", "", false, "port = 1\n" OURS));
    CU_ASSERT_FALSE(include_settings("port = 1\n" OURS "# end\n", "", false, "port = 1\n# end\n" OURS));
    CU_ASSERT_TRUE(include_settings(OURS "port = 1\n", "", false, "port = 1\n" OURS));
    CU_ASSERT_TRUE(include_settings("include = '/other/" SETTINGS_FILE "'\ninclude 'mine.conf'\n", "/data/", false,
                                    "include 'mine.conf'\ninclude '/data/" SETTINGS_FILE "'\n"));
}

/* The operator's own settings come before them, and raftmgr's behind. */
static void includes_the_shared_parameters(void)
{
    CU_ASSERT_TRUE(include_settings("port = 1\n" OURS, "", true, "port = 1\n" SHARED OURS));
    CU_ASSERT_FALSE(include_settings("port = 1\n" SHARED OURS, "", true, "port = 1\n" SHARED OURS));
    CU_ASSERT_TRUE(include_settings("port = 1\n" OURS SHARED, "", true, "port = 1\n" SHARED OURS));
    CU_ASSERT_TRUE(include_settings(SHARED "port = 1\n" OURS, "", true, "port = 1\n" SHARED OURS));
    CU_ASSERT_TRUE(include_settings("port = 1\n" SHARED OURS, "", false, "port = 1\n" OURS));
}

static bool settings_have(const struct pg_conf *conf, unsigned major, const char *line)
{
    struct settings_extra extra = { .primary_conninfo = "host=a", .major = major };
    AUTO(buf) text;

    render_settings(conf, &extra, &text);
    return strstr((const char *)text.bytes, line) != NULL;
}

/* A subscriber that is ahead of the next primary would keep rows that the cluster does not have. */
static void a_primary_names_the_slots_that_subscribers_wait_for(void)
{
    struct pg_conf conf = example_conf();

    conf.upstream = 0;
    conf.sync_slot_count = 2;
    (void)text_copy(conf.sync_slots[0], NAME_SIZE, "repmgr_slot_1");
    (void)text_copy(conf.sync_slots[1], NAME_SIZE, "repmgr_slot_3_7");
    CU_ASSERT(settings_have(&conf, 17, "\nsynchronized_standby_slots = 'repmgr_slot_1,repmgr_slot_3_7'\n"));
    CU_ASSERT(!settings_have(&conf, 16, "synchronized_standby_slots")); /* an unknown name prevents a start */
    CU_ASSERT(!settings_have(&conf, 0, "synchronized_standby_slots"));
    conf.upstream = 3;
    CU_ASSERT(settings_have(&conf, 17, "\nsynchronized_standby_slots = ''\n"));
}

static void a_standby_copies_slots_from_the_primary_only(void)
{
    struct pg_conf conf = example_conf();

    CU_ASSERT(!settings_have(&conf, 17, "hot_standby_feedback")); /* the operator's value holds */
    conf.keeps_copies = true;
    CU_ASSERT(conf.apply_delay_ms != 0 && !settings_have(&conf, 17, "hot_standby_feedback"));
    CU_ASSERT(settings_have(&conf, 17, "\nsync_replication_slots = 'off'\n"));
    conf.apply_delay_ms = 0;
    conf.copy_slots = true;
    CU_ASSERT(settings_have(&conf, 17, "\nsync_replication_slots = 'on'\nhot_standby_feedback = 'on'\n"));
    CU_ASSERT(!settings_have(&conf, 16, "hot_standby_feedback"));
    conf.cascaded = true;
    CU_ASSERT(!settings_have(&conf, 17, "sync_replication_slots"));
}

static void the_extension_gets_the_same_standbys(void)
{
    struct pg_conf conf = example_conf();
    struct pg_conf back;
    uint64_t written;

    conf.keeps_copies = true;
    (void)text_copy(conf.awaited_slots, sizeof conf.awaited_slots, "a,b");
    CU_ASSERT(settings_have(&conf, 17, "synchronized_standby_slots = 'a,b'\nsync_replication_slots = 'off'"));
    CU_ASSERT(!settings_have(&conf, 16, "pg_failover_slots"));
    for (int own = 0; own < 2; own++) {
        struct settings_extra extra = {
            .primary_conninfo = "host=a", .major = 16, .has_extension = true, .has_extension_dsn = own
        };
        AUTO(buf) text;
        render_settings(&conf, &extra, &text);
        const char *file = (const char *)text.bytes;
        CU_ASSERT(strstr(file, ".standby_slot_names = 'a,b'") && strstr(file, ".synchronize_slot_names = ''"));
        CU_ASSERT_EQUAL(!strstr(file, ".primary_dsn = 'host=a'"), own);
        CU_ASSERT(settings_text_read(file, &back, &written) && back.keeps_copies && !strcmp(back.awaited_slots, "a,b"));
    }
}

static void raftmgr_sets_the_list_of_awaited_slots(void)
{
    const struct settings_extra extra = { .major = 16, .has_extension = true };

    for (int i = 0; i < 2; i++) {
        struct pg_conf conf = { 0 };
        AUTO(buf) text;
        (void)text_copy(conf.awaited_slots, sizeof conf.awaited_slots, i == 1 ? "a" : "");
        render_settings(&conf, &extra, &text);
        CU_ASSERT_PTR_NOT_NULL(strstr((const char *)text.bytes,
                                      i == 1 ? "slots.standby_slot_names = 'a'" : "slots.standby_slot_names = ''"));
    }
}

static void from_19_a_shutdown_does_not_wait_for_ever(void)
{
    struct pg_conf conf = example_conf();

    CU_ASSERT(settings_have(&conf, 19, "\nwal_sender_shutdown_timeout = '5s'\n"));
    CU_ASSERT(!settings_have(&conf, 18, "wal_sender_shutdown_timeout"));
}

static const struct unit_test tests[] = {
    { "what was written is read back, odd names included", reads_back_what_it_wrote },
    { "a file that was cut short is not taken", refuses_a_part_of_itself },
    { "detached: no primary, no slot, no archive", detached_has_no_source_of_wal },
    { "attached: the operator's restore_command stays in force", attached_keeps_the_operators_archive },
    { "before 14: no archive while attached either, but for a rewind", before_14_a_standby_has_no_archive },
    { "synchronous_standby_names quotes names", sync_names_are_quoted },
    { "sixteen names of the worst kind fit", longest_names_fit },
    { "lines of postgresql.auto.conf that would win are left out, others stay", strips_its_names_from_auto_conf },
    { "postgresql.conf includes it once, as its last setting", includes_itself_last_and_once },
    { "postgresql.conf includes the shared parameters before it", includes_the_shared_parameters },
    { "13 and 14: statistics stay in the data directory", before_15_statistics_are_in_the_data_directory },
    { "from 17 on subscribers wait for the synchronous standbys", a_primary_names_the_slots_that_subscribers_wait_for },
    { "from 17 on standbys copy logical slots of the primary", a_standby_copies_slots_from_the_primary_only },
    { "the extension gets the same standbys", the_extension_gets_the_same_standbys },
    { "from 19 on a shutdown does not wait for ever", from_19_a_shutdown_does_not_wait_for_ever },
    { "raftmgr sets the list of pg_failover_slots, also to an empty one", raftmgr_sets_the_list_of_awaited_slots },
};

const struct unit_suite suite_pg_settings_text = UNIT_SUITE("pg_settings_text", tests);
