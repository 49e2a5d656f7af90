/*
 * test_cli_command.c - rmctl's command line. If an option were silently ignored, rmctl could do something for real that
 * was meant as a dry run. So each command takes its own options and refuses all others.
 */
#include "cli/command.h"

#include <stdlib.h>

#include "unit.h"

static struct cli cli;

/* Parses blank separated words. */
static int parse_line(const char *line, struct err *err)
{
    static char text[512];
    static char *words[32];
    int count = 0;

    (void)text_copy(text, sizeof text, line);
    words[count++] = (char *)"rmctl";
    for (char *at = text; *at && count < 31;) {
        at += strspn(at, " ");
        if (!*at)
            break;
        words[count++] = at;
        at += strcspn(at, " ");
        if (*at)
            *at++ = '\0';
    }
    words[count] = NULL;
    return command_parse(&cli, count, words, err);
}

static void expect_command(const char *line, const char *path)
{
    struct err err = { .text = "" };
    char found[64];

    CU_ASSERT_EQUAL(parse_line(line, &err), 0);
    command_path(cli.command, found, sizeof found);
    CU_ASSERT_STRING_EQUAL(found, path);
    if (err.text[0])
        printf("\n  %s: %s\n", line, err.text);
}

static void expect_refusal(const char *line, const char *reason)
{
    struct err err = { .text = "" };

    CU_ASSERT_EQUAL(parse_line(line, &err), -ERR_USAGE);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, reason));
    if (!strstr(err.text, reason))
        printf("\n  %s: said '%s', not '%s'\n", line, err.text, reason);
}

static void command_names(void)
{
    expect_command("status", "rmctl status");
    expect_command("primary register", "rmctl primary register");
    expect_command("Master REGISTER", "rmctl primary register");
    expect_command("cluster events", "rmctl cluster event");
    expect_command("cluster", "rmctl cluster");
    expect_command("", "rmctl");
}

static void options_anywhere(void)
{
    expect_command("-h 127.0.0.1 -p 7401 -U repmgr -d repmgr -f raftmgr.conf standby clone --dry-run",
                   "rmctl standby clone");
    CU_ASSERT_STRING_EQUAL(cli.options.host, "127.0.0.1");
    CU_ASSERT_STRING_EQUAL(cli.options.port, "7401");
    CU_ASSERT_STRING_EQUAL(cli.options.username, "repmgr");
    CU_ASSERT_STRING_EQUAL(cli.options.dbname, "repmgr");
    CU_ASSERT_STRING_EQUAL(cli.options.config_file, "raftmgr.conf");
    CU_ASSERT(cli.options.dry_run);
    CU_ASSERT_FALSE(cli.options.force);
    expect_command("standby clone otherhost -cF", "rmctl standby clone");
    CU_ASSERT_STRING_EQUAL(cli.options.host, "otherhost");
    CU_ASSERT(cli.options.fast_checkpoint && cli.options.force);
    expect_command("status --watch", "rmctl status");
    CU_ASSERT_EQUAL(cli.options.watch_s, 1);
    expect_command("status --watch=5", "rmctl status");
    CU_ASSERT_EQUAL(cli.options.watch_s, 5);
    expect_command("propose-switchover --to=node2 --timeout 90s", "rmctl propose-switchover");
    CU_ASSERT_STRING_EQUAL(cli.options.to, "node2");
    CU_ASSERT_EQUAL(cli.options.timeout_s, 90);
    expect_command("propose-switchover", "rmctl propose-switchover");
    CU_ASSERT_EQUAL(cli.options.timeout_s, 60);
    expect_command("config set lease_ttl 6s", "rmctl config set");
    CU_ASSERT_EQUAL(cli.options.argument_count, 2);
    CU_ASSERT_STRING_EQUAL(cli.options.arguments[1], "6s");
    expect_command("config set --postgresql -- log_min_duration_statement -1", "rmctl config set");
    CU_ASSERT_STRING_EQUAL(cli.options.arguments[1], "-1");
}

static void wrong_use(void)
{
    expect_refusal("stats", "unknown command 'stats': there are status, why");
    expect_refusal("standby promot", "unknown command 'standby promot': there are clone, register");
    expect_refusal("status --nonsense", "unknown option '--nonsense'");
    expect_refusal("status -Z", "unknown option '-Z'");
    expect_refusal("config set lease_ttl -1", "'-1' looks like an option: write -- before the arguments");
    expect_refusal("status -f", "option '-f' needs a value");
    expect_refusal("node check --upstream=1", "option '--upstream=1' takes no value");
    expect_refusal("propose-switchover --timeout", "option '--timeout' needs a value");
    expect_refusal("propose-switchover --timeout 0", "--timeout takes a whole number of seconds");
    expect_refusal("propose-switchover --timeout 1x", "--timeout takes a whole number of seconds");
    expect_refusal("cluster event --limit -1", "--limit takes a whole number");
    /* 0 would mean the node of this host. */
    expect_refusal("standby unregister --node-id=0", "--node-id takes a whole number from 1");
    expect_refusal("standby register --upstream-node-id=0", "--upstream-node-id takes a whole number from 1");
    expect_refusal("status now", "too many arguments");
    expect_refusal("config set lease_ttl", "too few arguments for \"set\": it takes NAME VALUE");
    expect_refusal("config reset a b", "too many arguments");
    expect_refusal("standby clone -h a b", "too many arguments");
}

/* test_repmgr.c has all of repmgr's words. */
static void words_of_repmgr(void)
{
    static const struct {
        const char *words;
        const char *hint;
    } unknown[] = {
        { "node dance", "" },
        { "standby promot", "did you mean \"rmctl standby promote\"?" },
        { "STATS", "did you mean \"rmctl status\"?" },
        { "swichover", "did you mean \"rmctl switchover\"?" },
        { "bdr register", "raftmgr does not manage BDR" },
        { "node startup", "run \"rmctl node service --action=start\"" },
    };

    for (size_t i = 0; i < ARRAY_LEN(unknown); i++) {
        expect_refusal(unknown[i].words, "unknown command");
        CU_ASSERT_STRING_EQUAL(cli.hint, unknown[i].hint);
    }
    expect_command("service pause", "rmctl service pause");
    expect_command("standby switchover --siblings-follow", "rmctl standby switchover");
    expect_command("standby clone --recovery-min-apply-delay=5 --help", "rmctl standby clone");
    CU_ASSERT_STRING_EQUAL(cli.options.apply_delay, "5");
}

static void foreign_options(void)
{
    expect_refusal("status --dry-run", "\"rmctl status\" does not take --dry-run");
    expect_refusal("propose-switchover --force", "does not take --force");
    expect_refusal("status -h x", "does not take --host");
    expect_refusal("cluster event --watch", "does not take --watch");
    CU_ASSERT_STRING_EQUAL(cli.hint, "");
    expect_refusal("cluster event --node=1", "does not take --node");
    CU_ASSERT_STRING_EQUAL(cli.hint, "use --node-id or --node-name");
    /* repmgr passes over its own options, and would unregister the node for real. */
    expect_command("cluster show --limit=2 --nagios -F", "rmctl cluster show");
    CU_ASSERT(cli.ignored[OPTION_LIMIT] && cli.ignored[OPTION_NAGIOS] && cli.ignored[OPTION_FORCE]);
    expect_refusal("service pause --dry-run --confirm=x", "does not take --confirm");
    expect_refusal("cluster event --dry-run", "does not take --dry-run");
    expect_refusal("cluster show --dump-config", "does not take --dump-config");
}

static void help_wanted(void)
{
    expect_command("standby clone --help", "rmctl standby clone");
    CU_ASSERT(cli.options.help);
    expect_command("-? config set", "rmctl config set");
    CU_ASSERT(cli.options.help);
    expect_command("--version", "rmctl");
    CU_ASSERT(cli.options.version);
}

static void every_help(const struct command *command)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    CU_ASSERT_PTR_NOT_NULL_FATAL(out);
    command_help(command, out);
    CU_ASSERT_EQUAL(fclose(out), 0);
    CU_ASSERT_EQUAL(strncmp(text, "Usage: rmctl", 12), 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "--config-file=FILE") ? strstr(text, "--help") : text);
    CU_ASSERT_PTR_NULL(strstr(text, "all events, nodes or invitations"));
    if (command->run == run_upgrade || command->run == run_restore || command->run == run_node_reinit)
        CU_ASSERT_PTR_NULL(strstr(text, "seconds (60)")); /* they watch until the end */
    free(text);
    CU_ASSERT(command == &command_top || strlen(command->brief) > 5);
    CU_ASSERT(!command->run != !command->children);
    CU_ASSERT(command->args_max <= ARGUMENTS_MAX);
    for (const struct command *child = command->children; child && child->name; child++)
        every_help(child);
}

static void help_of_all(void)
{
    every_help(&command_top);
}

static void count_in_help(const struct command *command, const char *help)
{
    char path[64];
    char line[80];

    for (const struct command *child = command->children; child && child->name; child++)
        if (!child->hidden)
            count_in_help(child, help);
    if (command->children)
        return;
    command_path(command, path, sizeof path);
    (void)snprintf(line, sizeof line, "\n  %-28s ", path + strlen("rmctl "));
    const char *first = strstr(help, line);
    CU_ASSERT_STRING_EQUAL(first && !strstr(first + 1, line) ? path : "not once in the help", path);
}

static void help_by_task(void)
{
    static const char *const order[] = { "\nLook at the cluster:\n  status ",
                                         "\n  switchover ",
                                         "\n  init ",
                                         "\n  failover accept-loss ",
                                         "\nFurther commands of repmgr:\n",
                                         "\n  standby switchover ",
                                         "\n  service pause " };
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    CU_ASSERT_PTR_NOT_NULL_FATAL(out);
    command_help(&command_top, out);
    CU_ASSERT_EQUAL(fclose(out), 0);
    count_in_help(&command_top, text);
    const char *at = text;
    for (size_t i = 0; at && i < ARRAY_LEN(order); i++)
        at = strstr(at, order[i]);
    CU_ASSERT_PTR_NOT_NULL(at);
    free(text);
}

static bool is_known_below(const struct command *command, int id)
{
    for (const struct command *child = command->children; child && child->name; child++)
        if (is_known_below(child, id))
            return true;
    return command_takes(command, id) || command_has_no_use_for(command, id);
}

static void no_option_without_a_command(void)
{
    for (int id = 0; id < OPTION_COUNT; id++)
        if (!option_is_in(id, OPTIONS(OPTION_RECEIVER_OFF, OPTION_RECEIVER_ON, OPTION_DUMP_CONFIG)))
            CU_ASSERT_STRING_EQUAL(is_known_below(&command_top, id) ? "" : command_option_name(id), "");
}

static void options_that_steer(void)
{
    expect_refusal("standby switchover --on node3", "does not take --on");
    expect_refusal("standby promote --on node3", "does not take --on");
    expect_refusal("standby switchover --hold", "does not take --hold");
    expect_refusal("standby clone --from node3", "does not take --from");
    expect_refusal("witness register --untrusted", "does not take --untrusted");
    expect_refusal("node service --action=restart --if-primary", "does not take --if-primary");
    expect_refusal("node check --on node3", "does not take --on");
    expect_command("cluster cleanup -k 30 --if-primary", "rmctl cluster cleanup");
    expect_command("cluster show --on node3 --hold", "rmctl cluster show");
    CU_ASSERT(cli.ignored[OPTION_ON] && cli.ignored[OPTION_HOLD]);
    expect_command("standby switchover --driver jdbc", "rmctl standby switchover");
    CU_ASSERT(cli.ignored[OPTION_DRIVER] && !cli.ignored[OPTION_ON]);
}

static void short_help(void)
{
    char *text = NULL;
    size_t size = 0;
    int lines = 0;
    FILE *out = open_memstream(&text, &size);

    CU_ASSERT_PTR_NOT_NULL_FATAL(out);
    command_short_help(out);
    CU_ASSERT_EQUAL(fclose(out), 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "rmctl --help --all"));
    for (char *rest = text, *line; (line = strsep(&rest, "\n")); lines++) {
        CU_ASSERT(strlen(line) < 80);
        char *gap = line[0] == ' ' ? strstr(line + 2, "  ") : NULL;
        if (gap) {
            *gap = '\0';
            CU_ASSERT_PTR_NOT_NULL(command_find(line + 2));
        }
    }
    CU_ASSERT(lines < 24);
    free(text);
}

/* The completion of the shells skips the values of options when it looks for the command. */
static void option_values(void)
{
    CU_ASSERT_TRUE(command_option_wants_word("-f"));
    CU_ASSERT_TRUE(command_option_wants_word("--config-file"));
    CU_ASSERT_FALSE(command_option_wants_word("--config-file=x"));
    CU_ASSERT_FALSE(command_option_wants_word("--dry-run"));
    CU_ASSERT_FALSE(command_option_wants_word("--watch"));
    CU_ASSERT_FALSE(command_option_wants_word("-"));
}

static const struct unit_test tests[] = {
    { "commands by their names and repmgr's other names", command_names },
    { "the help has each command once, by task, and repmgr's last", help_by_task },
    { "options stand anywhere and have their values", options_anywhere },
    { "each word of repmgr exists, or names another one", words_of_repmgr },
    { "each usage error has its own message", wrong_use },
    { "a command refuses the options of others", foreign_options },
    { "an option is not ignored if the result would be wrong", options_that_steer },
    { "the short help fits on a screen, and its commands exist", short_help },
    { "help and version go before everything", help_wanted },
    { "every command has a help", help_of_all },
    { "every option belongs to a command", no_option_without_a_command },
    { "options whose value is the next word", option_values },
};

const struct unit_suite suite_cli_command = UNIT_SUITE("cli_command", tests);
