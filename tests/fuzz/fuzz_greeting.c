/* fuzz_greeting.c - the first frame in each direction: the proof with its chain of keys, then the hello or its answer.
 */
#include "fuzz.h"

#include "core/trust/keyring.h"
#include "net/hello.h"
#include "net/private.h"
#include "net/proof.h"
#include "net/sign.h"

#define CLUSTER_ID 77
#define INBOUND 1
#define WITH_KEYS 2

static struct net net;
static struct conn conn;
static struct keyring ring = { .cluster_id = CLUSTER_ID, .raft_id_last = 1, .count = 1 };
static const struct key_seed founder = { { 1 } };
static const struct key_seed joiner = { { 2 } };

/* Takes the place of OpenSSL's function in this program: there is no TLS session. */
int SSL_export_keying_material(SSL *s, unsigned char *out, size_t olen, const char *label, size_t llen,
                               const unsigned char *context, size_t contextlen, int use_context)
{
    (void)s, (void)label, (void)llen, (void)context, (void)contextlen, (void)use_context;
    memset(out, 7, olen);
    return 1;
}

/* The other side is member 2, which the founder has admitted. This side knows only the founder. */
static void begin(unsigned choice)
{
    static struct key key;

    if (!key_is_set(&key)) {
        key = sign_public_key(&joiner);
        ring.rows[0] = (struct keyring_row){ .raft_id = 1, .node_id = 1, .key = sign_public_key(&founder) };
        net.tls.pass = sign_derive_pass("9f2c41d07be5a3866c1e0d4f7a92b35e", &net.tls.pass_seed);
        net.chain = (struct key_chain){ .cluster_id = CLUSTER_ID, .count = 1, .links[0].key = ring.rows[0].key };
        sign_extend_chain(&net.chain, &founder, CLUSTER_ID, 2, &key);
    }
    conn = (struct conn){ .net = &net, .inbound = choice & INBOUND };
    if (choice & WITH_KEYS)
        conn.proof.key = key;
}

static void make_seeds(void)
{
    for (unsigned i = 0; i < 16; i++) {
        const struct net_hello hello = { .kind = (enum net_kind)(NET_RAFT + i % 3),
                                         .cluster_id = CLUSTER_ID,
                                         .raft_id = 2,
                                         .apart = i >= 8,
                                         .address = "db2:7654" };
        AUTO(buf) frame = { .max = FUZZ_BYTES_MAX };
        begin(i ^ INBOUND); /* the other side */
        conn.proof.secret = true;
        conn.proof.pass = net.tls.pass.key;
        proof_append(&conn, i < 12, &frame);
        if (i & INBOUND)
            hello_encode(&frame, &hello, 1);
        else
            hello_answer_encode(&frame, (enum hello_answer)(i / 4), i < 4 ? "no" : "");
        fuzz_seed_for(i, frame.bytes, frame.length);
    }
}

static void run(const uint8_t *bytes, size_t length)
{
    static const struct key_checks checks = { .signed_from = sign_check_chain };
    struct cursor input = cursor_of(bytes, length);
    AUTO(buf) again = { .max = FUZZ_BYTES_MAX };
    struct net_hello hello;
    uint64_t wanted_id;
    struct err err;

    begin(cursor_u8(&input));
    if (input.failed || !proof_take(&conn, &input))
        return;
    if (!conn.inbound) {
        (void)hello_answer_decode(bytes + input.at, length - input.at, &err);
    } else if (hello_decode(&hello, &wanted_id, bytes + input.at, length - input.at, &err) == 0) {
        hello_encode(&again, &hello, wanted_id);
        fuzz_expect_same(&again, bytes + input.at, length - input.at);
        /* No change of the bytes makes it another member. */
        assert(keyring_judge(&ring, hello.raft_id, &conn.proof, &checks) != KEY_PROVEN || hello.raft_id == 2 ||
               conn.proof.secret);
        assert(!keyring_find_node(&ring, 1, &conn.proof, &checks));
    }
}

const struct fuzz_target target_greeting = { make_seeds, run };
