/* distrust.c - see distrust.h. */
#include "daemon/membership/distrust.h"

#include "base/clock.h"
#include "base/our_file.h"
#include "base/path.h"
#include "base/state_file.h"
#include "base/text.h"
#include "core/log/blank.h"
#include "daemon/common/event_log.h"
#include "net/cipher.h"
#include "net/sign.h"

#define PROPOSE_AGAIN_US 300000

_Static_assert(RAFT_ID_ENDINGS % CONSENSUS_TERM_OWNERS == 0 && CONSENSUS_TERM_OWNERS % RAFT_ID_ENDINGS == 0,
               "each member needs terms of its own");

/* The keyring knows it before the log is applied. What a removed member has sent last may still wait to be read. */
static bool distrust_asks(void *ctx, uint64_t raft_id)
{
    const struct keys *keys = ctx;
    const struct keyring_row *row = keyring_row(&keys->ring, raft_id);

    if (manager_distrusts(keys->manager, raft_id))
        return true;
    if (row)
        return row->untrusted;
    return manager_known_cluster(keys->manager)->log_key.no != 0 && raft_id <= keys->ring.raft_id_last &&
           raft_id != keys->identity->raft_id;
}

/* A copy begins with the number of its key. While a new key is due, it has only 0. */
static void distrust_encrypt(void *ctx, struct cursor place, struct cursor entry, struct buf *to)
{
    const struct log_key *key = &manager_known_cluster(((struct keys *)ctx)->manager)->log_key;

    buf_put_u64(to, key->made ? key->no : 0);
    if (key->made)
        cipher_encrypt(&key->key, place, entry, to);
}

static enum consensus_copy distrust_decrypt(void *ctx, struct cursor place, struct cursor copy, struct buf *to)
{
    const struct log_key *key = &manager_known_cluster(((struct keys *)ctx)->manager)->log_key;

    if (!key->made || cursor_u64(&copy) != key->no)
        return CONSENSUS_COPY_OTHER_KEY;
    return cipher_decrypt(&key->key, place, copy, to) ? CONSENSUS_COPY_TRUE : CONSENSUS_COPY_FORGED;
}

/* Until another leader has made the key, a witness that has just become untrusted may still lead in good faith. */
static void distrust_refused(void *ctx, uint64_t raft_id, const char *what)
{
    struct keys *keys = ctx;

    if (manager_known_cluster(keys->manager)->log_key.made)
        manager_accuse(keys->manager, raft_id, what, clock_boot_us());
}

struct consensus_trust distrust_callbacks(struct keys *keys)
{
    return (struct consensus_trust){ .ctx = keys,
                                     .distrusts = distrust_asks,
                                     .blank = blank_encoded,
                                     .encrypt = distrust_encrypt,
                                     .decrypt = distrust_decrypt,
                                     .refused = distrust_refused };
}

void distrust_turn(struct keys *keys, int64_t now_us)
{
    const struct manager_snapshot seen = manager_snapshot(keys->manager);

    if (seen.cluster->log_key.made || !seen.raft->leader || !seen.node->hello || now_us < keys->propose_at_us ||
        !cluster_find_untrusted(seen.cluster) || distrust_asks(keys, seen.node->raft_id))
        return;
    struct command command = { .kind = COMMAND_LOG_KEY, .log_key = { .no = seen.cluster->log_key.no, .made = true } };
    sign_make_seed(&command.log_key.key);
    if (manager_submit(keys->manager, &command, now_us, NULL) == 0)
        keys->propose_at_us = now_us + PROPOSE_AGAIN_US;
}

static struct path distrust_mark_path(const struct identity *identity)
{
    return our_file_path(OUR_FILE_TRAIL, identity->settings->state_directory);
}

struct trail_mark distrust_read_mark(const struct identity *identity)
{
    struct trail_mark mark = { 0 };
    uint64_t epoch = 0;
    AUTO(buf) text = { 0 };

    int failed = state_file_read(distrust_mark_path(identity).text, &text, NULL);
    if (failed == -ERR_NOT_FOUND)
        return mark;
    if (failed || !state_file_number(&text, "cluster", &mark.cluster_id) ||
        !state_file_number(&text, "epoch", &epoch) || !state_file_number(&text, "count", &mark.count) ||
        !state_file_number(&text, "stamp", &mark.stamp))
        return (struct trail_mark){ identity->cluster_id, identity->epoch, UINT64_MAX, 0 };
    mark.epoch = (uint32_t)epoch;
    return mark;
}

bool distrust_write_mark(const struct identity *identity, const struct trail_mark *mark)
{
    char text[2 * ERR_TEXT_MAX];
    struct err err = { 0 };

    (void)text_print(text, sizeof text,
                     "cluster %" PRIx64 "\nepoch %" PRIx32 "\ncount %" PRIx64 "\nstamp %" PRIx64 "\n", mark->cluster_id,
                     mark->epoch, mark->count, mark->stamp);
    if (state_file_write_checked(distrust_mark_path(identity).text, text, &err) == 0)
        return true;
    event_log(EVENT_STATE_FAILED, "error=%s", log_quoted(err.text).text);
    return false;
}
