/* cluster_show.c - rmctl cluster show. */
#include "cli/control.h"
#include "cli/show/cluster_view.h"

int cluster_view_ask(struct cli *cli, struct cluster_view *ret_view, struct status *ret_status, struct err *err)
{
    if (cli->options.csv && cli->options.json)
        return err_set(err, ERR_USAGE, "only one of --csv and --json can be used");
    int failed = status_command(cli, ret_status, err);
    if (failed)
        return failed;
    cluster_view_make(ret_status, ret_view);
    if (ret_view->count)
        return 0;
    (void)snprintf(cli->hint, sizeof cli->hint, "register the primary first: \"rmctl primary register\"");
    return err_set(err, ERR_CONFIG, "no node records were found");
}

int run_cluster_show(struct cli *cli, struct err *err)
{
    struct cluster_view view;
    AUTO(status) status = { 0 };

    int failed = cluster_view_ask(cli, &view, &status, err);
    if (failed)
        return failed;
    if (cli->options.csv)
        cluster_view_csv(&view, stdout);
    else if (!cli->options.json)
        cluster_view_table(&view, cli->options.compact, stdout);
    cluster_view_say_issues(&view, &cli->options);
    return view.wrong ? err_exit_status(ERR_NODE_STATUS) : 0;
}
