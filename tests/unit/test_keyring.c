/* test_keyring.c - who is believed to be a member: by a recorded key, by a chain of real signatures, or by the secret.
 */
#include "agreed_epoch.h"
#include "agreed_steps.h"
#include "core/trust/keyring.h"
#include "net/sign.h"

struct holder {
    struct key_seed seed;
    struct key_proof proof;
};

static struct cluster cluster;
static struct keyring ring;
static struct holder holders[MEMBERS_MAX]; /* by index of the member */

static bool has_name(void *certificate, const char *name)
{
    return strcmp(certificate, name) == 0;
}

static const struct key_checks checks = { sign_check_chain, has_name };

static struct holder stranger(void)
{
    struct holder holder = { 0 };

    sign_make_seed(&holder.seed);
    holder.proof.key = sign_public_key(&holder.seed);
    return holder;
}

/* raft_id 0: the signer's own next key. */
static struct holder signed_by(const struct holder *signer, uint64_t raft_id)
{
    struct holder holder = stranger();

    holder.proof.chain = signer->proof.chain;
    sign_extend_chain(&holder.proof.chain, &signer->seed, cluster.cluster_id, raft_id, &holder.proof.key);
    return holder;
}

static void follow(void)
{
    cluster.version++;
    CU_ASSERT(keyring_follow(&ring, &cluster));
}

/* Four members with the raft ids 1 to 4. So many of them have a key. */
static void begin(uint32_t keyed)
{
    agreed_four(&cluster, 1);
    memset(&ring, 0, sizeof ring);
    for (uint32_t i = 0; i < cluster.member_count; i++) {
        holders[i] = stranger();
        cluster.members[i].keys.key = i < keyed ? holders[i].proof.key : (struct key){ { 0 } };
    }
    CU_ASSERT_EQUAL(keyring_follow(&ring, &cluster), keyed > 0);
}

static enum key_verdict judge(struct holder holder, uint64_t raft_id)
{
    return keyring_judge(&ring, raft_id, &holder.proof, &checks);
}

static void the_secret_opens_only_what_has_no_key(void)
{
    struct holder with_secret = stranger();

    with_secret.proof.secret = true;
    for (uint32_t keyed = 0; keyed <= 4; keyed++) {
        begin(keyed);
        for (uint32_t id = 1; id <= 4; id++) {
            CU_ASSERT_EQUAL(judge(with_secret, id), id <= keyed ? KEY_WRONG : KEY_PROVEN);
            CU_ASSERT_EQUAL(judge(holders[id - 1], id), id <= keyed ? KEY_PROVEN : KEY_OTHER_SECRET);
            CU_ASSERT_NOT_EQUAL(judge(holders[id % 4], id), KEY_PROVEN);
        }
        CU_ASSERT_EQUAL(judge(with_secret, 5), keyed == 4 ? KEY_NOT_ADMITTED : KEY_PROVEN);
        CU_ASSERT_EQUAL(keyring_knows(&ring, &with_secret.proof, &checks), keyed < 4);
        CU_ASSERT_NOT_EQUAL(judge(with_secret, 0), KEY_PROVEN);
    }
}

/* The leader may be a node that joined by another new one, after both and their sponsor had changed their keys. */
static void a_member_that_was_away_follows_the_chain(void)
{
    begin(4);
    struct holder renewed = signed_by(&holders[1], 0);
    struct holder fifth = signed_by(&renewed, 5);
    struct holder sixth = signed_by(&fifth, 6);
    struct holder leader = signed_by(&sixth, 0);

    CU_ASSERT_EQUAL(judge(renewed, 2), KEY_PROVEN);
    CU_ASSERT_EQUAL(judge(leader, 6), KEY_PROVEN);
    for (uint64_t id = 1; id <= 7; id++) {
        CU_ASSERT_EQUAL(judge(fifth, id) == KEY_PROVEN, id == 5);
        CU_ASSERT_EQUAL(judge(renewed, id) == KEY_PROVEN, id == 2);
    }
    CU_ASSERT(keyring_find_node(&ring, B, &renewed.proof, &checks) == &ring.rows[1].key);
    CU_ASSERT_PTR_NULL(keyring_find_node(&ring, B, &fifth.proof, &checks));
    CU_ASSERT_PTR_NULL(keyring_find_node(&ring, A, &renewed.proof, &checks));
    for (int i = 0; i < KEY_LINKS_MAX - 2; i++)
        renewed = signed_by(&renewed, 0);
    CU_ASSERT_EQUAL(judge(renewed, 2), KEY_PROVEN);
    CU_ASSERT_EQUAL(judge(signed_by(&renewed, 0), 2), KEY_WRONG);
}

static void a_chain_cannot_be_forged(void)
{
    begin(4);
    struct holder fifth = signed_by(&holders[0], 5);
    struct holder forged = stranger();

    CU_ASSERT_EQUAL(judge(signed_by(&holders[0], 2), 2), KEY_WRONG);
    CU_ASSERT_EQUAL(judge(signed_by(&forged, 5), 5), KEY_NOT_ADMITTED);
    forged.proof.chain = fifth.proof.chain;
    CU_ASSERT_EQUAL(judge(forged, 5), KEY_NOT_ADMITTED);
    forged.proof.chain.links[1].key = forged.proof.key;
    CU_ASSERT_EQUAL(judge(forged, 5), KEY_NOT_ADMITTED);
    forged = fifth;
    forged.proof.chain.links[1].raft_id = 0;
    CU_ASSERT_EQUAL(judge(forged, 1), KEY_WRONG);
    cluster.cluster_id++;
    forged = signed_by(&holders[0], 5);
    CU_ASSERT_EQUAL(judge(forged, 5), KEY_NOT_ADMITTED);
    forged.proof.chain.cluster_id--;
    CU_ASSERT_EQUAL(judge(forged, 5), KEY_NOT_ADMITTED);
}

static void a_revoked_key_vouches_for_nobody(void)
{
    begin(4);
    struct holder removed = signed_by(&holders[0], 5);
    cluster.raft_id_last = 5;
    cluster.members[1].keys.key = signed_by(&holders[1], 0).proof.key;
    follow();
    CU_ASSERT_EQUAL(judge(removed, 5), KEY_REVOKED);
    CU_ASSERT_EQUAL(judge(signed_by(&removed, 6), 6), KEY_NOT_ADMITTED);
    CU_ASSERT_FALSE(keyring_knows(&ring, &removed.proof, &checks));
    CU_ASSERT_EQUAL(judge(holders[1], 2), KEY_WRONG);
    CU_ASSERT_EQUAL(judge(signed_by(&holders[1], 0), 2), KEY_WRONG);
    CU_ASSERT_EQUAL(judge(signed_by(&holders[1], 6), 6), KEY_NOT_ADMITTED);
}

static void a_copied_key_locks_nobody_out(void)
{
    begin(4);
    struct holder renewed = signed_by(&holders[2], 0);
    cluster.members[0].keys.key = holders[1].proof.key;
    cluster.members[3].keys.key = renewed.proof.key;
    follow();
    CU_ASSERT_EQUAL(judge(holders[1], 2), KEY_PROVEN);
    CU_ASSERT_EQUAL(judge(renewed, 3), KEY_PROVEN);
}

/* Two nodes that have both begun anew must believe each other's news (R18), and nothing else. */
static void a_node_left_behind_is_known_and_no_member(void)
{
    begin(4);
    struct holder other = stranger();
    cluster.admissions.permits[cluster.admissions.permit_count++] =
        (struct permit){ .pass.key = other.proof.key, .left_behind = true, .node_id = D, .foreign_above = 54 };
    follow();
    cluster.raft_id_last = 106;
    follow();
    struct holder its_member = signed_by(&other, 105);
    struct holder removed = signed_by(&other, 5);
    CU_ASSERT_FALSE(keyring_knows(&ring, &removed.proof, &checks));
    CU_ASSERT(keyring_knows(&ring, &other.proof, &checks) && keyring_knows(&ring, &its_member.proof, &checks));
    CU_ASSERT_EQUAL(judge(signed_by(&other, 107), 107), KEY_NOT_ADMITTED);
    cluster.admissions.permits[0].state = PERMIT_WITHDRAWN;
    follow();
    CU_ASSERT_FALSE(keyring_knows(&ring, &other.proof, &checks));
}

/* The leader `sponsor` admits the node with this key, and the log records that. */
static struct holder admitted(const struct holder *sponsor, struct holder node, int32_t node_id)
{
    struct command join = agreed_join(&cluster, node_id);

    join.join.key = node.proof.key;
    ACCEPTED(&cluster, join);
    node.proof.chain = sponsor->proof.chain;
    sign_extend_chain(&node.proof.chain, &sponsor->seed, cluster.cluster_id, cluster.raft_id_last, &node.proof.key);
    follow();
    return node;
}

static void remove_node(int32_t node_id)
{
    struct command command = agreed_by(&cluster, A, COMMAND_REMOVE);

    command.remove = (struct command_remove){ node_id, cluster_member(&cluster, node_id)->raft_id, false };
    ACCEPTED(&cluster, command);
    command.remove.finish = true;
    ACCEPTED(&cluster, command);
    follow();
}

/* A goes on alone, and its failover has ended. */
static void begin_anew(void)
{
    ACCEPTED(&cluster, agreed_begin_anew(&cluster, A, epoch_next(cluster.epoch, 1)));
    cluster.operation = (struct operation){ 0 };
    cluster.token = cluster.primary.token;
    follow();
}

static bool is_known(struct holder holder)
{
    static struct keyring read;
    AUTO(buf) bytes = { .max = KEYRING_BYTES_MAX };

    keyring_encode(&ring, &bytes);
    CU_ASSERT(keyring_decode(bytes.bytes, bytes.length, &read));
    return keyring_knows(&read, &holder.proof, &checks);
}

/* Whoever is known may say that a newer epoch has begun, and so stop a member (R18). */
static void a_removed_key_stays_refused_in_each_epoch(void)
{
    struct holder removed[3];
    struct holder foreign[3];

    begin(4);
    cluster.format = 2;
    for (int32_t epoch = 0; epoch < 3; epoch++) {
        struct holder sponsor = admitted(&holders[0], stranger(), 30 + epoch);
        removed[epoch] = admitted(&sponsor, stranger(), 40);
        remove_node(40);
        /* The sponsor is left behind, and begins anew too. Its log lacks the last admission. */
        foreign[epoch] = signed_by(&sponsor, cluster.raft_id_last + 100);
        begin_anew();
        for (int32_t i = 0; i <= epoch; i++) {
            CU_ASSERT_FALSE(is_known(removed[i]));
            CU_ASSERT_FALSE(is_known(signed_by(&removed[i], 0)));
            CU_ASSERT_FALSE(is_known(signed_by(&removed[i], cluster.raft_id_last + 1)));
            CU_ASSERT(is_known(foreign[i]));
        }
    }
}

/* It comes back by the secret, with the key that was left behind. What it admits then is of this epoch. */
static void a_key_that_returns_is_not_left_behind(void)
{
    begin(4);
    cluster.format = 2;
    begin_anew();
    struct holder back = admitted(&holders[0], holders[1], B);
    struct holder removed = admitted(&back, stranger(), 40);
    remove_node(40);
    CU_ASSERT_FALSE(is_known(removed));
    back = admitted(&holders[0], holders[2], 41);
    remove_node(41);
    CU_ASSERT_FALSE(is_known(back));
}

static void a_name_is_needed_once_it_was_shown(void)
{
    struct holder any = { .proof.certificate = (char[]){ "any" } };

    begin(0);
    struct holder named = { .proof.certificate = cluster.members[0].name };
    CU_ASSERT_EQUAL(judge(any, 1), KEY_PROVEN);
    cluster.members[0].keys.named = true;
    follow();
    CU_ASSERT_EQUAL(judge(any, 1), KEY_WRONG_NAME);
    CU_ASSERT_EQUAL(judge(named, 1), KEY_PROVEN);
    CU_ASSERT_EQUAL(judge(any, 2), KEY_PROVEN);
}

/* A restarted daemon applies its log from the beginning. */
static void an_older_state_takes_nothing_back(void)
{
    static struct keyring read;
    AUTO(buf) bytes = { .max = KEYRING_BYTES_MAX };

    begin(4);
    keyring_encode(&ring, &bytes);
    for (size_t length = 0; length < bytes.length; length++)
        CU_ASSERT(!keyring_decode(bytes.bytes, length, &read) && read.count == 0);
    CU_ASSERT(keyring_decode(bytes.bytes, bytes.length, &read));
    ring = read;
    cluster.version--;
    cluster.members[0].keys.key = (struct key){ { 0 } };
    CU_ASSERT_FALSE(keyring_follow(&ring, &cluster));
    CU_ASSERT(keyring_is_in_force(&ring));
    CU_ASSERT_EQUAL(judge(holders[0], 1), KEY_PROVEN);
}

static void an_untrusted_key_proves_only_itself(void)
{
    AUTO(buf) file = { .max = KEYRING_BYTES_MAX };

    begin(4);
    holders[3] = signed_by(&holders[0], 4);
    cluster.members[3].keys.key = holders[3].proof.key;
    follow();
    const struct holder admitted = signed_by(&holders[3], 5);
    CU_ASSERT_EQUAL(judge(admitted, 5), KEY_PROVEN);
    cluster.members[3].keys.untrusted = true;
    follow();
    keyring_encode(&ring, &file);
    memset(&ring, 0, sizeof ring);
    CU_ASSERT(keyring_decode(file.bytes, file.length, &ring));
    CU_ASSERT_EQUAL(judge(holders[3], 4), KEY_PROVEN);
    CU_ASSERT_EQUAL(judge(signed_by(&holders[3], 0), 4), KEY_PROVEN);
    CU_ASSERT_EQUAL(judge(admitted, 5), KEY_NOT_ADMITTED);
    CU_ASSERT(!keyring_knows(&ring, &holders[3].proof, &checks) && !keyring_knows(&ring, &admitted.proof, &checks));
    CU_ASSERT_PTR_EQUAL(keyring_find_untrusted(&ring, &admitted.proof, &checks), keyring_row(&ring, 4));
    CU_ASSERT_PTR_NULL(keyring_find_untrusted(&ring, &holders[0].proof, &checks));
}

static const struct unit_test tests[] = {
    { "the secret opens only the connections of members without a key", the_secret_opens_only_what_has_no_key },
    { "a member that was away follows the chain", a_member_that_was_away_follows_the_chain },
    { "a chain cannot be forged", a_chain_cannot_be_forged },
    { "a revoked key vouches for nobody", a_revoked_key_vouches_for_nobody },
    { "a member that records another one's key does not lock it out", a_copied_key_locks_nobody_out },
    { "a node that was left behind is known, and is no member", a_node_left_behind_is_known_and_no_member },
    { "a removed key stays refused in each epoch", a_removed_key_stays_refused_in_each_epoch },
    { "a key that returns is not left behind", a_key_that_returns_is_not_left_behind },
    { "a certificate needs the name once it has had it", a_name_is_needed_once_it_was_shown },
    { "an older state takes nothing back", an_older_state_takes_nothing_back },
    { "an untrusted key proves only itself", an_untrusted_key_proves_only_itself },
};
const struct unit_suite suite_keyring = UNIT_SUITE("keyring", tests);
