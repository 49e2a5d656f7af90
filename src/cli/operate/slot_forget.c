/* slot_forget.c - rmctl slot forget. */
#include "cli/control.h"
#include "cli/say.h"
#include "core/wal/wal_status.h"

int run_slot_forget(struct cli *cli, struct err *err)
{
    const char *name = cli->options.arguments[0];
    json_auto_t *result = NULL;

    if (!slot_name_is_valid(name))
        return err_set(err, ERR_USAGE, "the name of a slot consists of lower-case letters, digits and underscores");
    int failed =
        control_command(cli, "slot_forget", json_pack("{s:s, s:b}", "name", name, "dry_run", cli->options.dry_run),
                        CONTROL_WAIT_MS, &result, err);
    if (failed)
        return failed;
    if (!json_is_true(json_object_get(result, "changed")))
        say(SAY_NOTICE, "there is no report about a logical slot \"%s\", so nothing was changed", name);
    else if (cli->options.dry_run)
        say(SAY_INFO, "would end the report about the logical slot \"%s\"", name);
    else
        say(SAY_NOTICE, "the report about the logical slot \"%s\" has ended", name);
    return 0;
}
