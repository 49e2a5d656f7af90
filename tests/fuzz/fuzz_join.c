/* fuzz_join.c - the request for admission, up to its entry in the log, and the answer with its keys. */
#include "fuzz.h"

#include <stdlib.h>

#include "core/log/apply.h"
#include "core/log/codec.h"
#include "core/log/proposal.h"
#include "daemon/membership/join_message.h"
#include "daemon/membership/key_files.h"
#include "unit/agreed_steps.h"

enum form { FORM_REQUEST, FORM_ANSWER, FORMS };

static struct cluster four;
static struct key_chain chain;
static struct keyring ring;

static void seed_text(enum form form, char *text)
{
    fuzz_seed_for(form, text, strlen(text));
    free(text);
}

static void make_seeds(void)
{
    static char chain_text[CHAIN_TEXT_SIZE];
    static char ring_text[KEYRING_TEXT_SIZE];
    struct join_answer admission = { .raft_id = 6, .cluster_id = 77, .epoch = 1, .system_identifier = AGREED_SYSTEM };
    const struct join_return back = { .seen = { { 1, { { { 1 }, { 100 }, 0 } } }, { .timeline = { 2 } } } };

    agreed_four(&four, 1);
    for (uint32_t i = 0; i < four.member_count; i++) {
        struct member member = four.members[i];
        seed_text(FORM_REQUEST, join_message_ask(&member, AGREED_SYSTEM, 1, true, NULL));
        seed_text(FORM_REQUEST, join_message_ask(&member, AGREED_SYSTEM, 1, false, &back));
        member.node_id += 20;
        member.name[0] = 'm';
        member.address[0] = '2';
        seed_text(FORM_REQUEST, join_message_ask(&member, AGREED_SYSTEM, 1, false, NULL));
    }
    seed_text(FORM_ANSWER, join_message_answer(&(struct join_answer){ .error = "no" }));
    seed_text(FORM_ANSWER, join_message_answer(&(struct join_answer){ .leader = "db1:7654" }));
    seed_text(FORM_ANSWER, join_message_answer(&admission));
    chain = (struct key_chain){ .cluster_id = 77, .count = 2, .links[1] = { .raft_id = 6, .key = { { 1 } } } };
    ring = (struct keyring){ .cluster_id = 77,
                             .count = 2,
                             .rows[0] = { .raft_id = 1, .node_id = 1, .key = { { 1 } }, .name = "node1" } };
    admission.chain = key_files_chain_text(&chain, chain_text);
    admission.keyring = key_files_ring_text(&ring, ring_text);
    seed_text(FORM_ANSWER, join_message_answer(&admission));
}

/* What passes the leader's checks can be read by every member, and has a name that is safe in a command. */
static void read_request(const uint8_t *bytes, size_t length)
{
    static struct command command;
    static struct cluster cluster;
    static struct applied_entry applied;
    AUTO(buf) entry = { .max = COMMAND_BYTES_MAX };
    uint64_t asker;
    uint32_t format_max;
    struct join_return back;

    if (four.cluster_id == 0)
        agreed_four(&four, 1);
    if (!join_message_read(bytes, length, &command, &asker, &format_max, &back))
        return;
    cluster = four;
    command.format = cluster.format;
    command.raft_id = cluster.members[0].raft_id;
    command.start_no = cluster.members[0].start_no;
    if (proposal_check(&cluster, &command, command.raft_id, NULL) < 0)
        return;
    command_encode(&command, &entry);
    assert(!entry.failed && cluster_apply_entry(&cluster, entry.bytes, entry.length, &applied, NULL) == 0);
    assert(applied.result != APPLY_OK || name_is_plain(command.join.name));
}

static void take_answer(void *ctx, const struct join_answer *answer)
{
    (void)ctx;
    assert(answer->error || answer->leader || (answer->cluster_id != 0 && answer->raft_id != 0));
    key_files_take_chain(answer->chain, &chain);
    key_files_take_ring(answer->keyring, &ring);
    assert(chain.count <= KEY_LINKS_MAX && ring.count <= KEYRING_ROWS_MAX);
}

static void run(const uint8_t *bytes, size_t length)
{
    if (length-- == 0)
        return;
    if (*bytes++ % FORMS == FORM_REQUEST)
        read_request(bytes, length);
    else
        join_message_take(bytes, length, take_answer, NULL);
}

const struct fuzz_target target_join = { make_seeds, run };
