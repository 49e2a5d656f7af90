/* status.c - rmctl status. */
#include <unistd.h>

#include "base/shell.h"
#include "cli/control.h"
#include "cli/losses.h"
#include "cli/say.h"
#include "cli/show/status_nagios.h"
#include "cli/show/status_text.h"

#define CLEAR "\033[H\033[2J"

/* The reboot of the primary's host is a switchover, which cannot be refused any more when it has begun. */
static int show_reboot_losses(struct cli *cli, const struct status *status, struct err *err)
{
    json_auto_t *result = NULL;

    if (status->source.given || status->primary.node_id != status->node.node_id)
        return 0;
    (void)fflush(stdout);
    int failed = losses_ask(cli, &result, err);
    if (failed || !result_text(result, "losses")[0])
        return failed;
    say(SAY_ERROR, "a reboot of this host would %s, because another node takes over", result_text(result, "text"));
    say(SAY_HINT,
        "add --accept %s, or accept that for this cluster with \"rmctl config set accepted_losses %s\". If you run "
        "\"rmctl pause\" before the reboot, this node stays the primary, and nothing is lost",
        result_text(result, "losses"), shell_word(result_text(result, "setting")).text);
    return err_exit_status(ERR_NODE_STATUS);
}

static int show_once(struct cli *cli, struct err *err)
{
    AUTO(status) status = { 0 };
    int failed = status_command(cli, &status, err);

    if (failed)
        return failed;
    if (!cli->options.json)
        status_text(&status, cli->options.verbose,
                    &(struct page){ .out = stdout, .colour = page_wants_colour(stdout) });
    if (cli->options.before_reboot) {
        int code = status_exit_before_reboot(&status);
        return code != 0 ? code : show_reboot_losses(cli, &status, err);
    }
    if (!cli->options.survivable)
        return status_exit(&status);
    int result = status_exit_survivable(&status);
    if (result != 0 && status_exit_before_reboot(&status) == 0 && !cli->options.json) {
        (void)fflush(stdout);
        say(SAY_HINT, "the only problem is a pending restart, which \"rmctl status --before-reboot\" accepts");
    }
    return result;
}

/* Monitoring gets a line in any case, also where the daemon or the configuration file cannot be read. */
static int show_for_nagios(struct cli *cli)
{
    struct err err;
    AUTO(status) status = { 0 };

    (void)status_command(cli, &status, &err);
    return (int)status_nagios(&status, &err, stdout);
}

int run_status(struct cli *cli, struct err *err)
{
    bool terminal = isatty(STDOUT_FILENO) && !cli->options.json;
    bool repeats = cli->options.given[OPTION_WATCH];

    cli->only_asks = true;
    if (cli->options.accept[0] && !cli->options.before_reboot)
        return err_set(err, ERR_USAGE, "--accept needs --before-reboot");
    if (cli->options.nagios && (cli->options.json || repeats))
        return err_set(err, ERR_USAGE, "--nagios cannot be used with --json or --watch");
    if (cli->options.nagios)
        return show_for_nagios(cli);
    for (;;) {
        if (repeats && terminal)
            fputs(CLEAR, stdout);
        int status = show_once(cli, err);
        if (!repeats)
            return status;
        /* The daemon may be restarting: shows the error and continues. */
        if (status < 0 && status != -(int)ERR_DAEMON && status != -(int)ERR_TIMEOUT)
            return status;
        if (status < 0 && cli->options.json)
            say(SAY_ERROR, "%s", err->text);
        else if (status < 0)
            printf("%s\n", err->text);
        if (!terminal)
            putchar('\n');
        if (fflush(stdout) != 0)
            return 0;
        (void)sleep(cli->options.watch_s ? (unsigned)cli->options.watch_s : 1);
    }
}
