/* rules_password.c - PASSWORD: the steps of a change of the role's password. See core/trust/password.h. */
#include "core/log/rules.h"

void walk_password_change(struct walk *walk, struct password_change *change)
{
    walk_u64(walk, &change->id);
    walk_bool(walk, &change->replication);
    walk_text(walk, change->superuser, sizeof change->superuser);
    walk_text(walk, change->valid_until, sizeof change->valid_until);
}

void fields_password(struct walk *walk, struct command *command)
{
    WALK_ENUM(walk, &command->password.step, PASSWORD_DONE);
    walk_password_change(walk, &command->password.change);
    walk_u64(walk, &command->password.former);
    walk_token(walk, &command->password.token);
}

static enum apply_result password_done(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_password *done = &command->password;

    if (done->change.id != cluster->password.current.id || token_is(done->token, cluster->password.done_under))
        return APPLY_NOTHING;
    if (!token_is(done->token, cluster->primary.token) ||
        cluster_member_by_raft(cluster, command->raft_id)->node_id != cluster->primary.node_id)
        return rules_refuse(reason, "only the primary changes the role");
    cluster->password.done_under = done->token;
    return APPLY_OK;
}

enum apply_result rules_password(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_password *wanted = &command->password;
    struct password_state *state = &cluster->password;
    bool offers = wanted->step == PASSWORD_OFFER;

    if (wanted->change.id == 0)
        return rules_refuse(reason, "the command names no change");
    if (wanted->step == PASSWORD_DONE)
        return password_done(cluster, command, reason);
    if (wanted->change.id == (offers ? state->offered.id : state->current.id))
        return APPLY_NOTHING;
    if (state->offered.id != (offers ? wanted->former : wanted->change.id))
        return rules_refuse(reason, "another operator changes the password at the same time");
    if (offers) {
        state->offered = wanted->change;
        return APPLY_OK;
    }
    state->current = state->offered;
    /* In a standby cluster, the operator has altered the role at the source. */
    state->done_under = cluster_follows(cluster) ? cluster->token : (struct token){ 0 };
    rules_record(cluster, command, cluster_member_by_raft(cluster, command->raft_id)->node_id, RECORD_PASSWORD,
                 "%s gets a new password", state->current.replication ? "the replication user" : "raftmgr's role");
    return APPLY_OK;
}
