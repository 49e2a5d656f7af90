/* debug.c - rmctl debug: internal functions, for developers and for generating the documents. */
#include <jansson.h>

#include "cli/command.h"
#include "cli/debug/reference_text.h"
#include "cli/debug/settings_text.h"
#include "cli/show/status_nagios.h"
#include "cli/show/status_text.h"

int run_debug_sample(struct cli *cli, struct err *err)
{
    (void)cli;
    (void)err;
    settings_sample(stdout);
    return 0;
}

int run_debug_manual(struct cli *cli, struct err *err)
{
    (void)cli;
    (void)err;
    settings_manual(stdout);
    return 0;
}

int run_debug_manual_postgresql(struct cli *cli, struct err *err)
{
    (void)cli;
    (void)err;
    settings_manual_postgresql(stdout);
    return 0;
}

int run_debug_files(struct cli *cli, struct err *err)
{
    (void)cli;
    (void)err;
    reference_files(stdout);
    return 0;
}

int run_debug_events(struct cli *cli, struct err *err)
{
    (void)cli;
    (void)err;
    reference_events(stdout);
    return 0;
}

int run_debug_problems(struct cli *cli, struct err *err)
{
    (void)cli;
    (void)err;
    reference_problems(stdout);
    return 0;
}

int run_debug_waits(struct cli *cli, struct err *err)
{
    (void)cli;
    (void)err;
    reference_waits(stdout);
    return 0;
}

int run_debug_reasons(struct cli *cli, struct err *err)
{
    (void)cli;
    (void)err;
    reference_reasons(stdout);
    return 0;
}

int run_debug_repmgr(struct cli *cli, struct err *err)
{
    (void)cli;
    (void)err;
    reference_repmgr(stdout);
    return 0;
}

int run_debug_status(struct cli *cli, struct err *err)
{
    json_error_t problem;
    AUTO(status) status = { 0 };
    json_auto_t *json = json_load_file(cli->options.arguments[0], 0, &problem);

    if (!json)
        return err_set(err, ERR_USAGE, "'%s' is not a status object: %s", cli->options.arguments[0], problem.text);
    status_read(json, &status);
    status_text(&status, cli->options.verbose, &(struct page){ .out = stdout, .colour = page_wants_colour(stdout) });
    return status_exit(&status);
}
