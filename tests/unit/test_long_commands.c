/* test_long_commands.c - a command or a password is used whole, or not at all. */
#include "unit.h"

#include "base/text.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/passfile.h"
#include "pg/files/archive_commands.h"
#include "pg/files/archive_reader.h"
#include "pg/files/auto_conf.h"
#include "worker/restore/parts.h"

#define LONGEST 8191
#define HUGE 20000

static const struct pg_config config;
static struct archive_reader reader;
static struct archive_file file;

/* Returns a text of exactly this length, which is valid until the next call. */
static const char *padded(const char *begin, const char *end, size_t length)
{
    static char text[HUGE + 1];

    memset(text, 'x', length);
    memcpy(text, begin, strlen(begin) + 1);
    text[strlen(begin)] = 'x';
    memcpy(text + length - strlen(end), end, strlen(end) + 1);
    return text;
}

static void a_long_command_is_run_whole(void)
{
    archive_reader_open(&reader, &config, "", padded("A=", " get %f %p", LONGEST));
    archive_reader_find(&reader, "NAME", "COPY", &file);
    CU_ASSERT_STRING_EQUAL(file.restore, padded("A=", " get NAME COPY", LONGEST + 4));
    archive_reader_open(&reader, &config, padded("A=", " cp %p /archive/%f", LONGEST), "");
    archive_reader_find(&reader, "NAME", "COPY", &file);
    CU_ASSERT(file.path_count == 1 && strcmp(file.paths[0], "/archive/NAME") == 0);
}

static void a_longer_command_is_reported_and_not_run(void)
{
    static struct archive_commands commands;
    struct err err = { 0 };

    archive_reader_open(&reader, &config, "", padded("get %f %p ", "", LONGEST));
    CU_ASSERT_EQUAL(archive_reader_check(&reader, NULL), 0);
    archive_reader_open(&reader, &config, "", padded("get %f %p ", "", LONGEST + 1));
    CU_ASSERT(archive_reader_check(&reader, &err) < 0 && strstr(err.text, "restore_command has more than 8191"));
    CU_ASSERT_STRING_EQUAL(reader.restore_command, "");
    archive_reader_open(&reader, &config, padded("pgbackrest archive-push %p ", "", LONGEST + 1), "");
    CU_ASSERT(archive_reader_check(&reader, &err) < 0 && strstr(err.text, "archive_command has more than 8191"));
    CU_ASSERT(!reader.archive_command[0] && !reader.restore_command[0]);
    archive_commands_take(&commands, "postgresql.conf", "archive_command", padded("put ", "", LONGEST + 1));
    archive_commands_take(&commands, "postgresql.conf", "restore_command", padded("get ", "", LONGEST + 1));
    CU_ASSERT(!commands.archive[0] && !commands.restore[0]);
}

static void each_path_counts_once(void)
{
    char command[1024] = "test ! -f /0/%f && test ! -d /0/%f";

    for (int i = 0; i < 32; i++)
        text_add(command, sizeof command, " && ", "cp %%p /%d/%%f", i);
    archive_reader_open(&reader, &config, command, "");
    archive_reader_find(&reader, "NAME", "COPY", &file);
    CU_ASSERT(file.path_count == 32 && strcmp(file.paths[file.path_count - 1], "/31/NAME") == 0);
}

static void too_many_paths_are_reported(void)
{
    char command[1024] = "";

    for (int i = 0; i <= ARCHIVE_PATHS_MAX; i++) {
        archive_reader_open(&reader, &config, command, "");
        CU_ASSERT_EQUAL(archive_reader_check(&reader, NULL), 0);
        text_add(command, sizeof command, " && ", "cp %%p /%d/%%f", i);
    }
    archive_reader_open(&reader, &config, command, "");
    CU_ASSERT_EQUAL(archive_reader_check(&reader, NULL), -ERR_TOO_BIG);
    archive_reader_open(&reader, &config, command, "get %f %p");
    CU_ASSERT_EQUAL(archive_reader_check(&reader, NULL), 0);
}

static void the_servers_command_has_no_limit(void)
{
    static char plain[HUGE + 1];
    const char *command = padded("A='", "' get %f %p", HUGE);
    AUTO(buf) wrapped = { .max = SETTINGS_BYTES_MAX };
    AUTO(buf) before = { .max = SETTINGS_BYTES_MAX };
    AUTO(buf) after = { .max = SETTINGS_BYTES_MAX };

    restore_filter_wrap(command, &wrapped);
    buf_put_u8(&wrapped, 0);
    (void)restore_filter_unwrap((const char *)wrapped.bytes, plain, sizeof plain);
    CU_ASSERT_STRING_EQUAL(plain, command);

    settings_text_put_setting(&before, "restore_command", (const char *)wrapped.bytes);
    buf_put_u8(&before, 0);
    struct auto_conf_edit edit = { .pin = PIN_REMOVE, .restore = AUTO_RESTORE_UNWRAP };
    (void)auto_conf_edit_text((const char *)before.bytes, false, &edit, &after);
    buf_put_u8(&after, 0);
    settings_text_find((const char *)after.bytes, "restore_command", plain, sizeof plain);
    CU_ASSERT_STRING_EQUAL(plain, command);
}

static void pgbackrest_keeps_long_options(void)
{
    archive_reader_open(&reader, &config, "",
                        padded("pgbackrest --repo1-s3-token=", " --stanza=last archive-get %f %p", LONGEST));
    pgbackrest_adapt_archive(&reader);
    const char *kept = padded("pgbackrest --repo1-s3-token=", " --stanza=last --pg1-path=\"$RAFT", LONGEST);
    CU_ASSERT_EQUAL(strncmp(reader.restore_command, kept, LONGEST), 0);
}

static void a_long_password_is_passed_whole(void)
{
    AUTO(buf) conninfo = { .max = SETTINGS_CONNINFO_MAX };
    char variable[CONNINFO_ENV_SIZE];
    struct conninfo_facts facts;

    CU_ASSERT_EQUAL(conninfo_for_program(padded("password=", "z", 1023), "", "", &conninfo, variable, NULL), 0);
    CU_ASSERT_STRING_EQUAL(variable, padded("PGPASSWORD=", "z", 1025));
    CU_ASSERT(conninfo_read(padded("host=", ",db2", 300), &facts, NULL) == 0 && facts.several);
}

static void a_part_of_a_password_is_not_used(void)
{
    const struct passfile_login login = { .user = "app" };
    char password[PASSWORD_SIZE];

    passfile_find(padded("*:*:*:*:", "", 8 + 255), &login, password);
    CU_ASSERT_EQUAL(strlen(password), 255);
    passfile_find(padded("*:*:*:*:", "", 8 + 256), &login, password);
    CU_ASSERT_STRING_EQUAL(password, "");
}

static const struct unit_test tests[] = {
    { "a long command is run whole", a_long_command_is_run_whole },
    { "a longer command is reported, and not run", a_longer_command_is_reported_and_not_run },
    { "each path counts once", each_path_counts_once },
    { "too many paths are reported", too_many_paths_are_reported },
    { "the server's restore_command has no limit", the_servers_command_has_no_limit },
    { "pgBackRest keeps long options", pgbackrest_keeps_long_options },
    { "a long password is passed whole", a_long_password_is_passed_whole },
    { "a part of a password is not used", a_part_of_a_password_is_not_used },
};
const struct unit_suite suite_long_commands = UNIT_SUITE("long_commands", tests);
