/* sign.c - see sign.h. */
#include "net/sign.h"

#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/rand.h>

#define SIGNED_BYTES_MAX 256
#define LINK_PURPOSE "raftmgr link of a chain"

void sign_make_seed(struct key_seed *ret_seed)
{
    int made = RAND_priv_bytes(ret_seed->bytes, sizeof ret_seed->bytes);

    assert(made == 1);
}

struct key sign_public_key(const struct key_seed *seed)
{
    EVP_PKEY *pair = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, seed->bytes, sizeof seed->bytes);
    struct key key;
    size_t length = sizeof key.bytes;
    bool found = pair && EVP_PKEY_get_raw_public_key(pair, key.bytes, &length) == 1;

    assert(found);
    EVP_PKEY_free(pair);
    return key;
}

static void sign_compose(struct buf *text, const char *purpose, const uint8_t *bytes, size_t length)
{
    buf_init(text, SIGNED_BYTES_MAX);
    buf_put_text(text, purpose);
    buf_put(text, bytes, length);
    assert(!text->failed);
}

struct key_signature sign_bytes(const struct key_seed *seed, const char *purpose, const uint8_t *bytes, size_t length)
{
    EVP_PKEY *pair = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, seed->bytes, sizeof seed->bytes);
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    struct key_signature signature;
    size_t size = sizeof signature.bytes;
    AUTO(buf) text;

    sign_compose(&text, purpose, bytes, length);
    bool made = pair && ctx && EVP_DigestSignInit(ctx, NULL, NULL, NULL, pair) == 1 &&
                EVP_DigestSign(ctx, signature.bytes, &size, text.bytes, text.length) == 1;
    assert(made);
    EVP_MD_CTX_free(ctx);
    EVP_PKEY_free(pair);
    return signature;
}

bool sign_check(const struct key *key, const char *purpose, const uint8_t *bytes, size_t length,
                const struct key_signature *signature)
{
    EVP_PKEY *public = EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, key->bytes, sizeof key->bytes);
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    AUTO(buf) text;

    sign_compose(&text, purpose, bytes, length);
    /* All zeroes are a point of the curve for which anybody can sign. */
    bool valid = key_is_set(key) && public && ctx && EVP_DigestVerifyInit(ctx, NULL, NULL, NULL, public) == 1 &&
                 EVP_DigestVerify(ctx, signature->bytes, sizeof signature->bytes, text.bytes, text.length) == 1;
    EVP_MD_CTX_free(ctx);
    EVP_PKEY_free(public);
    ERR_clear_error();
    return valid;
}

void sign_derive(const char *secret, const char *purpose, uint8_t *ret_bytes, size_t length)
{
    EVP_KDF *kdf = EVP_KDF_fetch(NULL, "HKDF", NULL);
    EVP_KDF_CTX *ctx = kdf ? EVP_KDF_CTX_new(kdf) : NULL;
    char digest[] = "SHA384";
    char salt[] = "raftmgr transport";
    const OSSL_PARAM params[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, digest, 0),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_KEY, (void *)secret, strlen(secret)),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_SALT, salt, strlen(salt)),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_INFO, (void *)purpose, strlen(purpose)),
        OSSL_PARAM_construct_end(),
    };
    bool derived = ctx && EVP_KDF_derive(ctx, ret_bytes, length, params) > 0;

    assert(derived);
    EVP_KDF_CTX_free(ctx);
    EVP_KDF_free(kdf);
}

struct pass sign_derive_pass(const char *secret, struct key_seed *ret_seed)
{
    struct key_seed seed;
    struct pass pass;

    sign_derive(secret, "key of the caller, version 1", seed.bytes, sizeof seed.bytes);
    sign_derive(secret, "key of the answer, version 1", pass.answer.bytes, sizeof pass.answer.bytes);
    pass.key = sign_public_key(&seed);
    if (ret_seed)
        *ret_seed = seed;
    explicit_bzero(&seed, sizeof seed);
    return pass;
}

static void sign_describe_link(struct buf *text, uint64_t cluster_id, const struct key_link *link)
{
    buf_init(text, SIGNED_BYTES_MAX);
    buf_put_u64(text, cluster_id);
    buf_put_u64(text, link->raft_id);
    buf_put(text, &link->key, sizeof link->key);
}

void sign_extend_chain(struct key_chain *chain, const struct key_seed *signer, uint64_t cluster_id, uint64_t raft_id,
                       const struct key *key)
{
    struct key_link link = { .raft_id = raft_id, .key = *key };
    AUTO(buf) text;

    if (chain->count == 0 || chain->cluster_id != cluster_id)
        *chain = (struct key_chain){ .cluster_id = cluster_id, .count = 1, .links[0].key = sign_public_key(signer) };
    if (chain->count == KEY_LINKS_MAX)
        memmove(chain->links, chain->links + 1, --chain->count * sizeof link);
    sign_describe_link(&text, cluster_id, &link);
    link.signature = sign_bytes(signer, LINK_PURPOSE, text.bytes, text.length);
    chain->links[chain->count++] = link;
}

bool sign_check_chain(const struct key_chain *chain, uint32_t index)
{
    for (uint32_t i = index; i < chain->count; i++) {
        AUTO(buf) text;
        sign_describe_link(&text, chain->cluster_id, &chain->links[i]);
        if (!sign_check(&chain->links[i - 1].key, LINK_PURPOSE, text.bytes, text.length, &chain->links[i].signature))
            return false;
    }
    return true;
}
