/* config.c - rmctl config show, config set and member set. */
#include "cli/operate/config.h"

#include "base/text.h"
#include "base/text_list.h"
#include "cli/control.h"
#include "cli/host/neighbours.h"
#include "cli/rights/rights.h"
#include "cli/say.h"
#include "cli/table.h"
#include "core/data/losses.h"
#include "core/log/format.h"
#include "core/settings/common_settings.h"
#include "core/settings/timeouts.h"
#include "pg/connections/conninfo.h"

/* One row for each setting of this scope whose value comes from there. A parameter always comes from the cluster. */
static void put_settings(json_t *result, const char *scope, const char *source, struct table *table)
{
    json_t *values = json_object_get(result, scope);
    bool parameters = strcmp(scope, "postgresql") == 0;

    for (void *at = json_object_iter(values); at; at = json_object_iter_next(values, at)) {
        const char *name = json_object_iter_key(at);
        const char *from = parameters ? "cluster" : result_text(json_object_get(result, "sources"), name);
        if (strcmp(from, source) != 0)
            continue;
        table_put(table, "%s", name);
        table_put(table, "%s", scope);
        table_put(table, "%s", result_text(values, name));
        table_put(table, "%s", parameters ? "" : result_text(json_object_get(result, "file"), name));
        if (!parameters && strcmp(from, "file") == 0 && result_has(json_object_get(result, "all_nodes"), name))
            table_put(table, "file, in place of the cluster's");
        else
            table_put(table, "%s", strcmp(from, "member") == 0 ? "member set" : from);
    }
}

int run_config_show(struct cli *cli, struct err *err)
{
    static const char *const headings[] = { "Setting", "Scope", "Value", "This node's file", "From", NULL };
    static const char *const sources[] = { "cluster", "member", "file", "default" };
    AUTO(table) table;
    json_t *result = NULL;

    table_init(&table, headings);
    int failed = control_command(cli, "config_show", NULL, CONTROL_WAIT_MS, &result, err);
    if (failed)
        return failed;
    for (size_t i = 0; i < ARRAY_LEN(sources); i++) {
        put_settings(result, "cluster", sources[i], &table);
        put_settings(result, "node", sources[i], &table);
        put_settings(result, "postgresql", sources[i], &table);
    }
    if (!cli->options.json)
        table_draw(&table, TABLE_TRIMMED, stdout);
    json_decref(result);
    return 0;
}

/* What the witness has read so far would let it admit nodes, so a new secret follows. */
static int set_untrusted(struct cli *cli, struct err *err)
{
    const char *const *values = cli->options.arguments;
    json_auto_t *result = NULL;
    int untrusted = settings_read_flag(values[2]);

    if (untrusted < 0)
        return err_set(err, ERR_CONFIG, "untrusted is yes or no, not '%s'", values[2]);
    json_t *arguments =
        json_pack("{s:s, s:b, s:b}", "node_name", values[0], "untrusted", untrusted, "force", cli->options.force);
    if (!arguments)
        return err_set(err, ERR_USAGE, "the arguments are not valid text (UTF-8)");
    int failed = control_command(cli, "member_distrust", control_limit(cli, arguments), CONTROL_WAIT_MS, &result, err);
    if (failed)
        return failed;
    say(SAY_NOTICE, "untrusted of node \"%s\" is %s (was %s)", result_text(result, "node_name"),
        result_text(result, "value"), result_text(result, "old"));
    if (result_number(result, "node_id", 0) == 0)
        say(SAY_NOTICE, "no member has this name: the choice applies when a witness joins with it");
    bool spoiled = untrusted && result_true(result, "secret_spoiled");
    if (!spoiled)
        return 0;
    say(SAY_WARNING, "it keeps what it has read. Change the passwords in shared parameters and rules, and run \"rmctl "
                     "role password\" if its invitation had no expiry");
    cli->options.arguments[0] = NULL;
    cli->options.json = false;
    return run_secret_rotate(cli, err);
}

int run_member_set(struct cli *cli, struct err *err)
{
    const char *const *values = cli->options.arguments;
    json_auto_t *result = NULL;

    if (strcmp(values[1], "untrusted") == 0)
        return set_untrusted(cli, err);
    if (cli->options.force)
        return err_set(err, ERR_USAGE, "--force is only for the setting untrusted");
    json_t *arguments = json_pack("{s:s, s:s, s:s}", "node_name", values[0], "name", values[1], "value", values[2]);
    if (!arguments)
        return err_set(err, ERR_USAGE, "the arguments are not valid text (UTF-8)");
    int failed = control_command(cli, "member_set", control_limit(cli, arguments), CONTROL_WAIT_MS, &result, err);
    if (failed)
        return failed;
    say(SAY_NOTICE, "%s of node \"%s\" is %s (was %s)", result_text(result, "name"), result_text(result, "node_name"),
        result_text(result, "value"), result_text(result, "old"));
    return 0;
}

/* value NULL: each node uses its own value again. */
static int set_parameter(struct cli *cli, const char *value, struct err *err)
{
    char nodes[MEMBERS_MAX * (NAME_SIZE + 2) + TEXT_LIST_END_SIZE] = "";
    json_auto_t *result = NULL;
    json_t *arguments =
        json_pack("{s:s, s:s, s:b}", "name", cli->options.arguments[0], "value", value ? value : "", "reset", !value);

    if (!arguments)
        return err_set(err, ERR_USAGE, "the arguments are not valid text (UTF-8)");
    int failed = control_command(cli, "parameter_set", control_limit(cli, arguments), CONTROL_WAIT_MS, &result, err);
    if (failed)
        return failed;
    const json_t *lacking = json_object_get(result, "not_in_force");
    for (size_t i = 0; i < json_array_size(lacking); i++)
        text_list_add(nodes, sizeof nodes, "%s", json_string_value(json_array_get(lacking, i)));
    if (nodes[0])
        say(SAY_NOTICE, "the cluster's %s is %s, but it may not be active yet on %s", result_text(result, "name"),
            result_text(result, "value"), nodes);
    else if (value)
        say(SAY_NOTICE, "%s is %s in PostgreSQL on all nodes", result_text(result, "name"),
            result_text(result, "value"));
    else
        say(SAY_NOTICE, "%s is what postgresql.conf says on each node", result_text(result, "name"));
    if (result_true(result, "needs_restart"))
        say_advice(SAY_HINT, advice_anywhere("rmctl restart --pending"),
                   "this change needs a restart of PostgreSQL. To restart the nodes one at a time, run");
    else if (json_is_false(json_object_get(result, "needs_restart")))
        say(SAY_NOTICE, "no restart is needed%s", nodes[0] ? " on the other nodes" : "");
    else
        say(SAY_HINT, "if it needs a restart, \"rmctl status\" says so, and prints the command");
    return 0;
}

int config_check_value(struct cli *cli, const char *name, const char *value, struct err *err)
{
    struct conninfo_facts facts = { 0 };

    /* Root does not run libpq. */
    if (common_find(name) == COMMON_POOLERS && rights_must_drop() && cli_load_settings(cli, err) < 0)
        return -(int)err->code;
    if (common_find(name) == COMMON_POOLERS && conninfo_read(value, &facts, err) < 0)
        return err_wrap(err, "%s", name);
    if (facts.several)
        return err_set(err, ERR_CONFIG, "%s names several hosts: give each PgBouncer its own value", name);
    if (common_find(name) == COMMON_COUNT)
        return 0;
    int failed = cli_load_settings(cli, err);
    if (failed || !cli->cluster[0] || settings_in_file(&cli->settings, settings_find(common_name(common_find(name)))))
        return failed; /* this node's file wins over the new value */
    return neighbours_check_setting(cli->cluster, name, value, err);
}

static int set_setting(struct cli *cli, const char *value, struct err *err)
{
    const char *name = cli->options.arguments[0];
    json_auto_t *result = NULL;
    json_t *arguments = json_pack("{s:s, s:s}", "name", name, "value", value);

    if (!arguments)
        return err_set(err, ERR_USAGE, "the arguments are not valid text (UTF-8)");
    int failed = control_command(cli, "config_set", control_limit(cli, arguments), CONTROL_WAIT_MS, &result, err);
    if (failed)
        return failed;
    const char *now = result_text(result, "value");
    const char *old = result_text(result, "old");
    const char *unset =
        settings_find(name) && settings_find(name)->fallback[0] ? settings_find(name)->fallback : "not set";
    say(SAY_NOTICE, "%s is %s on all %snodes (was %s)", result_text(result, "name"), now[0] ? now : unset,
        result_number(result, "nodes_with_own_value", 0) > 0 ? "other " : "", old[0] ? old : unset);
    if (now[0] && common_find(name) != COMMON_COUNT)
        say(SAY_HINT, "\"rmctl status\" reports a node that cannot use it");
    return 0;
}

int run_config_reset(struct cli *cli, struct err *err)
{
    const char *name = cli->options.arguments[0];
    const struct setting *row = cli->options.postgresql ? NULL : settings_find(name);

    if (!cli->options.postgresql &&
        (text_is_same(name, FORMAT_MAX_SETTING) || text_is_same(name, ACCEPTED_LOSSES_SETTING)))
        return set_setting(cli, "none", err);
    if (!cli->options.postgresql && text_is_same(name, TIMEOUTS_SETTING))
        return set_setting(cli, TIMEOUTS_DEFAULT, err);
    if (row && (row->scope == SCOPE_CLUSTER || common_find(name) != COMMON_COUNT))
        return set_setting(cli, row->fallback, err);
    return set_parameter(cli, NULL, err);
}

int run_config_set(struct cli *cli, struct err *err)
{
    const struct options *options = &cli->options;
    char lines[SETTING_TEXT_SIZE] = "";

    if (options->argument_count > 2 && (options->postgresql || common_find(options->arguments[0]) != COMMON_POOLERS))
        return err_set(err, ERR_USAGE,
                       "too many arguments: put a value with blanks in quotes. Only pgbouncer takes several");
    if (options->postgresql)
        return set_parameter(cli, options->arguments[1], err);
    for (int i = 1; i < options->argument_count; i++) {
        if (config_check_value(cli, options->arguments[0], options->arguments[i], err) < 0)
            return -(int)ERR_CONFIG;
        if (i > 1 && !strstr(options->arguments[i], "host") && !strstr(options->arguments[i], "://"))
            return err_set(err, ERR_USAGE, "'%s' names no host: put each connection string in quotes",
                           options->arguments[i]);
        if (!text_append(lines, sizeof lines, i > 1 ? "\n" : "") ||
            !text_append(lines, sizeof lines, options->arguments[i]))
            return err_set(err, ERR_USAGE, "the value is too long");
    }
    return set_setting(cli, lines, err);
}
