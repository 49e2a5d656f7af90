/* config.c - rmctl config show, config set and member set. */
#include "cli/control.h"
#include "cli/say.h"
#include "cli/table.h"

/* One row for each setting. file: the values of this node's file that differ. */
static void put_settings(json_t *values, const char *scope, const json_t *file, struct table *table)
{
    for (void *at = json_object_iter(values); at; at = json_object_iter_next(values, at)) {
        const char *name = json_object_iter_key(at);
        table_put(table, "%s", name);
        table_put(table, "%s", scope);
        table_put(table, "%s", result_text(values, name));
        table_put(table, "%s", result_text(file, name));
    }
}

int run_config_show(struct cli *cli, struct err *err)
{
    static const char *const headings[] = { "Setting", "Scope", "Value", "This node's file", NULL };
    AUTO(table) table;
    json_t *result = NULL;

    table_init(&table, headings);
    int failed = control_command(cli, "config_show", NULL, CONTROL_WAIT_MS, &result, err);
    if (failed)
        return failed;
    put_settings(json_object_get(result, "cluster"), "cluster", json_object_get(result, "file"), &table);
    put_settings(json_object_get(result, "node"), "node", json_object_get(result, "file"), &table);
    put_settings(json_object_get(result, "postgresql"), "postgresql", NULL, &table);
    if (!cli->options.json)
        table_draw(&table, TABLE_TRIMMED, stdout);
    json_decref(result);
    return 0;
}

int run_member_set(struct cli *cli, struct err *err)
{
    const char *const *values = cli->options.arguments;
    json_t *result = NULL;
    json_t *arguments = json_pack("{s:s, s:s, s:s}", "node_name", values[0], "name", values[1], "value", values[2]);

    if (!arguments)
        return err_set(err, ERR_USAGE, "the arguments are not valid text (UTF-8)");
    int failed = control_command(cli, "member_set", arguments, CONTROL_WAIT_MS, &result, err);
    if (failed)
        return failed;
    say(SAY_NOTICE, "%s of node \"%s\" is %s (was %s)", result_text(result, "name"), result_text(result, "node_name"),
        result_text(result, "value"), result_text(result, "old"));
    json_decref(result);
    return 0;
}

/* value NULL: each node uses its own value again. */
static int set_parameter(struct cli *cli, const char *value, struct err *err)
{
    json_t *result = NULL;
    json_t *arguments =
        json_pack("{s:s, s:s, s:b}", "name", cli->options.arguments[0], "value", value ? value : "", "reset", !value);

    if (!arguments)
        return err_set(err, ERR_USAGE, "the arguments are not valid text (UTF-8)");
    int failed = control_command(cli, "parameter_set", arguments, CONTROL_WAIT_MS, &result, err);
    if (failed)
        return failed;
    if (value)
        say(SAY_NOTICE, "%s is %s in PostgreSQL on all nodes", result_text(result, "name"),
            result_text(result, "value"));
    else
        say(SAY_NOTICE, "%s is what postgresql.conf says on each node", result_text(result, "name"));
    say(SAY_HINT, "if it needs a restart, \"rmctl status\" says so: then run \"rmctl restart --all\"");
    json_decref(result);
    return 0;
}

int run_config_reset(struct cli *cli, struct err *err)
{
    return set_parameter(cli, NULL, err);
}

int run_config_set(struct cli *cli, struct err *err)
{
    if (cli->options.postgresql)
        return set_parameter(cli, cli->options.arguments[1], err);
    json_t *result = NULL;
    json_t *arguments = json_pack("{s:s, s:s}", "name", cli->options.arguments[0], "value", cli->options.arguments[1]);

    if (!arguments)
        return err_set(err, ERR_USAGE, "the arguments are not valid text (UTF-8)");
    int failed = control_command(cli, "config_set", arguments, CONTROL_WAIT_MS, &result, err);
    if (failed)
        return failed;
    say(SAY_NOTICE, "%s is %s on all nodes (was %s)", result_text(result, "name"), result_text(result, "value"),
        result_text(result, "old"));
    json_decref(result);
    return 0;
}
