/* test_risks.c - which archive commands are reported as broken, and which similar ones are not. */
#include "base/program.h"
#include "core/problems/risks.h"
#include "pg/files/archive_commands.h"
#include "pg/files/archive_reader.h"
#include "unit.h"

/* Runs the real lookup, with /bin as the data directory. */
static void expect_missing(const char *command, bool has_data, const char *wanted)
{
    AUTO(buf) output = { .max = PATH_SIZE };
    struct words lookup = { 0 };

    (void)archive_commands_lookup(command, "/bin", has_data, &lookup);
    CU_ASSERT_EQUAL(program_run(&(struct program){ .argv = lookup.items, .output = &output }, NULL), 0);
    const bool same = output.bytes && strcmp((const char *)output.bytes, wanted) == 0;
    if (!same)
        (void)fprintf(stderr, "the lookup does not give '%s' for: %s\n", wanted, command);
    CU_ASSERT(same);
}

static void missing_programs_are_named(void)
{
    static const char *const commands[] = {
        "no-tool --stanza=main archive-get %f \"%p\"",
        "'no-tool' %p || exit 1",
        "KEY='a; b' no-tool %p",
        "test ! -f /a/%f && no-tool %p",
        "cat %p 2>&1 | no-tool >/a/%f",
        "exec env A=b nice -n 5 timeout 60s no-tool %p",
        "no-tool %p /a/$(hostname)/%f",
    };

    for (size_t i = 0; i < ARRAY_LEN(commands); i++)
        expect_missing(commands[i], true, "no-tool");
    expect_missing(". /etc/profile; /no/tool %p", true, "/no/tool");
    expect_missing("/dev/null %p", true, "/dev/null");
    expect_missing("/usr %p", true, "/usr");
    expect_missing("own/tool %p", true, "/bin/own/tool");
    expect_missing("own/tool %p", false, "");
}

static void working_commands_are_not(void)
{
    static const char *const commands[] = {
        "",
        ":",
        "cd .",
        "exit 0",
        "./sh script %p",
        "umask 077; [ ! -f /a/%f ] && cp %p /a/%f # then; no-tool",
        "cat <%p 2>&1 | cat >|/a/%f",
        "exec 2>> /no/log; cp /a/%f %p",
        "echo 'a; no-tool' \"b | no-tool\" c\\;no-tool",
        "echo \"$(echo \"a; no-tool\")\"",
        "TOOL=cp; $TOOL %p /a; \"${TOOL}\" %p /b",
        "~/no-tool %p",
        "/opt/$(uname)/no-tool %p",
        "/opt/`uname`/no-tool %p",
        "PATH=/opt/bin:$PATH no-tool %p",
        "env PATH=/opt/bin no-tool %p",
        "env -u NAME cp %p /a",
        "timeout -s KILL 5 cp %p /a",
        "export PATH=/opt/bin; no-tool %p",
        ". /etc/profile && no-tool %p",
        "cd /opt && ./no-tool %p",
        "sh -c 'cp %p /a'",
        "push() { cp %p /a; }; push",
        "no-tool %p || cp %p /a",
        "test -x /no/tool && /no/tool %p; cp %p /a",
        "if false; then no-tool; fi",
    };

    for (size_t i = 0; i < ARRAY_LEN(commands); i++)
        expect_missing(commands[i], true, "");
}

static void an_absent_file_is_no_failure(void)
{
    CU_ASSERT(!risks_fetch_failed("cp /a/%f %p", 1, ""));
    CU_ASSERT(!risks_fetch_failed("gunzip </a/%f >%p", 2, ""));
    CU_ASSERT(!risks_fetch_failed("wal-g wal-fetch %f %p", 74, "ERROR: not found"));
    CU_ASSERT(!risks_fetch_failed("pgbackrest archive-get %f %p", 1, ""));
    CU_ASSERT(!risks_fetch_failed("pgbackrest archive-get %f %p || wal-g wal-fetch %f %p", 74, ""));
    CU_ASSERT(!risks_fetch_failed("barman-wal-restore host main %f %p", 1, ""));
    CU_ASSERT(risks_fetch_failed("barman-wal-restore host main %f %p", 2, "ERROR: Connection problem with ssh"));
    CU_ASSERT(!risks_fetch_failed("barman-wal-restore -p 2 host main %f %p", 2, "The required file is not available"));
    CU_ASSERT(!risks_fetch_failed("barman-wal-restore host main %f $PGDATA/%p", 3, "ERROR: Cannot open"));
    CU_ASSERT(!risks_fetch_failed("barman-cloud-wal-restore s3://wal main %f %p", 1, ""));
    CU_ASSERT(!risks_fetch_failed("barman-cloud-wal-restore s3://wal main %f %p.gpg; gpg %p.gpg", 2, ""));
    CU_ASSERT(risks_fetch_failed("barman-cloud-wal-restore s3://wal main %f %p", 2, ""));
    CU_ASSERT(!risks_fetch_failed("wal-g pgbackrest wal-fetch %f %p", 74, ""));
    CU_ASSERT(!risks_fetch_failed("timeout 5 pgbackrest archive-get %f %p", 124, ""));
    CU_ASSERT(!risks_fetch_failed("pgbackrest --of-a-later-version archive-push %p", 31, "ERROR: [031]"));
    CU_ASSERT(risks_fetch_failed("pgbackrest archive-push %p", 103, ""));
    CU_ASSERT(risks_fetch_failed("pgbackrest --mistyped archive-get %f %p", 31, ""));
    CU_ASSERT(risks_fetch_failed("pgbackrest archive-get %f %p", 103, ""));
    CU_ASSERT(risks_fetch_failed("script %f %p", 37, "P00  ERROR: [037]: archive-get command requires option"));
    CU_ASSERT(risks_fetch_failed("script %f %p", 127, ""));
    CU_ASSERT(!risks_fetch_failed("script %f %p", 1, "Connection problem with ssh, so the local copy was searched"));
    CU_ASSERT(!risks_fetch_failed("script %f %p", 1, "ERROR: [001]"));
    CU_ASSERT(!risks_fetch_failed("script archive-get %f %p", 74, ""));
    CU_ASSERT(!risks_fetch_failed("pgbackrest --compress-type=new archive-push %p", 32, "ERROR: [032]"));
    CU_ASSERT(!risks_fetch_failed("timeout 5 barman-cloud-wal-restore s3://wal main %f %p", 124, ""));
}

static void only_commands_in_use_count(void)
{
    static const struct pg_config config = { .restore_command = "own" };
    struct archive_commands commands = { 0 };

    archive_commands_take(&commands, "postgresql.conf", "archive_command", "push");
    archive_commands_take(&commands, "postgresql.conf", "restore_command", "get");
    archive_commands_finish(&commands, &config);
    CU_ASSERT_STRING_EQUAL(commands.archive, "");
    CU_ASSERT_STRING_EQUAL(commands.restore, "own");
    archive_commands_take(&commands, "postgresql.conf", "archive_command", "push");
    archive_commands_take(&commands, "postgresql.conf", "archive_mode", "always");
    archive_commands_take(&commands, "postgresql.auto.conf", "restore_command", "altered");
    archive_commands_finish(&commands, &config);
    CU_ASSERT_STRING_EQUAL(commands.archive, "push");
    CU_ASSERT_STRING_EQUAL(commands.restore, "altered");
    archive_commands_take(&commands, "postgresql.conf", "archive_library", "basic_archive");
    archive_commands_finish(&commands, &config);
    CU_ASSERT_STRING_EQUAL(commands.archive, "");
}

static void each_risk_is_only_a_note(void)
{
    struct problems problems = { 0 };

    risks_list_settings((struct unsafe_settings){ 0 }, &problems);
    risks_list_archive(&(struct archive_faults){ 0 }, &problems);
    CU_ASSERT_EQUAL(problems.count, 0);
    risks_list_settings((struct unsafe_settings){ true, true }, &problems);
    risks_list_archive(&(struct archive_faults){ "push", "get", 127, 127 }, &problems);
    risks_list_archive(&(struct archive_faults){ "", "", 37, 37 }, &problems);
    CU_ASSERT_EQUAL(problems.count, 6);
    for (uint32_t i = 0; i < problems.count; i++)
        CU_ASSERT_EQUAL(problems.list[i].kind, PROBLEM_KIND_NOTE);
}

static void a_derived_request_has_no_options_for_pushing(void)
{
    static const struct pg_config config;
    struct archive_reader reader;

    archive_reader_open(&reader, &config,
                        "pgbackrest --compress-type=zst --stanza main --compress-level 3 --no-archive-header-check "
                        "archive-push %p --archive-push-queue-max=1GiB --compress-level-network=1",
                        "");
    CU_ASSERT_STRING_EQUAL(reader.restore_command,
                           "pgbackrest --stanza main archive-get %f %p --compress-level-network=1");
}

static const struct unit_test tests[] = {
    { "a missing program is named", missing_programs_are_named },
    { "builtins, pipelines, variables, wrappers and another PATH cause no warning", working_commands_are_not },
    { "an absent file is no failure", an_absent_file_is_no_failure },
    { "only the commands in use count", only_commands_in_use_count },
    { "each risk is only a note", each_risk_is_only_a_note },
    { "a derived request has no options for pushing", a_derived_request_has_no_options_for_pushing },
};

const struct unit_suite suite_risks = UNIT_SUITE("risks", tests);
