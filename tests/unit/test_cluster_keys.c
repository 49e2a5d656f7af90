/* test_cluster_keys.c - keys, the secret and invitations in the agreed state, and who may join by them. */
#include "agreed_epoch.h"
#include "agreed_members.h"
#include "core/log/proposal.h"
#include "core/trust/join_right.h"
#include "core/trust/witness_trust.h"

enum { SECRET = 100, OTHER_SECRET, INVITATION, NEW_KEY, END_US = 5000 };

static struct cluster cluster;

static struct key key_of(int number)
{
    return (struct key){ { (uint8_t)number } };
}

static struct command key_command(int32_t node_id, int key, int secret)
{
    struct command command = agreed_by(&cluster, node_id, COMMAND_KEY);

    command.key = (struct command_key){ .former = cluster_member(&cluster, node_id)->keys.key,
                                        .key = key_of(key),
                                        .secret.key = key_of(secret) };
    return command;
}

static struct command permit_command(enum permit_change change, int key, struct permit permit)
{
    struct command command = agreed_by(&cluster, A, COMMAND_PERMIT);

    permit.pass.key = key_of(key);
    permit.until_us = END_US;
    command.wall_us = 0;
    command.permit = (struct command_permit){ change, permit, cluster.admissions.secret.key };
    return command;
}

/* The key of each member is its node id. */
static void begin(void)
{
    agreed_four(&cluster, 1);
    cluster.format = 2;
    for (uint32_t i = 0; i < cluster.member_count; i++) {
        REFUSED(&cluster, permit_command(PERMIT_INVITE, INVITATION, (struct permit){ 0 }));
        ACCEPTED(&cluster, key_command(cluster.members[i].node_id, cluster.members[i].node_id, SECRET));
    }
    CU_ASSERT(cluster_keys_in_force(&cluster));
}

struct caller {
    int pass, former;
    bool place_taken;
    int64_t wall_us;
};

static enum join_right right_of(struct command *join, struct caller caller)
{
    const struct key_proof proof = { .key = key_of(NEW_KEY), .pass = key_of(caller.pass) };
    const struct key former = key_of(caller.former);
    const struct join_papers papers = { .proof = &proof,
                                        .former = caller.former ? &former : NULL,
                                        .place_taken = caller.place_taken,
                                        .wall_us = caller.wall_us };

    join->wall_us = caller.wall_us;
    return join_right_find(&cluster, &papers, &join->join);
}
#define RIGHT(command, right, ...) CU_ASSERT_EQUAL(right_of(&(command), (struct caller){ __VA_ARGS__ }), right)

static void a_late_key_does_not_come_back(void)
{
    begin();
    struct command first = key_command(B, 50, SECRET);
    ACCEPTED(&cluster, first);
    ACCEPTED(&cluster, key_command(B, 51, SECRET));
    REFUSED(&cluster, first);
    REFUSED(&cluster, key_command(B, 0, SECRET));
}

static void the_secret_changes_by_command_or_on_all_hosts(void)
{
    begin();
    struct command join = agreed_join(&cluster, D);
    for (int32_t node_id = A; node_id <= C; node_id++) {
        ACCEPTED(&cluster, key_command(W, W, OTHER_SECRET + node_id));
        RIGHT(join, RIGHT_GRANTED, .pass = SECRET);
        RIGHT(join, RIGHT_NONE, .pass = OTHER_SECRET);
        ACCEPTED(&cluster, key_command(node_id, node_id, OTHER_SECRET));
    }
    RIGHT(join, RIGHT_NONE, .pass = SECRET);
    RIGHT(join, RIGHT_GRANTED, .pass = OTHER_SECRET);
    struct command rotate = permit_command(PERMIT_NEW_SECRET, 60, (struct permit){ 0 });
    ACCEPTED(&cluster, rotate);
    ACCEPTED(&cluster, key_command(A, 50, OTHER_SECRET));
    RIGHT(join, RIGHT_NONE, .pass = OTHER_SECRET);
    RIGHT(join, RIGHT_GRANTED, .pass = 60);
    ACCEPTED(&cluster, permit_command(PERMIT_NEW_SECRET, 61, (struct permit){ 0 }));
    REFUSED(&cluster, rotate);
    for (int32_t node_id = A; node_id <= C; node_id++)
        ACCEPTED(&cluster, key_command(node_id, 70 + node_id, 60)); /* the files have a former secret */
    RIGHT(join, RIGHT_NONE, .pass = 60);
    RIGHT(join, RIGHT_GRANTED, .pass = 61);
    rotate.raft_id = cluster_member(&cluster, W)->raft_id;
    CU_ASSERT_EQUAL(proposal_check(&cluster, &rotate, rotate.raft_id, NULL), -(int)ERR_REFUSED);
}

static void an_invitation_ends(void)
{
    begin();
    struct command invite = permit_command(PERMIT_INVITE, INVITATION, (struct permit){ .once = true });
    struct command join = agreed_join(&cluster, D);
    struct command twin = agreed_join(&cluster, 30);
    ACCEPTED(&cluster, invite);
    RIGHT(join, RIGHT_EXPIRED, .pass = INVITATION, .wall_us = END_US);
    RIGHT(join, RIGHT_GRANTED, .pass = INVITATION);
    RIGHT(twin, RIGHT_GRANTED, .pass = INVITATION);
    ACCEPTED(&cluster, join);
    REFUSED(&cluster, twin); /* both were checked before either was applied */
    CU_ASSERT_EQUAL(agreed_apply(&cluster, &invite), APPLY_NOTHING);
    RIGHT(twin, RIGHT_USED, .pass = INVITATION);
    join = agreed_join(&cluster, D); /* the answer was lost */
    RIGHT(join, RIGHT_GRANTED, .pass = INVITATION, .former = NEW_KEY);
    ACCEPTED(&cluster, join);

    ACCEPTED(&cluster, permit_command(PERMIT_INVITE, 60, (struct permit){ .witness = true }));
    RIGHT(twin, RIGHT_ONLY_WITNESS, .pass = 60);
    ACCEPTED(&cluster, permit_command(PERMIT_WITHDRAW, 60, (struct permit){ 0 }));
    RIGHT(twin, RIGHT_WITHDRAWN, .pass = 60);
}

static enum join_right right_of_invitation(int key)
{
    return join_right_of_permit(cluster_permit(&cluster, (struct key[]){ key_of(key) }), 0);
}

static void a_new_secret_ends_invitations(void)
{
    for (uint32_t format = 2; format <= 3; format++) {
        enum join_right ended = format == 2 ? RIGHT_GRANTED : RIGHT_WITHDRAWN; /* old logs are applied as they were */
        begin();
        cluster.format = format;
        ACCEPTED(&cluster, permit_command(PERMIT_INVITE, 60, (struct permit){ 0 }));
        for (int32_t node_id = A; node_id <= C; node_id++) {
            CU_ASSERT_EQUAL(right_of_invitation(60), RIGHT_GRANTED);
            ACCEPTED(&cluster, key_command(node_id, node_id, OTHER_SECRET));
        }
        CU_ASSERT_EQUAL(right_of_invitation(60), ended);
        ACCEPTED(&cluster, permit_command(PERMIT_INVITE, 61, (struct permit){ 0 }));
        ACCEPTED(&cluster, permit_command(PERMIT_NEW_SECRET, 70, (struct permit){ 0 }));
        CU_ASSERT_EQUAL(right_of_invitation(61), ended);
    }
}

static void a_removal_ends_the_invitations_of_its_node(void)
{
    enum { EARLIER = 60, JOINED_BY, GIVEN_BY, OTHER };

    begin();
    ACCEPTED(&cluster, permit_command(PERMIT_INVITE, EARLIER, (struct permit){ 0 }));
    cluster.format = 3;
    ACCEPTED(&cluster, permit_command(PERMIT_INVITE, JOINED_BY, (struct permit){ 0 }));
    ACCEPTED(&cluster, permit_command(PERMIT_INVITE, OTHER, (struct permit){ 0 }));
    struct command invite = permit_command(PERMIT_INVITE, GIVEN_BY, (struct permit){ 0 });
    invite.raft_id = cluster_member(&cluster, C)->raft_id;
    ACCEPTED(&cluster, invite);
    struct command join = agreed_join(&cluster, D);
    struct command late = agreed_join(&cluster, 30);
    RIGHT(join, RIGHT_GRANTED, .pass = JOINED_BY);
    RIGHT(late, RIGHT_GRANTED, .pass = JOINED_BY);
    ACCEPTED(&cluster, join);
    join = agreed_join(&cluster, D); /* once more, by its key */
    RIGHT(join, RIGHT_GRANTED, .former = NEW_KEY);
    ACCEPTED(&cluster, join);

    ACCEPTED(&cluster, agreed_remove(&cluster, D, false));
    REFUSED(&cluster, late);
    CU_ASSERT_EQUAL(right_of_invitation(JOINED_BY), RIGHT_WITHDRAWN);
    CU_ASSERT_EQUAL(right_of_invitation(EARLIER), RIGHT_WITHDRAWN); /* nobody knows who has it */
    CU_ASSERT_EQUAL(right_of_invitation(GIVEN_BY), RIGHT_GRANTED);
    ACCEPTED(&cluster, agreed_remove(&cluster, C, false));
    CU_ASSERT_EQUAL(right_of_invitation(GIVEN_BY), RIGHT_WITHDRAWN);
    CU_ASSERT_EQUAL(right_of_invitation(OTHER), RIGHT_GRANTED);
}

static void ended_invitations_make_room(void)
{
    begin();
    for (int key = 1; key <= 3 * PERMITS_MAX; key++) {
        ACCEPTED(&cluster, permit_command(PERMIT_INVITE, key, (struct permit){ 0 }));
        if (key >= INVITATIONS_MAX && key < 3 * PERMITS_MAX)
            ACCEPTED(&cluster, permit_command(PERMIT_WITHDRAW, key, (struct permit){ 0 }));
    }
    REFUSED(&cluster, permit_command(PERMIT_INVITE, 200, (struct permit){ 0 }));
    for (int key = 1; key < INVITATIONS_MAX; key++)
        CU_ASSERT_EQUAL(join_right_of_permit(cluster_permit(&cluster, (struct key[]){ key_of(key) }), 0),
                        RIGHT_GRANTED);
}

static void who_takes_a_members_place(void)
{
    begin();
    struct command join = agreed_rejoin(&cluster, B);
    ACCEPTED(&cluster, permit_command(PERMIT_INVITE, INVITATION, (struct permit){ 0 }));
    ACCEPTED(&cluster, permit_command(PERMIT_INVITE, 60, (struct permit){ .node_id = B }));
    ACCEPTED(&cluster, permit_command(PERMIT_INVITE, 61, (struct permit){ .node_id = C }));
    RIGHT(join, RIGHT_GRANTED, .pass = SECRET);
    RIGHT(join, RIGHT_PLACE_TAKEN, .pass = SECRET, .place_taken = true);
    RIGHT(join, RIGHT_GRANTED, .former = B, .place_taken = true);
    struct command as_data = agreed_rejoin(&cluster, W);
    as_data.join.kind = NODE_DATA;
    RIGHT(as_data, RIGHT_NONE, .former = W);
    RIGHT(join, RIGHT_NONE, .former = C);
    RIGHT(join, RIGHT_ONLY_NEW, .pass = INVITATION);
    RIGHT(join, RIGHT_OTHER_NODE, .pass = 61);
    RIGHT(join, RIGHT_GRANTED, .pass = 60, .place_taken = true);
    ACCEPTED(&cluster, agreed_remove(&cluster, B, false));
    RIGHT(join, RIGHT_NONE, .former = B);
}

static void nodes_left_behind_join_by_their_keys(void)
{
    begin();
    struct command anew = agreed_begin_anew(&cluster, A, epoch_next(0, 1));
    ACCEPTED(&cluster, anew);
    struct command join = agreed_join(&cluster, B);
    RIGHT(join, RIGHT_NONE, .former = C);
    RIGHT(join, RIGHT_NONE, .pass = B);
    RIGHT(join, RIGHT_GRANTED, .former = B);
    ACCEPTED(&cluster, join);
    CU_ASSERT_PTR_NULL(cluster_permit(&cluster, (struct key[]){ key_of(B) }));
    join = agreed_join(&cluster, C); /* another host */
    RIGHT(join, RIGHT_GRANTED, .pass = SECRET);
    ACCEPTED(&cluster, join);
    RIGHT(join, RIGHT_NONE, .former = C);
}

static void a_certificate_needs_the_name_when_all_have_theirs(void)
{
    const struct key_proof proof = { .certificate = &cluster };
    struct join_papers papers = { .proof = &proof };

    begin();
    struct command join = agreed_join(&cluster, D);
    for (uint32_t i = 0; i < cluster.member_count; i++) {
        CU_ASSERT_EQUAL(join_right_find(&cluster, &papers, &join.join), RIGHT_GRANTED);
        cluster.members[i].keys.named = true;
    }
    CU_ASSERT_EQUAL(join_right_find(&cluster, &papers, &join.join), RIGHT_WRONG_NAME);
    papers.named = true;
    CU_ASSERT(join_right_find(&cluster, &papers, &join.join) == RIGHT_GRANTED && join.join.named);
    join = agreed_rejoin(&cluster, B);
    papers.place_taken = true;
    (void)text_copy(join.join.name, sizeof join.join.name, "another");
    CU_ASSERT_EQUAL(join_right_find(&cluster, &papers, &join.join), RIGHT_PLACE_TAKEN);
}

static void distrust_lasts(void)
{
    begin();
    struct command distrust = agreed_by(&cluster, A, COMMAND_DISTRUST);
    struct command invite =
        permit_command(PERMIT_INVITE, INVITATION, (struct permit){ .once = true, .witness = true, .untrusted = true });
    struct command join = agreed_join(&cluster, D);

    distrust.distrust.raft_id = cluster_member(&cluster, W)->raft_id;
    REFUSED(&cluster, distrust);
    REFUSED(&cluster, invite);
    cluster.format = 3;
    ACCEPTED(&cluster, invite);
    RIGHT(join, RIGHT_GRANTED, .pass = SECRET);
    ACCEPTED(&cluster, distrust);
    RIGHT(join, RIGHT_NONE, .pass = SECRET);
    RIGHT(join, RIGHT_WITHDRAWN, .pass = INVITATION);
    ACCEPTED(&cluster, permit_command(PERMIT_NEW_SECRET, OTHER_SECRET, (struct permit){ 0 }));
    RIGHT(join, RIGHT_GRANTED, .pass = OTHER_SECRET);

    join = agreed_rejoin(&cluster, W);
    RIGHT(join, RIGHT_GRANTED, .former = W);
    CU_ASSERT(join.join.untrusted);
    ACCEPTED(&cluster, agreed_begin_anew(&cluster, A, epoch_next(0, 1)));
    join = agreed_join(&cluster, W);
    RIGHT(join, RIGHT_GRANTED, .former = W);
    ACCEPTED(&cluster, join);
    CU_ASSERT(cluster_member(&cluster, W)->keys.untrusted && !cluster.admissions.spoiled);
}

static void choose(struct trust_choice choice, bool trusted)
{
    struct command made, command = agreed_by(&cluster, A, COMMAND_PARAMETER);

    CU_ASSERT_EQUAL_FATAL(trust_make_command(&cluster, choice, trusted, &made, NULL), 0);
    command.parameter = made.parameter;
    ACCEPTED(&cluster, command);
}

static struct command new_witness(void)
{
    struct command join = agreed_join(&cluster, D);

    join.join.kind = NODE_WITNESS;
    return join;
}

static void a_witness_with_the_secret_is_untrusted(void)
{
    const struct key unheld = key_of(INVITATION);
    struct command made;

    begin();
    cluster.format = 3;
    struct command join = agreed_join(&cluster, D);
    RIGHT(join, RIGHT_GRANTED, .pass = SECRET);
    CU_ASSERT(!join.join.untrusted && !join_right_invite(&cluster, &unheld, 0, &join.join, &made));
    join = agreed_rejoin(&cluster, W);
    RIGHT(join, RIGHT_GRANTED, .former = W);
    CU_ASSERT_FALSE(join.join.untrusted);
    RIGHT(join, RIGHT_GRANTED, .pass = SECRET);
    CU_ASSERT(join.join.untrusted);

    join = new_witness();
    RIGHT(join, RIGHT_GRANTED, .pass = SECRET);
    REFUSED(&cluster, join);
    CU_ASSERT_FATAL(join_right_invite(&cluster, &unheld, 0, &join.join, &made));
    ACCEPTED(&cluster, permit_command(PERMIT_INVITE, INVITATION, made.permit.permit));
    ACCEPTED(&cluster, join);
    CU_ASSERT(cluster_member(&cluster, D)->keys.untrusted && !cluster.admissions.spoiled);
    CU_ASSERT_FALSE(trust_follow_join(&cluster, &join.join, &made));
    choose((struct trust_choice){ .name = join.join.name }, true);
    join = agreed_rejoin(&cluster, D);
    join.join.kind = NODE_WITNESS;
    RIGHT(join, RIGHT_GRANTED, .pass = SECRET);
    CU_ASSERT(join.join.untrusted && !join_right_invite(&cluster, &unheld, 0, &join.join, &made));
    CU_ASSERT(trust_follow_join(&cluster, &join.join, &made) && made.parameter.remove);
}

static void trust_is_a_choice_for_one_member(void)
{
    const struct key invitation = key_of(INVITATION);
    struct command made;

    begin();
    cluster.format = 3;
    ACCEPTED(&cluster, permit_command(PERMIT_INVITE, INVITATION, (struct permit){ .witness = true }));
    struct command join = new_witness();
    RIGHT(join, RIGHT_GRANTED, .pass = INVITATION);
    CU_ASSERT(join.join.untrusted);
    choose((struct trust_choice){ .invitation = &invitation }, true);
    choose((struct trust_choice){ .name = "another" }, true);
    join = new_witness();
    RIGHT(join, RIGHT_GRANTED, .pass = SECRET);
    CU_ASSERT(join.join.untrusted);
    RIGHT(join, RIGHT_GRANTED, .pass = INVITATION);
    CU_ASSERT_FATAL(!join.join.untrusted && trust_follow_join(&cluster, &join.join, &made));
    ACCEPTED(&cluster, join);
    CU_ASSERT_FALSE(trust_is_chosen(&cluster, cluster_member(&cluster, D)));
    struct command sequel = agreed_by(&cluster, A, COMMAND_PARAMETER);
    sequel.parameter = made.parameter;
    ACCEPTED(&cluster, sequel);
    CU_ASSERT(trust_is_chosen(&cluster, cluster_member(&cluster, D)));
    CU_ASSERT_FALSE(trust_is_chosen(&cluster, cluster_member(&cluster, W)));

    join = agreed_rejoin(&cluster, D);
    join.join.kind = NODE_WITNESS;
    RIGHT(join, RIGHT_GRANTED, .pass = SECRET);
    CU_ASSERT(!join.join.untrusted && !trust_follow_join(&cluster, &join.join, &made));
    cluster.members[cluster.member_count - 1].being_removed = true;
    RIGHT(join, RIGHT_GRANTED, .pass = SECRET);
    CU_ASSERT(join.join.untrusted);
    CU_ASSERT_EQUAL(trust_make_command(&cluster, (struct trust_choice){ .name = "a,3" }, true, &made, NULL),
                    -(int)ERR_REFUSED);
}

static void a_witness_with_a_certificate_needs_the_choice(void)
{
    const struct key_proof proof = { .certificate = &cluster };
    const struct join_papers papers = { .proof = &proof };

    begin();
    cluster.format = 3;
    struct command join = agreed_rejoin(&cluster, W);
    CU_ASSERT(join_right_find(&cluster, &papers, &join.join) == RIGHT_GRANTED && !join.join.untrusted);
    join = new_witness();
    CU_ASSERT_EQUAL(join_right_find(&cluster, &papers, &join.join), RIGHT_NOT_CHOSEN);
    choose((struct trust_choice){ .name = join.join.name }, true);
    CU_ASSERT(join_right_find(&cluster, &papers, &join.join) == RIGHT_GRANTED && !join.join.untrusted);
    choose((struct trust_choice){ .name = join.join.name }, false);
    CU_ASSERT_EQUAL(join_right_find(&cluster, &papers, &join.join), RIGHT_NOT_CHOSEN);
}

static const struct unit_test tests[] = {
    { "a witness that shows only the secret is untrusted, and stays so", a_witness_with_the_secret_is_untrusted },
    { "trust is a choice for one member, and ends with its removal", trust_is_a_choice_for_one_member },
    { "a new witness with a certificate needs the choice", a_witness_with_a_certificate_needs_the_choice },
    { "distrust ends the secret, and outlasts each new admission", distrust_lasts },
    { "a late command does not bring a former key back", a_late_key_does_not_come_back },
    { "the secret changes by a command, or with the files of all data nodes",
      the_secret_changes_by_command_or_on_all_hosts },
    { "an invitation ends by its time, its use or its withdrawal", an_invitation_ends },
    { "a new secret ends all invitations, also one that comes by the files", a_new_secret_ends_invitations },
    { "a removal ends the invitations that its node has used or given out",
      a_removal_ends_the_invitations_of_its_node },
    { "invitations that have ended make room, and open ones stay", ended_invitations_make_room },
    { "who may take a member's place", who_takes_a_members_place },
    { "nodes that were left behind join by their keys", nodes_left_behind_join_by_their_keys },
    { "a new certificate needs the name when all members have theirs",
      a_certificate_needs_the_name_when_all_have_theirs },
};
const struct unit_suite suite_cluster_keys = UNIT_SUITE("cluster_keys", tests);
