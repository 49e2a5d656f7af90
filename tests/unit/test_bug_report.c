/* test_bug_report.c - a bug report keeps what explains a failover, and no password, key or SQL text. */
#include "cli/report/daemon_log.h"
#include "cli/report/server_log.h"
#include "cli/report/values.h"

#include "base/path.h"
#include "unit.h"

#define TIME "2026-01-31 12:34:56.789 UTC"
#define EVENT_TIME "2026-01-31 12:34:56.789+00 "
#define CSV TIME ",\"u\",\"d\",7,\"::1:5\",6.1,1,\"SELECT\"," TIME ",3/4,0,"

struct row {
    const char *given, *kept;
};

static void begin(struct redactor *redactor)
{
    redactor_init(redactor);
    redactor_allow(redactor, "db-one.example:7654");
    redactor_allow(redactor, "/srv/xyzzy");
}

static void expect(struct buf *text, const char *wanted)
{
    buf_put_u8(text, 0);
    if (strcmp((const char *)text->bytes, wanted) != 0)
        (void)fprintf(stderr, "got: %s\nnot: %s\n", (const char *)text->bytes, wanted);
    CU_ASSERT_STRING_EQUAL((const char *)text->bytes, wanted);
    buf_release(text);
}

static void texts_end_at_foreign_words(void)
{
    static const struct row rows[] = {
        { "node \"far\" (ID: 2) is the primary at 0/3000A28, after 120 ms", NULL },
        { "could not write '/srv/xyzzy/pg_wal/000000010000000000000003': No space left on device", NULL },
        { "connection to server at \"db-one.example\" (10.0.0.1), port 5432 failed: Connection refused", NULL },
        { "run \"rmctl node reinit db-one.example\" now", NULL },
        { "pg_rewind: exited with status 1: pg_rewind: error: could not open file", NULL },
        { "sh: exited with status 1: 73918264 is wrong", "sh: exited with status 1: [removed]" },
        { "login with hunter2 and 1234", "login with [removed]" },
        { "password=1234 and more", "password = [removed]" },
        { "the password is 1234", "the password is [removed]" },
        { "archive_command: test 1234", "archive_command: [removed]" },
        { "node.number: 1234", "node.number: [removed]" },
        { "postgresql://user:1234@host", "[removed]" },
        { "invalid input \"secret\" here", "invalid input \"[removed]\" here" },
        { "invalid input \"a\" 4111 \"b\" here", "invalid input \"[removed]\" here" },
        { "invalid input '4111", "invalid input [removed]" },
        { "failed: select name from nodes", "failed: [removed]" },
        { "syntax error\nLINE 1: 4111", "syntax error [removed]" },
        { "9f2c41d07be5a3866c1e0d4f7a92b35e", "[removed]" },
    };
    AUTO(redactor) redactor;
    struct buf text = { .max = 4096 };

    begin(&redactor);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        redact_text(&redactor, rows[i].given, &text);
        expect(&text, rows[i].kept ? rows[i].kept : rows[i].given);
    }
}

static void values_stay_only_if_they_are_harmless(void)
{
    static const char *const rows[][3] = {
        { "work_mem", "4MB", "4MB" },
        { "wal_level", "replica", "replica" },
        { "app.pin", "1234", REDACTED },
        { "archive_command", "true", REDACTED },
        { "search_path", "public", REDACTED },
        { "primary_conninfo", "host=db1 password=a sslpassword=b options='-c x=y'", "host=db1" },
        { "primary_conninfo", "postgresql://r:a@db1:5/d?password=b", "host=db1 port=5 user=r dbname=d" },
        { "primary_conninfo", "dbname='postgresql://r:a@db1'", REDACTED },
        { "primary_conninfo", "password='a", REDACTED },
    };
    AUTO(redactor) redactor;
    struct buf text = { .max = 4096 };

    begin(&redactor);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        values_put_parameter(&redactor, rows[i][0], rows[i][1], &text);
        expect(&text, text_of("%s = '%s'\n", rows[i][0], rows[i][2]).text);
    }
    values_put_setting(&redactor, "post_promote", "true", &text);
    values_put_setting(&redactor, "priority", "7", &text);
    expect(&text, "post_promote = '[removed]'\npriority = '7'\n");
}

static void the_daemons_log_keeps_its_events(void)
{
    static const struct row rows[] = {
        { EVENT_TIME "info lease.gained node=1 token=3", EVENT_TIME "info lease.gained node=1 token=3\n" },
        { EVENT_TIME "warn pg.failed error=\"no \\\"x y\\\" here\\n1234\" ms=5",
          EVENT_TIME "warn pg.failed error=\"no \\\"[removed]\\\" here [removed]\" ms=5\n" },
        { EVENT_TIME "info join.invited invitation=12345678", EVENT_TIME "info join.invited invitation=[removed]\n" },
        { EVENT_TIME "info control.request request=\"{\\\"value\\\":7,\\\"command\\\":\\\"config_set\\\"}\"",
          EVENT_TIME "info control.request request=\"config_set\"\n" },
        { "1234", "" },
    };
    AUTO(redactor) redactor;
    struct buf text = { .max = 4096 };

    begin(&redactor);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        CU_ASSERT_EQUAL(daemon_log_put(&redactor, rows[i].given, &text), rows[i].kept[0] != '\0');
        expect(&text, rows[i].kept);
    }
}

static bool wants_all(const char *english)
{
    return english[0] != '\0';
}

static void add_translation(struct catalog *catalog, const char *english, const char *foreign)
{
    const uint32_t length = (uint32_t)strlen(english);
    const uint32_t head[] = { 0x950412de, 0, 1, 20, 28, length, 36, (uint32_t)strlen(foreign), 37 + length };
    AUTO(buf) file = { .max = 4096 };

    for (size_t i = 0; i < ARRAY_LEN(head); i++)
        buf_put_u32(&file, head[i]);
    buf_put(&file, english, length + 1);
    buf_put(&file, foreign, strlen(foreign) + 1);
    catalog_add(catalog, file.bytes, file.length - 1, wants_all); /* a truncated file adds nothing */
    catalog_add(catalog, file.bytes, file.length, wants_all);
}

static void the_servers_log_keeps_only_known_messages(void)
{
    static const struct row rows[] = {
        { TIME " [7] u@d/hunter2 LOG:  selected new timeline ID: 2", TIME " [7] LOG: selected new timeline ID: 2\n" },
        { TIME " [7] LOG:  statement: SELECT 1", "" },
        { TIME " [7] STATEMENT:  redo done at 0/1", "" },
        { "\tLOG:  redo done at 0/1", "" },
        { TIME " [7] DETAIL:  Key (a)=(1) already exists.", "" },
        { TIME " [7] ERROR:  22P02: invalid input syntax: \"a\"", TIME " [7] ERROR: 22P02: [removed]\n" },
        { TIME " [7] LOG:  redo done at hunter2", TIME " [7] LOG: redo done at [removed]\n" },
        { CSV "LOG,00000,\"standby \"\"db-one.example\"\" is now a standby\",\"x\",,,,,\"SELECT 1\"",
          TIME " [7] LOG: standby \"db-one.example\" is now a standby\n" },
        { CSV "ERROR,42601,\"syntax error", TIME " [7] ERROR: 42601: [removed]\n" },
        { "{\"timestamp\":\"" TIME "\",\"pid\":7,\"error_severity\":\"LOG\",\"message\":\"received promote request\","
          "\"statement\":\"SELECT 1\"}",
          TIME " [7] LOG: received promote request\n" },
        { TIME " [7] FEHLER:  Zeitleiste 2 ab 0/A", TIME " [7] ERROR: started streaming WAL at 0/A on timeline 2\n" },
        { TIME " [7] FEHLER:  Syntaxfehler", TIME " [7] ERROR: [removed]\n" },
    };
    AUTO(redactor) redactor;
    AUTO(server_log) log = { .redactor = &redactor };
    struct buf text = { .max = 4096 };

    begin(&redactor);
    add_translation(&log.severities, "ERROR", "FEHLER");
    add_translation(&log.messages, "started streaming WAL at %X/%X on timeline %u", "Zeitleiste %3$u ab %1$X/%2$X");
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        CU_ASSERT_EQUAL(server_log_put(&log, rows[i].given, &text), rows[i].kept[0] != '\0');
        expect(&text, rows[i].kept);
    }
}

static const struct unit_test tests[] = {
    { "a text ends at the first foreign word", texts_end_at_foreign_words },
    { "values stay only if they are harmless", values_stay_only_if_they_are_harmless },
    { "the daemon's log keeps its events", the_daemons_log_keeps_its_events },
    { "the server's log keeps only known messages", the_servers_log_keeps_only_known_messages },
};

const struct unit_suite suite_bug_report = UNIT_SUITE("bug_report", tests);
