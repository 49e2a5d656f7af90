/*
 * virtual_machine.c - see virtual_machine.h.
 *
 * The other members cannot tell a paused primary from a lost one. Longer timeouts also lengthen a real outage, so the
 * choice is left to the operator.
 */
#include "cli/setup/virtual_machine.h"

#include "base/program.h"
#include "cli/say.h"

void virtual_machine_mention_timeouts(bool is_witness)
{
    static const char *const argv[] = { "systemd-detect-virt", "--vm", "--quiet", NULL };
    const struct program detect = { .argv = argv, .log = PROGRAM_SILENT, .tied = true };
    struct err ignored = { 0 };

    if (is_witness || program_run(&detect, &ignored) < 0)
        return;
    say(SAY_NOTICE, "this host is a virtual machine, so a snapshot or a live migration can cause a failover with the "
                    "default timeouts. Once the cluster runs, \"rmctl config set timeouts vm\" raises them");
}
