/* keys.c - see keys.h. */
#include "daemon/membership/keys.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/rand.h"
#include "base/text.h"
#include "core/trust/join_right.h"
#include "daemon/common/event_log.h"
#include "net/sign.h"

#define PROPOSE_AGAIN_US 300000
#define SAVE_AGAIN_US 10000000

const struct key_checks keys_checks = { .signed_from = sign_check_chain, .has_name = net_certificate_has_name };

static void keys_use_own(struct keys *keys, const struct own_key *own)
{
    keys->own = *own;
    keys->key = sign_public_key(&own->seed);
    net_use_key(*keys->net, &own->seed, &own->chain);
}

static int keys_replace_own(struct keys *keys, struct own_key *next, struct err *err)
{
    int failed = key_files_write_own(keys->identity->settings, next, err);

    if (!failed)
        keys_use_own(keys, next);
    explicit_bzero(next, sizeof *next);
    return failed;
}

int keys_open(struct keys *keys, struct err *err)
{
    const struct settings *settings = keys->identity->settings;
    struct own_key own = { 0 };

    key_files_read_ring(settings, &keys->ring);
    if (net_own_certificate(*keys->net))
        return 0;
    int failed = key_files_read_own(settings, &own, err);
    /* A new host may have been made from the image of another one. */
    bool copied = !failed && keys->identity->raft_id == 0 && own.node_id != settings->node_id;
    /* A damaged key is lost too. The members refuse the new one, and say how this node can join again. */
    if (failed == -ERR_NOT_FOUND || failed == -ERR_CORRUPT || copied) {
        own = (struct own_key){ .node_id = settings->node_id };
        sign_make_seed(&own.seed);
        return keys_replace_own(keys, &own, err);
    }
    if (!failed)
        keys_use_own(keys, &own);
    explicit_bzero(&own, sizeof own);
    return failed;
}

void keys_begin(struct keys *keys, const struct cluster *logged)
{
    if (keys->ring.cluster_id != keys->identity->cluster_id) {
        keys->ring = (struct keyring){ 0 };
        keys->unsaved = keyring_follow(&keys->ring, logged);
    }
}

static void keys_save_ring(struct keys *keys, int64_t now_us)
{
    struct err err = { 0 };

    /* Until it succeeds, a restart makes this member one that was away. */
    keys->unsaved = key_files_write_ring(keys->identity->settings, &keys->ring, &err) < 0;
    if (!keys->unsaved)
        return;
    keys->save_at_us = now_us + SAVE_AGAIN_US;
    event_log(EVENT_STATE_FAILED, "error=%s", log_quoted(err.text).text);
}

static void keys_propose(struct keys *keys, const struct member *self, int64_t now_us)
{
    const struct pass *secret = net_own_secret(*keys->net);
    void *certificate = net_own_certificate(*keys->net);
    struct command_key wanted = { .former = self->keys.key, .key = certificate ? self->keys.key : keys->key };

    if (secret)
        wanted.secret = *secret;
    wanted.named = certificate && (self->keys.named || net_certificate_has_name(certificate, self->name));
    if (key_is(&wanted.key, &self->keys.key) && key_is(&wanted.secret.key, &self->keys.secret) &&
        wanted.named == self->keys.named)
        return;
    struct command command = { .kind = COMMAND_KEY, .key = wanted };
    if (manager_submit(keys->manager, &command, now_us, NULL) == 0)
        keys->propose_at_us = now_us + PROPOSE_AGAIN_US;
}

void keys_turn(struct keys *keys, int64_t now_us)
{
    const struct manager_snapshot seen = manager_snapshot(keys->manager);
    const struct member *self = cluster_member_by_raft(seen.cluster, keys->identity->raft_id);

    if (keyring_follow(&keys->ring, seen.cluster)) {
        keys->unsaved = true;
        net_judge_again(*keys->net);
    }
    /* "rmctl secret rotate" has written the file first. While the secret opens connections, it is read at a start only.
     */
    if (seen.node->hello && !key_is(&keys->secret, &seen.cluster->admissions.secret.key)) {
        if (keyring_is_in_force(&keys->ring))
            (void)keys_load_secret(keys, NULL);
        keys->secret = seen.cluster->admissions.secret.key;
    }
    if (keys->unsaved && seen.cluster->version >= keys->ring.version && now_us >= keys->save_at_us)
        keys_save_ring(keys, now_us);
    if (self && seen.node->hello && now_us >= keys->propose_at_us)
        keys_propose(keys, self, now_us);
}

/* -- the other side of a connection ------------------------------------------------------------------------------- */

/* Also an invitation that has ended is answered: then its holder believes the reason of the refusal. */
bool keys_find_answer(const struct keys *keys, const struct key *pass, struct key_seed *ret_answer)
{
    const struct cluster *cluster = manager_snapshot(keys->manager).cluster;
    const struct permit *permit = cluster_permit(cluster, pass);
    const struct pass *found = permit && !permit->left_behind ? &permit->pass : &cluster->admissions.secret;

    *ret_answer = found->answer;
    return key_is_set(pass) && key_is(&found->key, pass);
}

static bool keys_believe_request(const struct keys *keys, const struct net_claim *claim, char *ret_reason, size_t size)
{
    struct key_seed answer;

    if (claim->proof->secret || (claim->inbound && keys_find_answer(keys, &claim->proof->pass, &answer)) ||
        keyring_knows(&keys->ring, claim->proof, &keys_checks) ||
        (claim->inbound && keyring_find_untrusted(&keys->ring, claim->proof, &keys_checks)))
        return true;
    if (claim->inbound)
        join_right_explain(RIGHT_NONE, ret_reason, size);
    return false;
}

bool keys_believe(const struct keys *keys, const struct net_claim *claim, char *ret_reason, size_t size)
{
    static const char *const reasons[] = {
        [KEY_OTHER_SECRET] = "has no key in the log yet, and the secrets differ",
        [KEY_WRONG] = "has another key in the log",
        [KEY_REVOKED] = "is not a member any more, and its key is revoked",
        [KEY_NOT_ADMITTED] = "was not admitted by a known member",
        [KEY_WRONG_NAME] = "needs a certificate with its own node_name",
    };

    if (claim->request)
        return keys_believe_request(keys, claim, ret_reason, size);
    if (claim->raft_id == 0)
        return keyring_knows(&keys->ring, claim->proof, &keys_checks);
    enum key_verdict verdict = keyring_judge(&keys->ring, claim->raft_id, claim->proof, &keys_checks);
    if (verdict != KEY_PROVEN)
        (void)text_print(ret_reason, size, "raft id %" PRIu64 " %s%s", claim->raft_id, reasons[verdict],
                         verdict == KEY_WRONG && claim->inbound
                             ? ". If its key is lost or old, run \"rmctl standby register --force\" on it (a witness: "
                               "\"rmctl witness register --force\")"
                             : "");
    return verdict == KEY_PROVEN;
}

void keys_accuse(const struct keys *keys, const struct key_proof *proof, const char *attempt)
{
    const struct keyring_row *row = keyring_find_untrusted(&keys->ring, proof, &keys_checks);

    if (row)
        manager_accuse(keys->manager, row->raft_id, attempt, clock_boot_us());
}

/* -- changes ------------------------------------------------------------------------------------------------------ */

int keys_renew(struct keys *keys, struct err *err)
{
    struct own_key next = keys->own;

    sign_make_seed(&next.seed);
    const struct key key = sign_public_key(&next.seed);
    sign_extend_chain(&next.chain, &keys->own.seed, keys->ring.cluster_id, 0, &key);
    return keys_replace_own(keys, &next, err);
}

int keys_renew_for_join(struct keys *keys, struct err *err)
{
    for (uint32_t i = 0; i < keys->ring.count; i++)
        if (key_is_set(&keys->key) && key_is(&keys->ring.rows[i].key, &keys->key))
            return keys_renew(keys, err);
    return 0;
}

int keys_load_secret(const struct keys *keys, struct err *err)
{
    return net_load_secret(*keys->net, &(struct net_config){ .secret_file = keys->identity->settings->secret_file },
                           err);
}

void keys_vouch(const struct keys *keys, const struct member *member, char ret_chain[CHAIN_TEXT_SIZE],
                char ret_ring[KEYRING_TEXT_SIZE])
{
    const struct cluster *cluster = manager_snapshot(keys->manager).cluster;
    struct key_chain chain = { 0 };
    struct keyring ring = { 0 };

    /* A member that was away would take an untrusted witness for any new member, and follow it as its leader. */
    if (key_is_set(&member->keys.key) && !member->keys.untrusted) {
        chain = keys->own.chain;
        sign_extend_chain(&chain, &keys->own.seed, cluster->cluster_id, member->raft_id, &member->keys.key);
    }
    (void)keyring_follow(&ring, cluster);
    (void)key_files_chain_text(&chain, ret_chain);
    (void)key_files_ring_text(&ring, ret_ring);
}

#define USED_INVITATION KEY_INVITATION_PREFIX "used-"

bool keys_used_invitation(const struct keys *keys)
{
    char start[sizeof USED_INVITATION] = "";

    return file_read_start(AT_FDCWD, keys->identity->settings->secret_file, start, sizeof start) >= 0 &&
           strcmp(start, USED_INVITATION) == 0;
}

static bool keys_are_untrusted(const struct keys *keys)
{
    for (uint32_t i = 0; i < keys->ring.count; i++)
        if (keys->ring.rows[i].untrusted && key_is(&keys->ring.rows[i].key, &keys->key))
            return true;
    return false;
}

/*
 * An invitation may admit more nodes, and fetch a password. This host needs it no longer. An untrusted witness gives up
 * the secret too. If that fails, it reports which secret it has, and status advises a new one.
 */
static void keys_forget_invitation(const struct keys *keys)
{
    char text[sizeof KEY_INVITATION_PREFIX + 64];
    int length =
        snprintf(text, sizeof text, USED_INVITATION "%016" PRIx64 "%016" PRIx64 "\n", rand_identity(), rand_identity());

    if (file_replace(keys->identity->settings->secret_file, text, (size_t)length, 0600, NULL) == 0)
        (void)keys_load_secret(keys, NULL);
}

int keys_take_admission(struct keys *keys, const char *chain, const char *ring, struct err *err)
{
    bool had_ring = keys->ring.count > 0;
    int failed = 0;

    key_files_take_ring(ring, &keys->ring);
    if (had_ring || keys->ring.count > 0)
        failed = key_files_write_ring(keys->identity->settings, &keys->ring, err);
    if (failed || !key_is_set(&keys->key))
        return failed;
    struct own_key next = keys->own;
    key_files_take_chain(chain, &next.chain);
    failed = keys_replace_own(keys, &next, err);
    if (!failed && (!net_own_secret(*keys->net) || keys_are_untrusted(keys)))
        keys_forget_invitation(keys);
    return failed;
}
