/*
 * key.h - Ed25519 keys as plain values, and what the other side of a connection has shown of them. net/sign.h computes
 * with them, and core/trust/keyring.h judges them (docs/decisions/0023-a-key-for-each-node.md).
 */
#ifndef RAFTMGR_BASE_KEY_H
#define RAFTMGR_BASE_KEY_H

#include "base/buf.h"
#include "base/text.h"

#define KEY_BYTES 32
#define KEY_TEXT_SIZE (2 * KEY_BYTES + 1)
#define KEY_ID_SIZE 13 /* the beginning of that text: people name a key by it */
#define KEY_LINKS_MAX 32
#define KEY_CHAIN_BYTES_MAX (9 + KEY_LINKS_MAX * (8 + 3 * KEY_BYTES))
#define KEY_INVITATION_PREFIX "invitation-" /* a secret that begins so admits only for a while */

struct key { /* a public key; all zero: none */
    uint8_t bytes[KEY_BYTES];
};

struct key_seed { /* a private key */
    uint8_t bytes[KEY_BYTES];
};

struct key_signature {
    uint8_t bytes[2 * KEY_BYTES];
};

/* What the members know of a secret or an invitation. It suffices to check a caller and to answer it, and not to call.
 */
struct pass {
    struct key key;         /* the caller signs with its private half */
    struct key_seed answer; /* the member signs with this */
};

/* How a key came into the cluster. The last link is that key, and each link is signed by the key of the one before. */
struct key_chain {
    uint64_t cluster_id;
    uint32_t count;
    struct key_link {
        uint64_t raft_id; /* the signer has admitted this member; 0: it is the signer's own next key */
        struct key key;
        struct key_signature signature; /* not used in the first link */
    } links[KEY_LINKS_MAX];
};

/* All of this is proven, except the chain. */
struct key_proof {
    struct key key; /* none: it has a certificate */
    struct key_chain chain;
    struct key pass;      /* a caller holds this secret or invitation */
    bool secret;          /* it knows the same secret as this node */
    void *certificate;    /* signed by the user's authority; NULL: the cluster has none */
    struct key authority; /* only for a proxy, which has no file of authorities: the digest of that one's key */
};

static inline bool key_is(const struct key *left, const struct key *right)
{
    return memcmp(left->bytes, right->bytes, KEY_BYTES) == 0;
}

static inline bool key_is_set(const struct key *key)
{
    return !key_is(key, &(struct key){ { 0 } });
}

static inline struct label key_id(const struct key *key)
{
    struct label id;

    for (size_t i = 0; i < KEY_ID_SIZE / 2; i++)
        (void)snprintf(id.text + 2 * i, 3, "%02x", key->bytes[i]);
    return id;
}

/* Bytes as hexadecimal text, of size 2 * length + 1. */
const char *key_hex(const uint8_t *bytes, size_t length, char *ret_text);
/* Reads such digits up to the first other character. Returns the number of bytes; 0: none, or more than `size`. */
size_t key_unhex(const char *text, uint8_t *ret_bytes, size_t size);

void key_chain_encode(const struct key_chain *chain, struct buf *to);
/* Sets from->failed if the bytes are no chain. */
void key_chain_decode(struct cursor *from, struct key_chain *ret_chain);

#endif
