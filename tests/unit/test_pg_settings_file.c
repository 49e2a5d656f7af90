/* test_pg_settings_file.c - what raftmgr puts into a data directory depends on the version that it is of. */
#include "unit.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "pg/files/data_directory.h"
#include "pg/files/hba.h"
#include "pg/files/preserve_files.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"
#include "pg/files/start_file.h"

static struct pg_config config;

static void in_directory(const char *directory, const char *name, char *path)
{
    (void)snprintf(path, FILE_PATH_SIZE, "%s/%s", directory, name);
}

static void write_file(const char *directory, const char *name, const char *text)
{
    char path[FILE_PATH_SIZE];

    in_directory(directory, name, path);
    CU_ASSERT_EQUAL_FATAL(file_replace(path, text, strlen(text), 0600, NULL), 0);
}

static bool file_is_there(const char *directory, const char *name)
{
    char path[FILE_PATH_SIZE];

    in_directory(directory, name, path);
    return file_exists(path);
}

/* True when a file has this text in it. */
static bool file_contains(const char *directory, const char *name, const char *text)
{
    char path[FILE_PATH_SIZE];
    AUTO(buf) file;

    buf_init(&file, SETTINGS_BYTES_MAX);
    in_directory(directory, name, path);
    CU_ASSERT_EQUAL_FATAL(file_read(path, &file, NULL), 0);
    buf_put_u8(&file, 0);
    return strstr((const char *)file.bytes, text) != NULL;
}

static void remove_all(const char *const *names, size_t count)
{
    char path[FILE_PATH_SIZE];

    for (size_t i = 0; i < count; i++) {
        in_directory(config.data_directory, names[i], path);
        (void)remove(path);
    }
    CU_ASSERT_EQUAL(remove(config.data_directory), 0);
}

/* A data directory with its configuration beside it: below it here, so that one call removes both. */
static void begin_host(void)
{
    char directory[] = "/tmp/raftmgr-unit-XXXXXX";

    CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(directory));
    config = (struct pg_config){ .node_id = 2 };
    (void)text_copy(config.data_directory, sizeof config.data_directory, directory);
    (void)snprintf(config.config_directory, sizeof config.config_directory, "%s/etc", directory);
    CU_ASSERT_EQUAL_FATAL(mkdir(config.config_directory, 0700), 0);
    write_file(config.config_directory, "postgresql.conf", "port = 1\n");
}

static void end_host(void)
{
    static const char *const names[] = {
        "PG_VERSION", "postgresql.conf",         SETTINGS_FILE,
        START_FILE,   "raftmgr.accepted-2.conf", "raftmgr.accepted-2.pg_hba.conf",
        HBA_FILE,     "etc/postgresql.conf",     "etc/pg_hba.conf",
        "etc",
    };
    remove_all(names, ARRAY_LEN(names));
}

static void pg_rewind_finds_the_configuration(void)
{
    char wanted[FILE_PATH_SIZE + 16];
    struct err err;

    begin_host();
    (void)snprintf(wanted, sizeof wanted, "\ninclude '%s/postgresql.conf'\n", config.config_directory);
    CU_ASSERT_EQUAL(settings_file_add_stand_in(&config, settings_file_main_path(&config).text, &err), 0);
    CU_ASSERT_TRUE(file_contains(config.data_directory, "postgresql.conf", wanted));
    CU_ASSERT_EQUAL(settings_file_remove_stand_in(&config, &err), 0);
    CU_ASSERT_FALSE(file_is_there(config.data_directory, "postgresql.conf"));
    CU_ASSERT_EQUAL(settings_file_remove_stand_in(&config, &err), 0);
    end_host();
}

static void other_files_stay(void)
{
    struct err err;

    begin_host();
    write_file(config.data_directory, "postgresql.conf", "# mine\n");
    CU_ASSERT_EQUAL(settings_file_add_stand_in(&config, settings_file_main_path(&config).text, &err), 0);
    CU_ASSERT_EQUAL(settings_file_remove_stand_in(&config, &err), 0);
    CU_ASSERT_TRUE(file_contains(config.data_directory, "postgresql.conf", "# mine\n"));
    end_host();
}

/* By PG_VERSION: an attached standby of 13 has no archive, one of 17 names the database. */
static void settings_go_by_the_data_directorys_version(void)
{
    struct pg_conf conf = { .upstream = 1, .upstream_conninfo = "host=a dbname=repmgr", .slot = "repmgr_slot_2" };
    uint64_t written;
    struct err err;

    begin_host();
    write_file(config.config_directory, "postgresql.conf", "restore_command = 'fetch %f %p'\n");
    write_file(config.data_directory, "PG_VERSION", "13\n");
    CU_ASSERT_EQUAL_FATAL(settings_file_write(&config, &conf, &written, &err), 0);
    CU_ASSERT_TRUE(file_contains(config.data_directory, SETTINGS_FILE, "\nrestore_command = ''\n"));
    CU_ASSERT_FALSE(file_contains(config.data_directory, SETTINGS_FILE, "dbname"));
    write_file(config.data_directory, "PG_VERSION", "17\n");
    CU_ASSERT_EQUAL_FATAL(settings_file_write(&config, &conf, &written, &err), 0);
    CU_ASSERT_TRUE(file_contains(config.data_directory, SETTINGS_FILE, "fetch %f %p"));
    CU_ASSERT_TRUE(file_contains(config.data_directory, SETTINGS_FILE, "dbname=repmgr"));
    end_host();
}

/* PostgreSQL counts acknowledgements by this name. The log defines it, whatever the file has said since. */
static void a_standby_goes_by_the_logs_name(void)
{
    struct pg_conf conf = { .upstream = 1, .upstream_conninfo = "host=a", .slot = "s", .name = "as-admitted" };
    uint64_t written;
    struct err err;

    begin_host();
    write_file(config.data_directory, "PG_VERSION", "15\n");
    CU_ASSERT_EQUAL_FATAL(settings_file_write(&config, &conf, &written, &err), 0);
    CU_ASSERT_TRUE(file_contains(config.data_directory, SETTINGS_FILE, "application_name=as-admitted"));
    end_host();
}

/* A rewind or clone must be able to preserve every file that PostgreSQL reads, with the same readers. */
static void copies_keep_length_and_mode(void)
{
    char path[FILE_PATH_SIZE];
    char to[PATH_SIZE];
    struct stat file;
    struct err err;

    begin_host();
    in_directory(config.config_directory, "postgresql.conf", path);
    CU_ASSERT_EQUAL(truncate(path, 1 << 20), 0);
    CU_ASSERT_EQUAL(chmod(path, 0640), 0);
    (void)snprintf(to, sizeof to, "%.900s/kept", config.data_directory);
    CU_ASSERT_EQUAL(preserve_files_copy_confs(config.config_directory, to, &err), 0);
    CU_ASSERT_EQUAL(preserve_files_copy_confs(to, config.data_directory, &err), 0);
    in_directory(config.data_directory, "postgresql.conf", path);
    CU_ASSERT_EQUAL(stat(path, &file), 0);
    CU_ASSERT_EQUAL(file.st_size, 1 << 20);
    CU_ASSERT_EQUAL(file.st_mode & 0777, 0640);
    in_directory(to, "postgresql.conf", path);
    CU_ASSERT_EQUAL(remove(path), 0);
    CU_ASSERT_EQUAL(remove(to), 0);
    end_host();
}

/* Another node's copy, which a clone has brought along, is not used. */
static void the_accepted_configuration_stands_in(void)
{
    struct err err;

    begin_host();
    write_file(config.data_directory, "raftmgr.accepted-1.conf", "port = '1'\n");
    CU_ASSERT_EQUAL(start_file_write(&config, true, &err), -ERR_NOT_FOUND);
    CU_ASSERT_EQUAL(start_file_ensure(&config, &err), 0);
    CU_ASSERT_TRUE(file_contains(config.data_directory, START_FILE, "/etc/postgresql.conf'\ninclude '" SETTINGS_FILE));
    CU_ASSERT_FALSE(start_file_uses_accepted(&config));
    CU_ASSERT_EQUAL(start_file_save_accepted(&config, "port = '2'", &err), 0);
    CU_ASSERT_EQUAL(start_file_write(&config, true, &err), 0);
    CU_ASSERT_TRUE(start_file_uses_accepted(&config));
    CU_ASSERT_FALSE(file_contains(config.data_directory, START_FILE, "\ninclude '/"));
    CU_ASSERT_EQUAL(start_file_ensure(&config, &err), 0);
    CU_ASSERT_TRUE(start_file_uses_accepted(&config));
    CU_ASSERT_EQUAL(start_file_write(&config, false, &err), 0);
    CU_ASSERT_FALSE(start_file_uses_accepted(&config));
    char path[FILE_PATH_SIZE];
    in_directory(config.data_directory, "raftmgr.accepted-1.conf", path);
    (void)remove(path);
    end_host();
}

/* It would override the copy. It comes back, also if the daemon has died meanwhile, unless there is a newer one. */
static void alter_system_is_left_out_of_a_fallback(void)
{
    char path[FILE_PATH_SIZE];

    begin_host();
    write_file(config.data_directory, "postgresql.auto.conf", "shared_buffers = '8000GB'\n");
    start_file_leave_out_alter_system(&config);
    CU_ASSERT_FALSE(file_is_there(config.data_directory, "postgresql.auto.conf"));
    start_file_bring_back_alter_system(&config);
    start_file_bring_back_alter_system(&config);
    CU_ASSERT_TRUE(file_contains(config.data_directory, "postgresql.auto.conf", "8000GB"));
    start_file_leave_out_alter_system(&config);
    write_file(config.data_directory, "postgresql.auto.conf", "shared_buffers = '8GB'\n");
    start_file_bring_back_alter_system(&config);
    CU_ASSERT_TRUE(file_contains(config.data_directory, "postgresql.auto.conf", "'8GB'"));
    in_directory(config.data_directory, "postgresql.auto.conf", path);
    (void)remove(path);
    in_directory(config.data_directory, "raftmgr.auto.conf", path);
    (void)remove(path);
    end_host();
}

static void the_accepted_rules_stand_in(void)
{
    char operators_file[FILE_PATH_SIZE];
    struct hba hba = { .config = &config };
    struct hba_args args = { 0 };
    struct err err;

    begin_host();
    CU_ASSERT_EQUAL(hba_prepare_accepted(&hba, false, &args, &err), -ERR_NOT_FOUND);
    CU_ASSERT_PTR_NULL(args.args[0]);
    write_file(config.config_directory, "pg_hba.conf", "host all all all md5\n");
    in_directory(config.config_directory, "pg_hba.conf", operators_file);
    hba_note(&hba, operators_file, "");
    CU_ASSERT_FALSE(hba_judged(&hba, 0, false, (char[TEXT_SIZE]){ "" }));
    write_file(config.config_directory, "pg_hba.conf", "hosst all all all md5\n");
    CU_ASSERT_EQUAL(hba_prepare_accepted(&hba, false, &args, &err), 0);
    CU_ASSERT_STRING_EQUAL(args.args[0], "-c");
    CU_ASSERT_TRUE(file_contains(config.data_directory, HBA_FILE, "host all all all md5\n"));
    end_host();
}

static void expect_target(const char *top, const char *name, const char *to)
{
    char path[PATH_SIZE];
    char wanted[PATH_SIZE];

    (void)snprintf(path, sizeof path, "%.900s%s", top, name);
    (void)snprintf(wanted, sizeof wanted, "%.900s%s", top, to);
    data_directory_follow_links(path);
    CU_ASSERT_STRING_EQUAL(path, wanted);
}

/* A file put beside "data/" would lie inside it, and a clone would replace a link to another file system. */
static void a_data_directory_is_where_it_leads(void)
{
    char top[PATH_SIZE];
    char link[PATH_SIZE];
    char target[PATH_SIZE + 16];

    (void)unit_path(top, sizeof top, "follow");
    CU_ASSERT_EQUAL_FATAL(mkdir(top, 0700), 0);
    expect_target(top, "/data", "/data");
    expect_target(top, "/data//", "/data");
    expect_target(top, "/data/./", "/data");
    (void)snprintf(link, sizeof link, "%.900s/near", top);
    CU_ASSERT_EQUAL(symlink("sub/data/", link), 0); /* to nothing: a clone has moved it away */
    expect_target(top, "/near/", "/sub/data");
    (void)snprintf(link, sizeof link, "%.900s/far", top);
    (void)snprintf(target, sizeof target, "%s/near", top);
    CU_ASSERT_EQUAL(symlink(target, link), 0);
    expect_target(top, "/far", "/sub/data");
    (void)snprintf(link, sizeof link, "%.900s/circle", top);
    CU_ASSERT_EQUAL(symlink("circle", link), 0);
    expect_target(top, "/circle", "/circle");
}

static const struct unit_test tests[] = {
    { "the last accepted configuration takes the place of one with an error", the_accepted_configuration_stands_in },
    { "a value of ALTER SYSTEM does not prevent a start with the last accepted configuration",
      alter_system_is_left_out_of_a_fallback },
    { "the last accepted rules take the place of a pg_hba.conf with an error", the_accepted_rules_stand_in },
    { "before 15: pg_rewind finds a configuration that is elsewhere", pg_rewind_finds_the_configuration },
    { "before 15: a postgresql.conf that is there is not touched", other_files_stay },
    { "a standby goes by the log's name", a_standby_goes_by_the_logs_name },
    { "copies keep length and mode", copies_keep_length_and_mode },
    { "a data directory is where its link leads", a_data_directory_is_where_it_leads },
    { "settings go by PG_VERSION", settings_go_by_the_data_directorys_version },
};

const struct unit_suite suite_pg_settings_file = UNIT_SUITE("pg_settings_file", tests);
