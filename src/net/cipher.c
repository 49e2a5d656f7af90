/* cipher.c - see cipher.h. The bytes are the nonce, the text and the tag. A lack of memory ends the process. */
#include "net/cipher.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#define NONCE_BYTES 12
#define TAG_BYTES 16

struct cipher {
    bool encrypts;
    uint8_t nonce[NONCE_BYTES], tag[TAG_BYTES];
};

/* Turns the text in its place. */
static bool cipher_run(struct cipher *cipher, const struct key_seed *key, struct cursor context, uint8_t *text,
                       size_t length)
{
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    int done = 0;
    bool begun = ctx &&
                 EVP_CipherInit_ex(ctx, EVP_aes_256_gcm(), NULL, key->bytes, cipher->nonce, cipher->encrypts) == 1 &&
                 EVP_CipherUpdate(ctx, NULL, &done, context.bytes, (int)context.length) == 1 &&
                 EVP_CipherUpdate(ctx, text, &done, text, (int)length) == 1;

    assert(begun);
    bool whole = (cipher->encrypts || EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_SET_TAG, TAG_BYTES, cipher->tag) == 1) &&
                 EVP_CipherFinal_ex(ctx, text + length, &done) == 1 &&
                 (!cipher->encrypts || EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_GET_TAG, TAG_BYTES, cipher->tag) == 1);
    EVP_CIPHER_CTX_free(ctx);
    ERR_clear_error();
    return whole;
}

void cipher_encrypt(const struct key_seed *key, struct cursor context, struct cursor plain, struct buf *to)
{
    struct cipher cipher = { .encrypts = true };
    size_t length = plain.length - plain.at;
    bool made = RAND_bytes(cipher.nonce, NONCE_BYTES) == 1;

    buf_put(to, cipher.nonce, NONCE_BYTES);
    buf_put(to, plain.bytes + plain.at, length);
    made = made && (to->failed || cipher_run(&cipher, key, context, to->bytes + to->length - length, length));
    assert(made);
    buf_put(to, cipher.tag, TAG_BYTES);
}

bool cipher_decrypt(const struct key_seed *key, struct cursor context, struct cursor encrypted, struct buf *to)
{
    struct cipher cipher = { .encrypts = false };
    size_t before = to->length;

    cursor_get(&encrypted, cipher.nonce, NONCE_BYTES);
    if (encrypted.failed || encrypted.length - encrypted.at <= TAG_BYTES)
        return false;
    size_t length = encrypted.length - encrypted.at - TAG_BYTES;
    memcpy(cipher.tag, encrypted.bytes + encrypted.at + length, TAG_BYTES);
    buf_put(to, encrypted.bytes + encrypted.at, length);
    if (!to->failed && cipher_run(&cipher, key, context, to->bytes + before, length))
        return true;
    to->length = before;
    return false;
}
