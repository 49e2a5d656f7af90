/* hba.c - rmctl hba add, hba remove and hba list. */
#include "cli/control.h"
#include "cli/say.h"

static int hba_set(struct cli *cli, bool remove, struct err *err)
{
    json_auto_t *result = NULL;
    json_t *arguments = json_pack("{s:s, s:b}", "rule", cli->options.arguments[0], "remove", remove);

    if (!arguments)
        return err_set(err, ERR_USAGE, "the arguments are not valid text (UTF-8)");
    int failed = control_command(cli, "hba_set", control_limit(cli, arguments), CONTROL_WAIT_MS, &result, err);
    if (failed)
        return failed;
    if (result_number(result, "nodes_behind", 0) > 0)
        say(SAY_NOTICE, "the rule is %s. The other nodes follow as soon as they can", remove ? "removed" : "added");
    else if (result_number(result, "nodes_with_equal_line", 0) > 0)
        say(SAY_NOTICE, "the cluster's rule is removed, but an equal line stays");
    else
        say(SAY_NOTICE, "the rule is %s pg_hba.conf on all nodes", remove ? "removed from" : "in");
    return 0;
}

int run_hba_add(struct cli *cli, struct err *err)
{
    return hba_set(cli, false, err);
}

int run_hba_remove(struct cli *cli, struct err *err)
{
    return hba_set(cli, true, err);
}

int run_hba_list(struct cli *cli, struct err *err)
{
    json_auto_t *result = NULL;
    int failed = control_command(cli, "hba_list", NULL, CONTROL_WAIT_MS, &result, err);

    if (failed)
        return failed;
    const json_t *rules = json_object_get(result, "rules");
    for (size_t i = 0; !cli->options.json && i < json_array_size(rules); i++)
        if (json_is_string(json_array_get(rules, i)))
            (void)puts(json_string_value(json_array_get(rules, i)));
    return 0;
}
