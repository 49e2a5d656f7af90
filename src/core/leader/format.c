/* format.c - proposes the next format once all members can read it. upgrade.c judges that. */
#include "core/leader/leader.h"
#include "core/leader/upgrade.h"

bool leader_raise_format(struct leader_turn *turn)
{
    const struct leader_view *view = turn->view;

    if (turn->cluster->format >= view->releases.own.format_max)
        return false;
    uint32_t next = upgrade_assess(turn->cluster, &turn->plan->members, &view->releases, view->raft_id).next;
    if (next == 0)
        return false;
    leader_propose(turn, COMMAND_FORMAT)->format = next;
    leader_because(turn, WHY_FORMAT, NULL);
    return true;
}
