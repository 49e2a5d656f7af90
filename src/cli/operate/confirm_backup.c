/* confirm_backup.c - rmctl archive confirm-backup. */
#include "cli/control.h"
#include "cli/say.h"

int run_confirm_backup(struct cli *cli, struct err *err)
{
    const struct options *options = &cli->options;
    json_t *arguments = json_pack("{s:s, s:b}", "position", options->arguments[0], "dry_run", options->dry_run);
    json_auto_t *result = NULL;

    if (!arguments)
        return err_set(err, ERR_USAGE, "the argument is not valid text (UTF-8)");
    int failed = control_command(cli, "confirm_backup", arguments, CONTROL_WAIT_MS, &result, err);
    if (failed)
        return failed;
    const char *position = result_text(result, "sound_from");
    if (!position[0])
        say(SAY_NOTICE, "the archive has no known gap, and refuses no file");
    else if (options->dry_run)
        say(SAY_INFO, "would give up the WAL before %s that the archive lacks or refuses", position);
    else
        say(SAY_NOTICE, "the warning has ended; a backup from before %s may not reach the present", position);
    return 0;
}
