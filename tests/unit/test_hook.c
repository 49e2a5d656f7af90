/*
 * test_hook.c - event_notification_command: its placeholders, and that a leader reports each record of its time once,
 * in order, whatever the command does.
 */
#include "daemon/hooks/hook.h"

#include <sys/wait.h>
#include <unistd.h>

#include "agreed_steps.h"
#include "base/clock.h"
#include "base/file.h"
#include "core/settings/shell_quotes.h"
#include "member/private.h"

#define WAIT_MS 5000

static struct cluster cluster;

static void expect_expansion(const char *command, const struct record *record, const char *expected)
{
    char text[256];

    CU_ASSERT(hook_expand(command, &cluster, record, text, sizeof text));
    CU_ASSERT_STRING_EQUAL(text, expected);
}

static void expect_variables(const struct record *record, const char *details, const char *conninfo, const char *name)
{
    struct shell_variables variables = { 0 };

    hook_variables(&cluster, record, &variables);
    CU_ASSERT_STRING_EQUAL(strchr(variables.passed[0], '=') + 1, details);
    CU_ASSERT_STRING_EQUAL(strchr(variables.passed[1], '=') + 1, name);
    CU_ASSERT_STRING_EQUAL(strchr(variables.passed[2], '=') + 1, conninfo);
}

static void fills_placeholders_in(void)
{
    struct record record = {
        .wall_us = 1769862896789000, .node_id = B, .kind = RECORD_STANDBY_REGISTER, .successful = true, .text = "hi"
    };

    agreed_four(&cluster, 1);
    expect_expansion("n=%n e=%e s=%s t='%t' d=\"%d\" 100%% %x %", &record,
                     "n=2 e=standby_register s=1 t='2026-01-31 12:34:56.789+00' d=\"${RAFTMGR_DETAILS}\" 100% %x %");
    expect_expansion("%p %c '%a'", &record, "1 \"${RAFTMGR_CONNINFO}\" ''\"${RAFTMGR_NAME}\"''");
    expect_variables(&record, "hi", "host=10.0.0.1", "node1");
    record.successful = false;
    record.kind = RECORD_FAILOVER_PROMOTE;
    record.former_primary = 7;
    expect_expansion("%s|%p", &record, "0|7");
    expect_variables(&record, record.text, "", "");
    record = (struct record){ .kind = RECORD_FENCE };
    expect_expansion("|%p|", &record, "||");
    for (record.kind = 1; record.kind < RECORD_KINDS; record.kind++) /* %e is not quoted */
        CU_ASSERT(record_name(record.kind)[strspn(record_name(record.kind), "abcdefghijklmnopqrstuvwxyz_")] == '\0');
}

static void keeps_within_bounds(void)
{
    struct record record = { .node_id = 123456789 };
    char text[8];

    CU_ASSERT(!hook_expand("%n", &cluster, &record, text, sizeof text));
    CU_ASSERT_STRING_EQUAL(text, "1234567");
    CU_ASSERT(hook_expand("1234567", &cluster, &record, text, sizeof text));
    CU_ASSERT(!hook_expand("12345678", &cluster, &record, text, sizeof text));
}

/* -- real shells ------------------------------------------------------------------------------------------------- */

/* The output of the command, run as in hook.c, but by this shell. */
static void run_shell(const char *shell, const char *command, struct shell_variables *variables, char *ret_output,
                      size_t size)
{
    char *environment[] = { variables->texts[0], variables->texts[1], variables->texts[2], "PATH=/usr/bin:/bin", NULL };
    int fds[2];
    size_t length = 0;
    ssize_t got;

    CU_ASSERT_EQUAL_FATAL(pipe(fds), 0);
    pid_t pid = fork();
    if (pid == 0) {
        (void)dup2(fds[1], STDOUT_FILENO);
        (void)dup2(fds[1], STDERR_FILENO);
        (void)execle(shell, "sh", "-c", command, NULL, environment);
        _exit(127);
    }
    (void)close(fds[1]);
    while ((got = read(fds[0], ret_output + length, size - 1 - length)) > 0)
        length += (size_t)got;
    ret_output[length] = '\0';
    (void)close(fds[0]);
    (void)waitpid(pid, NULL, 0);
}

/*
 * One command with each hostile text: its output is the text between the two others, and no part of the text has been
 * run.
 */
static void passes_unharmed(const char *shell, const char *template, const char *before, const char *behind)
{
    static const char *const hostile[] = {
        "node \"n1\" (ID: 1) failed",
        "x';echo run;'",
        "x\";echo run;\"",
        "$(echo run)",
        "`echo run`",
        "a\necho run",
        "\\",
        "\\\"; echo run",
        "'",
        "\"",
        "*",
        "  two  blanks ",
        "}\"; echo run; \"${x",
        "a[$(echo run)]",
        "%d",
        "#",
    };
    struct record record = { .node_id = B, .kind = RECORD_STANDBY_REGISTER };
    char command[HOOK_COMMAND_SIZE], output[2048], expected[2048];
    struct err err = { 0 };

    CU_ASSERT_EQUAL(shell_template_check(template, &err), 0);
    for (size_t i = 0; i < ARRAY_LEN(hostile); i++) {
        (void)text_copy(record.text, sizeof record.text, hostile[i]);
        CU_ASSERT(hook_expand(template, &cluster, &record, command, sizeof command));
        struct shell_variables variables = { 0 };
        hook_variables(&cluster, &record, &variables);
        run_shell(shell, command, &variables, output, sizeof output);
        (void)snprintf(expected, sizeof expected, "%s%s%s", before, hostile[i], behind);
        CU_ASSERT_STRING_EQUAL(output, expected);
    }
}

static void texts_are_never_code(void)
{
    static const char *const shells[] = { "/bin/sh", "/bin/dash", "/bin/bash" };

    agreed_four(&cluster, 1);
    for (size_t i = 0; i < ARRAY_LEN(shells); i++) {
        if (access(shells[i], X_OK) != 0)
            continue;
        passes_unharmed(shells[i], "printf %%s %d", "", "");
        passes_unharmed(shells[i], "printf %%s \"%d\"", "", "");
        passes_unharmed(shells[i], "printf %%s '%d'", "", "");
        passes_unharmed(shells[i], "printf %%s 'a'b%d\"c\"", "ab", "c");
        passes_unharmed(shells[i], "printf %%s \"it's %d!\"", "it's ", "!");
        passes_unharmed(shells[i], "printf %%s 'say \"%d\"'", "say \"", "\"");
        passes_unharmed(shells[i], "printf %%s it\\'s%d", "it's", "");
        passes_unharmed(shells[i], "printf %%s \"\\\"%d\\\"\"", "\"", "\"");
        passes_unharmed(shells[i], "printf %%s \"<$(printf %%s %d)>\"", "<", ">");
        passes_unharmed(shells[i], "printf %%s \"<$(printf %%s \"%d\" '>')\"", "<", ">");
        passes_unharmed(shells[i], "x=%d; (printf %%s \"$x\")", "", "");
        passes_unharmed(shells[i], "case %e in standby_register) printf %%s '%d';; esac", "", "");
    }
}

static void refuses_what_it_cannot_follow(void)
{
    static const char *const refused[] = {
        "echo `date` %d",      "echo \\%d",      "echo $%d",           "cat <<EOF\n%d\nEOF", "echo '%d",
        "echo $((%d))",        "((x = %d))",     "echo $[%d]",         "echo $'%d'",         "echo ${x:-%d}",
        "a # it's\necho '%d'", "echo \"%d\" \\", "echo \"$(echo %d\"", "echo \"`%c`\"",      "echo $\"%a\"",
    };
    static const char *const allowed[] = {
        "/usr/bin/notify %n %e %s \"%t\" \"%d\"",
        "/usr/bin/notify %n %e %s \"%t\" %d",
        "echo `date` %n $((%n + 1))",
        "${HOME}/notify '%d' $# $$ a#b",
        "",
    };
    struct err err;

    for (size_t i = 0; i < ARRAY_LEN(refused); i++) {
        CU_ASSERT_EQUAL(shell_template_check(refused[i], &err), -(int)ERR_CONFIG);
        CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "put the command into a script"));
    }
    for (size_t i = 0; i < ARRAY_LEN(allowed); i++)
        CU_ASSERT_EQUAL(shell_template_check(allowed[i], &err), 0);
}

static void filters_events(void)
{
    CU_ASSERT(hook_wanted("", "standby_register"));
    CU_ASSERT(hook_wanted(" , ", "standby_register"));
    CU_ASSERT(hook_wanted("standby_register", "standby_register"));
    CU_ASSERT(hook_wanted("a, standby_register ,b", "standby_register"));
    CU_ASSERT(!hook_wanted("standby_registers,standby", "standby_register"));
}

/* -- running ------------------------------------------------------------------------------------------------------ */

static struct leader {
    uv_loop_t loop;
    struct settings settings;
    struct manager manager;
    struct crank crank;
} leader;
static struct hook *hook;
static char told[1024];

static void record_event(const char *event, int64_t wall_us)
{
    struct record *record = &leader.manager.cluster.records[leader.manager.cluster.record_count++ % RECORDS_MAX];

    *record = (struct record){ .wall_us = wall_us, .node_id = 1, .successful = true };
    record->kind = record_kind_by_name(event);
    CU_ASSERT_FATAL(record->kind != 0);
    (void)text_copy(record->text, sizeof record->text, "it's $(id)");
}

/* Runs the loop until the file holds this. */
static void expect_output(const char *path, const char *expected)
{
    for (int waited_ms = 0; waited_ms < WAIT_MS; waited_ms++) {
        AUTO(buf) bytes;
        buf_init(&bytes, sizeof told - 1);
        if (file_read(path, &bytes, NULL) == 0 && bytes.length > 0)
            memcpy(told, bytes.bytes, bytes.length);
        told[bytes.length] = '\0';
        hook_turn(hook, leader.manager.lead.raft.leader);
        (void)uv_run(&leader.loop, UV_RUN_NOWAIT);
        if (strcmp(told, expected) == 0)
            break;
        (void)usleep(1000);
    }
    CU_ASSERT_STRING_EQUAL(told, expected);
}

#define TOLD(event) event " it's $(id)\n"

static void reports_each_record_once_in_order(void)
{
    char path[256];

    memset(&leader, 0, sizeof leader);
    settings_init(&leader.settings);
    log_set_level(LOG_ERROR);
    CU_ASSERT_EQUAL_FATAL(uv_loop_init(&leader.loop), 0);
    (void)unit_path(path, sizeof path, "told");
    (void)snprintf(leader.settings.event_notification_command, sizeof leader.settings.event_notification_command,
                   "echo %%e '%%d' >>%s; test %%e != raftmgr_fence", path);
    (void)text_copy(leader.settings.event_notifications, sizeof leader.settings.event_notifications,
                    "raftmgr_join,raftmgr_fence,raftmgr_elect,standby_promote");
    hook = hook_new(&leader.loop, &leader.settings, &leader.manager.cluster, &leader.crank);

    hook_turn(hook, leader.manager.lead.raft.leader);
    record_event("raftmgr_join", clock_wall_us() + 1000000); /* while another leads */
    hook_turn(hook, leader.manager.lead.raft.leader);
    record_event("raftmgr_elect", 1000); /* read from the log of an earlier start */
    record_event("raftmgr_fence", clock_wall_us() + 1000000);
    record_event("repmgrd_pause", clock_wall_us() + 1000000); /* not asked for */
    record_event("raftmgr_elect", clock_wall_us() + 1000000);
    leader.manager.lead.raft.leader = true;
    expect_output(path, TOLD("raftmgr_fence") TOLD("raftmgr_elect"));
    record_event("standby_promote", clock_wall_us() + 1000000);
    expect_output(path, TOLD("raftmgr_fence") TOLD("raftmgr_elect") TOLD("standby_promote"));
    leader.manager.lead.raft.leader = false;
    record_event("raftmgr_join", clock_wall_us() + 1000000);
    hook_turn(hook, leader.manager.lead.raft.leader);
    leader.manager.lead.raft.leader = true;
    record_event("raftmgr_fence", clock_wall_us() + 1000000);
    expect_output(path, TOLD("raftmgr_fence") TOLD("raftmgr_elect") TOLD("standby_promote") TOLD("raftmgr_fence"));
    record_event("raftmgr_elect", clock_wall_us() + 1000000); /* the leadership moves while the first command runs */
    record_event("standby_promote", clock_wall_us() + 1000000);
    hook_turn(hook, leader.manager.lead.raft.leader);
    leader.manager.lead.raft.leader = false;
    record_event("raftmgr_join", clock_wall_us() + 1000000); /* the new leader runs it */
    expect_output(path, TOLD("raftmgr_fence") TOLD("raftmgr_elect") TOLD("standby_promote") TOLD("raftmgr_fence")
                            TOLD("raftmgr_elect") TOLD("standby_promote"));
    hook_close(hook);
    (void)uv_run(&leader.loop, UV_RUN_DEFAULT);
    CU_ASSERT_EQUAL(uv_loop_close(&leader.loop), 0);
    log_set_level(LOG_INFO);
}

static void records_that_are_gone_are_logged(void)
{
    char path[256];
    AUTO(buf) logged;

    memset(&leader, 0, sizeof leader);
    settings_init(&leader.settings);
    CU_ASSERT_EQUAL_FATAL(uv_loop_init(&leader.loop), 0);
    (void)unit_path(path, sizeof path, "skipped.log");
    CU_ASSERT_EQUAL_FATAL(log_set_file(path), 0);
    (void)text_copy(leader.settings.event_notification_command, sizeof leader.settings.event_notification_command,
                    "sleep 30");
    hook = hook_new(&leader.loop, &leader.settings, &leader.manager.cluster, &leader.crank);
    /* The command runs for the first, and three more leave the ring. */
    for (int i = 0; i < RECORDS_MAX + 4; i++) {
        record_event("raftmgr_join", clock_wall_us() + 1000000);
        if (i <= RECORDS_MAX || i == RECORDS_MAX + 3)
            hook_turn(hook, true);
    }
    hook_close(hook);
    (void)uv_run(&leader.loop, UV_RUN_DEFAULT);
    CU_ASSERT_EQUAL(uv_loop_close(&leader.loop), 0);
    CU_ASSERT_EQUAL(log_set_file(NULL), 0);
    buf_init(&logged, sizeof told);
    CU_ASSERT_EQUAL_FATAL(file_read(path, &logged, NULL), 0);
    CU_ASSERT_PTR_NOT_NULL(memmem(logged.bytes, logged.length, "not run for 3 later", strlen("not run for 3 later")));
}

static const struct unit_test tests[] = {
    { "placeholders have repmgr's meaning", fills_placeholders_in },
    { "a command that does not fit is an error", keeps_within_bounds },
    { "texts of other nodes are never code, inside any quotes", texts_are_never_code },
    { "a command whose quotes cannot be followed is refused", refuses_what_it_cannot_follow },
    { "records that are gone before their command runs are logged", records_that_are_gone_are_logged },
    { "event_notifications names whole events", filters_events },
    { "a leader reports each record once, in order, even after a failure", reports_each_record_once_in_order },
};
const struct unit_suite suite_hook = UNIT_SUITE("hook", tests);
