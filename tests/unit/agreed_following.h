/* agreed_following.h - the commands of a standby cluster, with fields that fit the present state. See agreed.h. */
#ifndef RAFTMGR_TEST_AGREED_FOLLOWING_H
#define RAFTMGR_TEST_AGREED_FOLLOWING_H

#include "agreed_steps.h"

#define AGREED_CHECKPOINT 5000
#define AGREED_LINK ((struct source_link){ .conninfo = "host=far password=hunter", .tag = "dr" })

static inline struct command agreed_follow(const struct cluster *cluster, int32_t node_id, enum follow_step step)
{
    struct command command = agreed_by(cluster, node_id, COMMAND_FOLLOW);
    struct command_follow *follow = &command.follow;

    follow->step = step;
    follow->token = cluster->token;
    follow->hold.on = step == STEP_HOLD;
    follow->based_on = cluster->following.repairing_at;
    if (step == STEP_SET || step == STEP_STOP) {
        follow->link = AGREED_LINK;
        follow->timeout_ms = 60000;
        follow->based_on = cluster->following.link_at;
    } else if (step == STEP_SEAL) {
        follow->checkpoint.at = AGREED_CHECKPOINT;
        follow->based_on = cluster_member(cluster, cluster->primary.node_id)->start_no;
    } else if (step == STEP_CONSENT) {
        follow->consent =
            (struct consent){ { AGREED_TIMELINE + 1 }, 1, { cluster_member(cluster, node_id)->directory } };
    }
    return command;
}

static inline struct command agreed_take_over(const struct cluster *cluster, int32_t node_id, bool forced)
{
    struct command command = agreed_by(cluster, node_id, COMMAND_TAKE_OVER);

    command.take_over = (struct command_take_over){ .token = cluster->token,
                                                    .node_id = node_id,
                                                    .directory = cluster_member(cluster, node_id)->directory,
                                                    .end = { { AGREED_TIMELINE }, { 1000 } },
                                                    .seen = { AGREED_TIMELINE },
                                                    .forced = forced };
    return command;
}

/* Creates a standby cluster of A, B, C and the witness W. */
static inline void agreed_standby_cluster(struct cluster *cluster)
{
    struct command found = agreed_founding();

    found.format = FORMAT_NEWEST;
    found.found.link = AGREED_LINK;
    *cluster = (struct cluster){ 0 };
    CU_ASSERT_FATAL(agreed_apply(cluster, &found) == APPLY_OK);
    agreed_grow(cluster, B);
    agreed_grow(cluster, C);
    agreed_grow(cluster, W);
}

#endif
