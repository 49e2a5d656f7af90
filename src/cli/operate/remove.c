/* remove.c - rmctl member remove, and repmgr's words for it: primary, standby and witness unregister. */
#include "cli/control.h"
#include "cli/say.h"

/* number: the node's number; 0: `node` is its name or number, and "" means this node. */
static int remove_send_request(struct cli *cli, const char *node, int32_t number, const char *kind, json_t **ret_result,
                               struct err *err)
{
    const struct options *options = &cli->options;
    bool spare_readers = strcmp(kind, "data") == 0 && !options->force;
    json_t *arguments =
        json_pack("{s:s, s:i, s:s, s:b, s:b, s:i}", "node_name", node, "number", (int)number, "kind", kind, "dry_run",
                  options->dry_run, "spare_readers", spare_readers, "timeout_ms", options->timeout_s * 1000);

    if (!arguments)
        return err_set(err, ERR_USAGE, "the arguments are not valid text (UTF-8)");
    return control_command(cli, "member_remove", arguments, options->timeout_s * 1000 + CONTROL_WAIT_EXTRA_MS,
                           ret_result, err);
}

static void remove_say_done(const struct cli *cli, const json_t *result)
{
    const char *name = result_text(result, "node_name");
    int64_t node_id = result_number(result, "node_id", 0);
    bool dry_run = cli->options.dry_run;

    if (dry_run)
        say(SAY_INFO, "node \"%s\" (ID: %" PRId64 ") can be removed", name, node_id);
    else
        say(SAY_NOTICE, "node \"%s\" (ID: %" PRId64 ") was removed from the cluster", name, node_id);
    if (strcmp(result_text(result, "kind"), "witness") != 0)
        say(SAY_DETAIL, "if its raftmgrd runs, it %s PostgreSQL there; the data directory stays",
            dry_run ? "then stops" : "stops");
}

int run_member_remove(struct cli *cli, struct err *err)
{
    json_auto_t *result = NULL;
    int failed = remove_send_request(cli, cli->options.arguments[0], 0, "", &result, err);

    if (failed)
        return failed;
    remove_say_done(cli, result);
    return 0;
}

/* Without --node-id or --node-name, the node of this host is meant, as in repmgr. */
static int run_unregister(struct cli *cli, const char *kind, const char *done, struct err *err)
{
    const struct options *options = &cli->options;
    json_auto_t *result = NULL;
    char node[NAME_SIZE] = "";

    if (options->node_id > 0) /* messages use this text */
        (void)snprintf(node, sizeof node, "%d", (int)options->node_id);
    else if (options->node_name && !text_copy(node, sizeof node, options->node_name))
        return err_set(err, ERR_USAGE, "the name '%s' is too long", options->node_name);
    int failed = remove_send_request(cli, node, options->node_id, kind, &result, err);
    if (failed)
        return failed;
    remove_say_done(cli, result);
    if (!options->dry_run)
        say(SAY_INFO, "%s unregistration complete", done);
    return 0;
}

int run_primary_unregister(struct cli *cli, struct err *err)
{
    return run_unregister(cli, "primary", "primary", err);
}

int run_standby_unregister(struct cli *cli, struct err *err)
{
    return run_unregister(cli, "data", "standby", err);
}

int run_witness_unregister(struct cli *cli, struct err *err)
{
    return run_unregister(cli, "witness", "witness", err);
}
