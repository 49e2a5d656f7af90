/* join_right.c - see join_right.h. */
#include "core/join_right.h"

#include "base/fixed_words.h"
#include "base/text.h"

enum join_right join_right_of_permit(const struct permit *permit, int64_t wall_us)
{
    if (!permit)
        return RIGHT_NONE;
    if (permit->state != PERMIT_OPEN)
        return permit->state == PERMIT_USED ? RIGHT_USED : RIGHT_WITHDRAWN;
    return permit_admits(permit, wall_us) ? RIGHT_GRANTED : RIGHT_EXPIRED;
}

static enum join_right right_by_permit(const struct permit *permit, const struct member *same, int64_t wall_us,
                                       struct command_join *join)
{
    enum join_right right = join_right_of_permit(permit, wall_us);

    if (right != RIGHT_GRANTED)
        return right;
    if (permit->witness && join->kind != NODE_WITNESS)
        return RIGHT_ONLY_WITNESS;
    if (permit->node_id != 0 && permit->node_id != join->node_id)
        return RIGHT_OTHER_NODE;
    if (permit->node_id == 0 && same && same->start_no != 0)
        return RIGHT_ONLY_NEW;
    join->permit = permit->pass.key;
    join->untrusted = join->untrusted || permit->untrusted;
    return RIGHT_GRANTED;
}

/* A host that has lost its disk has only the secret. It gets the place of a member that is gone, and of no other. */
static enum join_right right_by_secret(const struct cluster *cluster, const struct join_papers *papers,
                                       const struct member *same, const struct command_join *join)
{
    const struct key *secret = &cluster->admissions.secret.key;

    if (cluster->admissions.spoiled ||
        !(key_is_set(secret) ? key_is(secret, &papers->proof->pass) : papers->proof->secret))
        return RIGHT_NONE;
    return same && key_is_set(&same->keys.key) && join->force && papers->place_taken ? RIGHT_PLACE_TAKEN
                                                                                     : RIGHT_GRANTED;
}

enum join_right join_right_find(const struct cluster *cluster, const struct join_papers *papers,
                                struct command_join *join)
{
    const struct key_proof *proof = papers->proof;
    const struct member *same = cluster_member(cluster, join->node_id);
    const struct permit *left = papers->former ? cluster_permit(cluster, papers->former) : NULL;
    const struct permit *invitation = cluster_permit(cluster, &proof->pass);

    join->key = proof->key;
    join->named = papers->named;
    join->untrusted = invitation && invitation->untrusted && join->kind == NODE_WITNESS;
    if (proof->certificate) {
        if (same && same->keys.named && join->force && papers->place_taken && !text_is_same(same->name, join->name))
            return RIGHT_PLACE_TAKEN;
        bool needs_name = cluster_names_in_force(cluster) || (same && same->keys.named);
        return needs_name && !papers->named && !papers->shares_certificate ? RIGHT_WRONG_NAME : RIGHT_GRANTED;
    }
    if (!key_is_set(&proof->key) && cluster_keys_in_force(cluster))
        return RIGHT_NO_KEY;
    if (same && papers->former && key_is(&same->keys.key, papers->former) && !same->being_removed &&
        same->kind == join->kind) {
        join->untrusted = join->untrusted || same->keys.untrusted;
        return RIGHT_GRANTED;
    }
    if (left && left->left_behind && right_by_permit(left, same, papers->wall_us, join) == RIGHT_GRANTED)
        return RIGHT_GRANTED;
    if (invitation && !invitation->left_behind)
        return right_by_permit(invitation, same, papers->wall_us, join);
    return right_by_secret(cluster, papers, same, join);
}

const char *join_right_reason(enum join_right right)
{
    static const char *const reasons[] = {
        [RIGHT_GRANTED] = "",
        [RIGHT_NONE] = JOIN_UNKNOWN,
        [RIGHT_USED] = "the invitation was used already",
        [RIGHT_EXPIRED] = "the invitation has expired",
        [RIGHT_WITHDRAWN] = "the invitation was withdrawn",
        [RIGHT_ONLY_WITNESS] = "the invitation is for a witness",
        [RIGHT_OTHER_NODE] = "the invitation is for another node id",
        [RIGHT_ONLY_NEW] = "a member has this node id, and the invitation is for new nodes",
        [RIGHT_PLACE_TAKEN] =
            "the member with this node id is running, and this node may replace only one that is gone",
        [RIGHT_NO_KEY] = "this node runs an older raftmgr than the cluster, and cannot read its log",
        [RIGHT_WRONG_NAME] = "the certificate does not have this node's name, as those of the members do",
    };

    return reasons[right];
}

void join_right_explain(enum join_right right, char *ret_text, size_t size)
{
    if (right == RIGHT_NO_KEY || right == RIGHT_WRONG_NAME)
        (void)text_print(ret_text, size, "%s: %s", join_right_reason(right),
                         right == RIGHT_NO_KEY ? "upgrade it first"
                                               : "put node_name into its common name or a DNS name");
    else
        (void)text_print(ret_text, size,
                         "%s: %srun \"rmctl member invite --expires 1h%s\" on a data node, and register with --join",
                         join_right_reason(right), right == RIGHT_NONE ? "copy the cluster's secret, or " : "",
                         right == RIGHT_ONLY_NEW ? " --replace NODE" : "");
}
