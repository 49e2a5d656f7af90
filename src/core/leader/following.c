/* following.c - what the Raft leader proposes for a standby cluster. It never proposes a promotion (log/following.h).
 */
#include "core/leader/leader.h"

static struct command_follow *following_propose(struct leader_turn *turn, enum follow_step step)
{
    struct command_follow *follow = &leader_propose(turn, COMMAND_FOLLOW)->follow;

    follow->step = step;
    follow->token = turn->cluster->token;
    leader_because(turn, WHY_CLUSTER_FOLLOWS, NULL);
    return follow;
}

bool leader_seals_demotion(struct leader_turn *turn, const struct report *old)
{
    if (!old->fence.clean || !old->fence.data || old->source.checkpoint.at == 0)
        return false;
    struct command_follow *seal = following_propose(turn, STEP_SEAL);
    seal->based_on = old->start_no;
    seal->checkpoint = old->source.checkpoint;
    return true;
}

/* A hold ends by itself, because the command that has begun it may have been interrupted. */
void leader_follow(struct leader_turn *turn)
{
    if (!turn->cluster->following.hold.on) {
        if (!leader_remove_members(turn) && !leader_keep_members(turn) && !leader_raise_format(turn))
            leader_because(turn, WHY_CLUSTER_FOLLOWS, NULL);
    } else if (leader_wait(turn,
                           wait_since(WAIT_SOURCE_HELD, &turn->cluster->policy, turn->view->operation_since_us))) {
        leader_because(turn, WHY_CLUSTER_HELD, NULL);
    } else {
        (void)following_propose(turn, STEP_HOLD);
    }
}
