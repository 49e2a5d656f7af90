/* join_right.c - see join_right.h. */
#include "core/trust/join_right.h"

#include "base/fixed_words.h"
#include "base/text.h"
#include "core/trust/witness_trust.h"

#define OWN_INVITATION_US INT64_C(60000000)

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

/* *ret_known: the caller proves that it is the member with this node id, or was that before a forced promotion. */
static enum join_right right_by_papers(const struct cluster *cluster, const struct join_papers *papers,
                                       struct command_join *join, bool *ret_known)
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
        const struct left_node *behind = left_find(&cluster->left, join->node_id);
        *ret_known = same ? trust_is_held(same) && text_is_same(same->name, join->name)
                          : behind && text_is_same(behind->name, join->name);
        bool needs_name = cluster_names_in_force(cluster) || (same && same->keys.named);
        return needs_name && !papers->named && !papers->shares_certificate ? RIGHT_WRONG_NAME : RIGHT_GRANTED;
    }
    *ret_known = (same && papers->former && key_is(&same->keys.key, papers->former) && !same->being_removed &&
                  same->kind == join->kind) ||
                 (left && left->left_behind && right_by_permit(left, same, papers->wall_us, join) == RIGHT_GRANTED);
    if (*ret_known)
        return RIGHT_GRANTED;
    if (invitation && !invitation->left_behind)
        return right_by_permit(invitation, same, papers->wall_us, join);
    return right_by_secret(cluster, papers, same, join);
}

enum join_right join_right_find(const struct cluster *cluster, const struct join_papers *papers,
                                struct command_join *join)
{
    const struct member *same = cluster_member(cluster, join->node_id);
    bool known = false;
    enum join_right right = right_by_papers(cluster, papers, join, &known);

    if (right != RIGHT_GRANTED || join->kind != NODE_WITNESS)
        return right;
    join->untrusted = join->untrusted || (same && same->keys.untrusted && !same->being_removed) ||
                      !(known || trust_awaits(cluster, join));
    /* A certificate admits nodes, so its holder cannot be untrusted. */
    return join->untrusted && papers->proof->certificate ? RIGHT_NOT_CHOSEN : RIGHT_GRANTED;
}

bool join_right_invite(const struct cluster *cluster, const struct key *key, int64_t wall_us, struct command_join *join,
                       struct command *ret_invitation)
{
    const struct member *same = cluster_member(cluster, join->node_id);

    if (!join->untrusted || key_is_set(&join->permit) || (same && same->keys.untrusted && !same->being_removed))
        return false;
    *ret_invitation = (struct command){ .kind = COMMAND_PERMIT,
                                        .permit.permit = { .pass.key = *key,
                                                           .once = true,
                                                           .witness = true,
                                                           .untrusted = true,
                                                           .node_id = join->node_id,
                                                           .until_us = wall_us + OWN_INVITATION_US } };
    join->permit = *key;
    return true;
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
        [RIGHT_WRONG_NAME] = "the certificate does not have this node's name, as those of the members do",
        [RIGHT_NOT_CHOSEN] = "a witness with a certificate is always trusted, and nobody has chosen to trust this one",
    };

    return reasons[right];
}

void join_right_explain(enum join_right right, char *ret_text, size_t size)
{
    if (right == RIGHT_WRONG_NAME)
        (void)text_print(ret_text, size, "%s: put node_name into its common name or a DNS name",
                         join_right_reason(right));
    else
        (void)text_print(ret_text, size, "%s: %srun \"rmctl member invite%s\" on a data node, and register with --join",
                         join_right_reason(right), right == RIGHT_NONE ? "copy the cluster's secret, or " : "",
                         right == RIGHT_ONLY_NEW ? " --replace NODE" : "");
}
