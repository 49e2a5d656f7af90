/* node_check.c - rmctl node check. */
#include "cli/say.h"
#include "cli/show/csv.h"
#include "cli/show/node_checks.h"
#include "cli/warnings.h"

/* -- one check ---------------------------------------------------------------------------------------------------- */

static json_t *check_json(const struct check_kind *kind, const struct check *check)
{
    return json_pack("{s:s, s:s, s:s, s:O}", "name", kind->name, "status", check_status_name(check->status), "text",
                     check->text, "values", check->values);
}

static void print_json(json_t *value)
{
    json_dumpf(value, stdout, JSON_INDENT(2));
    putchar('\n');
    json_decref(value);
}

static int print_one(const struct options *options, const struct check_kind *kind, const struct check *check)
{
    if (options->json) {
        print_json(check_json(kind, check));
    } else if (kind->internal && check->options[0]) {
        puts(check->options);
    } else if (options->nagios) {
        check_nagios_line(kind->service, check->status, check->brief[0] ? check->brief : check->text, check->metrics,
                          stdout);
    } else if (!options->optformat) {
        printf("%s (%s)\n", check_status_name(check->status), check->text);
    } else if (check->status == CHECK_UNKNOWN) {
        puts("--error=DB_CONNECTION");
        return err_exit_status(ERR_DB_CONN);
    } else if (check->options[0]) {
        puts(check->options);
    }
    return (int)check->status;
}

/* Also answers when the daemon does not, because monitoring needs a line and a status in any case. */
static int check_one(struct cli *cli, const struct check_kind *kind, struct err *err)
{
    struct node_view view = { 0 };
    struct check check;
    AUTO(node_reply) answer = { 0 };

    if (cli->options.csv)
        return err_set(err, ERR_USAGE, "--csv cannot be used with --%s", kind->name);
    if (cli->options.nagios && !kind->service)
        return err_set(err, ERR_USAGE, "--nagios cannot be used with --%s", kind->name);
    int failed = node_view_ask(cli, false, &answer, &view, err);
    view.remote_id = cli->options.remote_node_id;
    if (failed == -(int)ERR_CONFIG && !cli->options.nagios)
        return failed;
    check_make(kind, failed ? NULL : &view, err, &check);
    int status = print_one(&cli->options, kind, &check);
    if (failed && cli->hint[0] && !cli->options.nagios)
        say(SAY_HINT, "%s", cli->hint);
    check_release(&check);
    return status;
}

/* -- the whole node ----------------------------------------------------------------------------------------------- */

static void print_heading(const struct options *options, const struct node_view *view)
{
    if (options->csv) {
        csv_row("Node name", view->self->node_name, stdout);
        printf("\"Node ID\",\"%" PRId64 "\"\n", view->self->node_id);
    } else if (!options->json) {
        printf("Node \"%s\":\n", view->self->node_name);
    }
}

static int check_all(struct cli *cli, struct err *err)
{
    const struct options *options = &cli->options;
    enum check_status worst = CHECK_OK;
    json_t *list = json_array();
    AUTO(node_reply) answer = { 0 };
    struct node_view view;
    struct check check;

    int failed = node_view_ask(cli, false, &answer, &view, err);
    if (!failed)
        print_heading(options, &view);
    for (const struct check_kind *kind = check_kinds; !failed && kind->label; kind++) {
        check_make(kind, &view, err, &check);
        worst = check.status > worst ? check.status : worst;
        if (options->csv) {
            printf("\"%s\",\"%s\",", kind->label, check_status_name(check.status));
            csv_text(check.text, stdout);
            putchar('\n');
        } else if (!options->json) {
            printf("\t%s: %s (%s)\n", kind->label, check_status_name(check.status), check.text);
        }
        (void)json_array_append_new(list, check_json(kind, &check));
        check_release(&check);
    }
    if (!failed && options->json)
        print_json(json_pack("{s:s, s:I, s:b, s:O}", "node_name", view.self->node_name, "node_id",
                             (json_int_t)view.self->node_id, "ok", worst == CHECK_OK, "checks", list));
    json_decref(list);
    if (!failed)
        warnings_of_reply(&answer, cli->settings.node_id);
    return failed ? failed : worst == CHECK_OK ? 0 : err_exit_status(ERR_NODE_STATUS);
}

int run_node_check(struct cli *cli, struct err *err)
{
    const struct options *options = &cli->options;
    const struct check_kind *wanted = NULL;

    if (options->csv + options->json + options->nagios + options->optformat > 1)
        return err_set(err, ERR_USAGE, "only one of --csv, --json, --nagios and --optformat can be used");
    if (options->has_passfile)
        return 0; /* libpq knows password files since PostgreSQL 10 */
    for (const struct check_kind *kind = check_kinds; kind->name; kind++) {
        if (!options->given[kind->option])
            continue;
        if (wanted)
            return err_set(err, ERR_USAGE, "only one of --%s and --%s can be used", wanted->name, kind->name);
        wanted = kind;
    }
    cli->checks_data = !wanted || wanted->option == OPTION_CHECK_DATA_DIRECTORY || wanted->option == OPTION_CHECK_OWNER;
    if (wanted)
        return check_one(cli, wanted, err);
    if (options->nagios || options->optformat) {
        (void)snprintf(cli->hint, sizeof cli->hint,
                       "specify one check, such as --role; \"rmctl status --nagios\" checks the whole cluster");
        return err_set(err, ERR_USAGE, "--%s needs one check", options->nagios ? "nagios" : "optformat");
    }
    return check_all(cli, err);
}
