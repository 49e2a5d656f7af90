/* test_pg_server_log.c - what raftmgrd reads in the log of a standby that gets no WAL. */
#include "unit.h"

#include "base/file.h"
#include "pg/status/server_log.h"

static void a_file_of_the_wal_is_recognized(void)
{
    static const struct {
        const char *line;
        bool gone;
    } rows[] = {
        { "FATAL:  could not receive data from WAL stream: ERROR:  requested WAL segment 0000000A0000000000000003 has "
          "already been removed",
          true },
        { "FATAL:  could not receive timeline history file from the primary server: ERROR:  could not open file "
          "\"pg_wal/0000000A.history\": No such file or directory",
          true },
        { "FATAL:  could not receive timeline history file from the primary server: server closed the connection",
          false },
        { "FATAL:  could not start WAL streaming: ERROR:  replication slot \"repmgr_slot_12345678\" does not exist",
          false },
    };
    struct pg_config config = { 0 };
    struct probe probe = { .config = &config };
    char text[TEXT_SIZE];

    (void)unit_path(config.log_file, sizeof config.log_file, "standby.log");
    (void)unit_path(config.data_directory, sizeof config.data_directory, "no-data");
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        CU_ASSERT_EQUAL_FATAL(file_replace(config.log_file, rows[i].line, strlen(rows[i].line), 0600, NULL), 0);
        CU_ASSERT_EQUAL(server_log_reason_without_wal(&probe, 0, text, sizeof text, &(struct wal_name){ 0 }),
                        rows[i].gone);
        CU_ASSERT_PTR_NULL(strstr(text, "no longer has it")); /* the line cannot show that */
    }
}

#define NOT_CONNECTED "FATAL:  could not connect to the primary server: "
#define TO_SERVER "connection to server at \"database-1.eu-central.example.test\" (192.0.2.11), port 5432 failed: "
#define NO_SENDER "number of requested standby connections exceeds max_wal_senders (currently 10)"

static void a_long_line_keeps_its_cause(void)
{
    static const char *const rows[][2] = {
        { NOT_CONNECTED TO_SERVER "FATAL:  " NO_SENDER, "FATAL:  " NO_SENDER },
        { NOT_CONNECTED TO_SERVER "Connection timed out", "Connection timed out" },
        { NOT_CONNECTED "Verbindung zum Server auf 192.0.2.11, Port 5432 fehlgeschlagen: FATAL:  " NO_SENDER,
          NO_SENDER },
        { NOT_CONNECTED "FATAL:  " NO_SENDER, NOT_CONNECTED "FATAL:  " NO_SENDER },
    };
    struct pg_config config = { 0 };
    struct probe probe = { .config = &config };
    char text[TEXT_SIZE];

    (void)unit_path(config.log_file, sizeof config.log_file, "standby.log");
    (void)unit_path(config.data_directory, sizeof config.data_directory, "no-data");
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        CU_ASSERT_EQUAL_FATAL(file_replace(config.log_file, rows[i][0], strlen(rows[i][0]), 0600, NULL), 0);
        (void)server_log_reason_without_wal(&probe, 0, text, sizeof text, &(struct wal_name){ 0 });
        CU_ASSERT_STRING_EQUAL(text, rows[i][1]);
    }
}

#define CSV_HEAD "2026-01-02 03:04:05.678 UTC,,,71,,6f.47,1,,2026-01-02 03:04:05 UTC,,0,"
#define CSV_CLIENT "2026-01-02 03:04:06.000 UTC,\"u\",\"d\",72,\"10.0.0.1:5\",6f.48,1,\"\",2026-01-02 03:04:06 UTC,,0,"
#define SEGMENT "0000000A0000000000000003"

struct log_case {
    const char *format;
    const char *text;
    const char *reason;
    bool gone, outer, parameter;
};

static void expect_reason(const struct log_case *row)
{
    struct pg_config config = { 0 };
    struct probe probe = { .config = &config };
    char path[PATH_SIZE + 32];
    char text[TEXT_SIZE];

    (void)unit_path(config.data_directory, sizeof config.data_directory, "logs");
    CU_ASSERT_EQUAL(file_make_directory(config.data_directory, 0700, NULL), 0);
    (void)snprintf(text, sizeof text, "%s the.log\n", row->format);
    (void)snprintf(path, sizeof path, "%s/current_logfiles", config.data_directory);
    CU_ASSERT_EQUAL(file_replace(path, text, strlen(text), 0600, NULL), 0);
    (void)snprintf(path, sizeof path, "%s/the.log", config.data_directory);
    CU_ASSERT_EQUAL(file_replace(path, row->text, strlen(row->text), 0600, NULL), 0);
    server_log_reason(&probe, text, sizeof text);
    CU_ASSERT_EQUAL(strncmp(text, row->reason, strlen(row->reason)), 0);
    CU_ASSERT_EQUAL(server_log_reason_without_wal(&probe, 0, text, sizeof text, &(struct wal_name){ 0 }), row->gone);
    CU_ASSERT_EQUAL(server_log_has_outer_cause(&probe), row->outer);
    CU_ASSERT_EQUAL(server_log_names_parameter(&probe), row->parameter);
}

static void the_reason_is_found_in_each_format(void)
{
    static const struct log_case rows[] = {
        { "csvlog",
          "the \"end of a record\n" CSV_HEAD
          "FATAL,58P01,\"directory \"\"/a,b\"\" does not exist\",,\"one\ntwo\",,,\n" CSV_CLIENT
          "FATAL,28P01,\"password authentication failed\",,,,\n",
          "FATAL:  directory \"/a,b\" does not exist", false, false, false },
        { "csvlog", CSV_HEAD "FATAL,XX000,\"requested WAL segment " SEGMENT " has already been removed\",,,,\n",
          "FATAL:  requested", true, false, false },
        { "jsonlog",
          "\"}\n{\"error_severity\":\"PANIC\",\"message\":\"could not write: Input/output error\"}\n"
          "{\"remote_host\":\"a\",\"error_severity\":\"FATAL\",\"message\":\"no\"}\n",
          "PANIC:  could not write", false, true, false },
        { "stderr", "postgres: superuser_reserved_connections (70) must be less than max_connections (60)\n",
          "postgres: superuser_reserved_connections", false, false, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        expect_reason(&rows[i]);
}

/* clang-format off */
#define RUSSIAN_GONE "[7] ВАЖНО:  не удалось получить данные из потока WAL: " \
    "ОШИБКА:  запрошенный сегмент WAL " SEGMENT " уже удалён\n"
#define RUSSIAN_STARTING "[8] ВАЖНО:  система баз данных запускается\n"
#define RUSSIAN_MEMORY "ПАНИКА,XX000,\"нехватка памяти\",,,,\n"
#define RUSSIAN_PARAMETER "ВАЖНО:  восстановление прервано " \
    "из-за отсутствия достаточных значений параметров\n"
/* clang-format on */

static void the_reason_is_found_in_another_language(void)
{
    static const struct log_case rows[] = {
        { "stderr", RUSSIAN_GONE RUSSIAN_STARTING, "ВАЖНО:  не удалось", true, false, false },
        { "csvlog", CSV_HEAD RUSSIAN_MEMORY, "ПАНИКА:  не", false, true, false },
        { "stderr", RUSSIAN_PARAMETER, "ВАЖНО:", false, true, true },
    };

    if (!file_exists("/usr/share/locale/ru/LC_MESSAGES/postgres-15.mo")) {
        unit_skip("the Russian messages of PostgreSQL 15 are not installed");
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        expect_reason(&rows[i]);
}

static void an_error_in_the_configuration_is_quoted(void)
{
    static const struct log_case rows[] = {
        { "stderr",
          "[7] LOG:  invalid value for parameter \"TimeZone\": \"US/Eastern\"\n[7] HINT:  none\n"
          "[7] LOG:  skipping missing configuration file \"/b\"\n"
          "[7] FATAL:  configuration file \"/a\" contains errors\n[7] LOG:  database system is shut down\n",
          "invalid value for parameter \"TimeZone\": \"US/Eastern\"; FATAL:  configuration file \"/a\" contains", false,
          false, false },
        { "stderr", "[7] FATAL:  configuration file \"/a\" contains errors\n", "FATAL:  conf", false, false, false },
        { "stderr", "[7] LOG:  starting\n[7] FATAL:  could not load pg_hba.conf\n", "FATAL:  could", false, false,
          false },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        expect_reason(&rows[i]);
}

static void no_secret_is_quoted(void)
{
    static const struct log_case rows[] = {
        { "stderr", "[7] FATAL:  command \"echo \"hunter2\" x\" failed\n", "FATAL:  command \"...\" failed", false,
          false, false },
        { "stderr",
          "[7] FATAL:  invalid connection string syntax: missing \"=\" after \"hunter2\" in connection info\n",
          "FATAL:  invalid connection string syntax: ...", false, false, false },
        { "stderr",
          "[7] FATAL:  could not connect to the primary server: FATAL:  password authentication failed for user \"r\"\n"
          "[8] FATAL:  password authentication failed for user \"hunter2\"\ntool: FATAL: wrong key hunter2\n",
          "FATAL:  could not connect to the primary server: FATAL:  password", false, false, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        expect_reason(&rows[i]);
}

static const struct unit_test tests[] = {
    { "a long line keeps its cause", a_long_line_keeps_its_cause },
    { "no secret is quoted", no_secret_is_quoted },
    { "an error in the configuration is quoted", an_error_in_the_configuration_is_quoted },
    { "the reason is found in each format", the_reason_is_found_in_each_format },
    { "the reason is found in another language", the_reason_is_found_in_another_language },
    { "a file of the WAL is recognized in a line", a_file_of_the_wal_is_recognized },
};

const struct unit_suite suite_pg_server_log = UNIT_SUITE("pg_server_log", tests);
