/* tls_key.c - see tls_key.h. */
#include "net/tls_key.h"

#define CERTIFICATES_BYTES_MAX 1024

static const unsigned char protocol[] = TLS_KEY_PROTOCOL;
#define PROTOCOL_BYTES (sizeof protocol - 1)

void tls_key_set(struct tls_key *key, const struct key_seed *seed)
{
    tls_key_release(key);
    key->pair = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, seed->bytes, sizeof seed->bytes);
    key->certificate = X509_new();
    /* Nobody reads more of it than the key. */
    bool made = key->pair && key->certificate && X509_gmtime_adj(X509_getm_notBefore(key->certificate), 0) &&
                X509_gmtime_adj(X509_getm_notAfter(key->certificate), 0) &&
                X509_set_pubkey(key->certificate, key->pair) && X509_sign(key->certificate, key->pair, NULL) > 0;
    assert(made);
}

void tls_key_release(struct tls_key *key)
{
    EVP_PKEY_free(key->pair);
    X509_free(key->certificate);
    *key = (struct tls_key){ 0 };
}

static bool tls_key_use(const struct tls_key *key, SSL *ssl)
{
    return SSL_use_cert_and_key(ssl, key->certificate, key->pair, NULL, 1) == 1;
}

static int tls_key_take_any(X509_STORE_CTX *check, void *ctx)
{
    (void)check;
    (void)ctx;
    return 1;
}

/* Only a caller that asks for it sees the key. */
static int tls_key_read_greeting(SSL *ssl, int *ret_alert, void *ctx)
{
    const struct tls_key *key = ctx;
    const unsigned char *offered = NULL;
    size_t length = 0;

    *ret_alert = SSL_AD_INTERNAL_ERROR;
    if (!key->pair ||
        !SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_application_layer_protocol_negotiation, &offered, &length) ||
        !memmem(offered, length, protocol, PROTOCOL_BYTES))
        return SSL_CLIENT_HELLO_SUCCESS;
    return tls_key_use(key, ssl) ? SSL_CLIENT_HELLO_SUCCESS : SSL_CLIENT_HELLO_ERROR;
}

static int tls_key_choose(SSL *ssl, const unsigned char **ret_name, unsigned char *ret_length,
                          const unsigned char *offered, unsigned length, void *ctx)
{
    (void)offered;
    (void)length;
    (void)ctx;
    *ret_name = protocol + 1;
    *ret_length = protocol[0];
    return SSL_get_certificate(ssl) ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_NOACK;
}

bool tls_key_prepare(struct tls_key *key, SSL_CTX *dialler, SSL_CTX *acceptor)
{
    SSL_CTX *const both[] = { dialler, acceptor };

    SSL_CTX_set_client_hello_cb(acceptor, tls_key_read_greeting, key);
    SSL_CTX_set_alpn_select_cb(acceptor, tls_key_choose, NULL);
    for (size_t i = 0; i < ARRAY_LEN(both); i++) {
        SSL_CTX_set_cert_verify_callback(both[i], tls_key_take_any, NULL);
        (void)SSL_CTX_set_mode(both[i], SSL_MODE_NO_AUTO_CHAIN);
        (void)SSL_CTX_set_max_cert_list(both[i], CERTIFICATES_BYTES_MAX);
        /* openssl.cnf may have other lists. With this one, a stranger cannot make a node check a costly signature. */
        if (SSL_CTX_set1_sigalgs_list(both[i], "ed25519") != 1 ||
            SSL_CTX_set1_client_sigalgs_list(both[i], "ed25519") != 1)
            return false;
    }
    return true;
}

bool tls_key_offer(const struct tls_key *key, SSL *ssl)
{
    return tls_key_use(key, ssl) && SSL_set_alpn_protos(ssl, protocol, PROTOCOL_BYTES) == 0;
}

bool tls_key_of_peer(SSL *ssl, struct key *ret_key)
{
    X509 *certificate = SSL_get0_peer_certificate(ssl);
    const EVP_PKEY *key = certificate ? X509_get0_pubkey(certificate) : NULL;
    const unsigned char *chosen = NULL;
    unsigned chosen_length = 0;
    size_t length = sizeof ret_key->bytes;

    SSL_get0_alpn_selected(ssl, &chosen, &chosen_length);
    return chosen_length > 0 && key && EVP_PKEY_get_id(key) == EVP_PKEY_ED25519 &&
           EVP_PKEY_get_raw_public_key(key, ret_key->bytes, &length) == 1 && key_is_set(ret_key);
}
