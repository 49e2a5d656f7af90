/* following.c - what the Raft leader proposes for a standby cluster. It never proposes a promotion (log/following.h).
 */
#include "core/leader/leader.h"

#define REPAIRER_SILENT_US INT64_C(30000000)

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

/*
 * Takes the right to be repaired from a node that was lost with it. That is safe even if its rewind goes on, because
 * the next node relies only on copies whose daemons have applied its claim.
 */
static bool following_frees_repair(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct member *holder = cluster_member(cluster, cluster->following.repairing);
    const int64_t since_us = holder ? turn->view->absent_since_us[holder - cluster->members] : 0;

    if (since_us == 0 || turn->now_us - since_us < REPAIRER_SILENT_US)
        return false;
    following_propose(turn, STEP_RELEASE)->based_on = cluster->following.repairing_at;
    return true;
}

/* A hold ends by itself, because the command that has begun it may have been interrupted. */
bool leader_follow(struct leader_turn *turn)
{
    if (!turn->cluster->following.hold.on)
        return following_frees_repair(turn);
    if (leader_wait(turn, wait_since(WAIT_SOURCE_HELD, &turn->cluster->policy, turn->view->operation_since_us))) {
        leader_because(turn, WHY_CLUSTER_HELD, NULL);
    } else {
        (void)following_propose(turn, STEP_HOLD);
    }
    return true;
}
