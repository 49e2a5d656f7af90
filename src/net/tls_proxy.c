/* tls_proxy.c - see tls_proxy.h. */
#include "net/tls_proxy.h"

#include "net/tls_key.h"

#include <openssl/err.h>

#define PROXY_PROTOCOL "\x0fraftmgr-proxy/1" /* with its length, as in ALPN */

static int tls_proxy_read_greeting(SSL *ssl, int *ret_alert, void *ctx)
{
    const unsigned char *offered = NULL;
    size_t length = 0;

    (void)ctx;
    *ret_alert = SSL_AD_INTERNAL_ERROR;
    if (!SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_application_layer_protocol_negotiation, &offered, &length) ||
        !memmem(offered, length, PROXY_PROTOCOL, strlen(PROXY_PROTOCOL)))
        return SSL_CLIENT_HELLO_SUCCESS;
    SSL_set_verify(ssl, SSL_VERIFY_NONE, NULL);
    /* An outdated revocation list is an error here, and the chain is whole nevertheless. */
    (void)SSL_build_cert_chain(ssl, SSL_BUILD_CHAIN_FLAG_UNTRUSTED | SSL_BUILD_CHAIN_FLAG_IGNORE_ERROR |
                                        SSL_BUILD_CHAIN_FLAG_CLEAR_ERROR);
    return SSL_CLIENT_HELLO_SUCCESS;
}

void tls_proxy_prepare_acceptor(SSL_CTX *acceptor)
{
    SSL_CTX_set_client_hello_cb(acceptor, tls_proxy_read_greeting, NULL);
}

bool tls_is_anonymous(const SSL *ssl)
{
    return SSL_get_verify_mode(ssl) == SSL_VERIFY_NONE;
}

static bool tls_proxy_digest(const X509 *authority, struct key *ret_digest)
{
    return authority && X509_pubkey_digest(authority, EVP_sha256(), ret_digest->bytes, NULL) == 1;
}

/* Finds the authority of the store in which the certificate's chain ends. False: the chain is not valid. */
static bool tls_proxy_verify(X509_STORE *store, X509 *certificate, STACK_OF(X509) * between, struct key *ret_digest)
{
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    bool valid = check && X509_STORE_CTX_init(check, store, certificate, between) && X509_verify_cert(check) > 0;

    if (valid) {
        STACK_OF(X509) *chain = X509_STORE_CTX_get0_chain(check);
        valid = tls_proxy_digest(sk_X509_value(chain, sk_X509_num(chain) - 1), ret_digest);
    }
    X509_STORE_CTX_free(check);
    ERR_clear_error();
    return valid;
}

static void tls_proxy_add(struct authority_list *list, const struct key *digest)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (key_is(&list->digests[i], digest))
            return;
    if (list->count < list->max)
        list->digests[list->count++] = *digest;
    else
        list->overflows = true;
}

void tls_proxy_add_own_authority(SSL_CTX *acceptor, struct authority_list *list)
{
    STACK_OF(X509) *between = NULL;
    struct key digest;

    (void)SSL_CTX_get0_chain_certs(acceptor, &between);
    if (tls_proxy_verify(SSL_CTX_get_cert_store(acceptor), SSL_CTX_get0_certificate(acceptor), between, &digest))
        tls_proxy_add(list, &digest);
}

void tls_proxy_add_peer_authority(const SSL *ssl, struct authority_list *list)
{
    STACK_OF(X509) *chain = SSL_get0_verified_chain(ssl);
    struct key digest;

    if (tls_proxy_digest(sk_X509_value(chain, sk_X509_num(chain) - 1), &digest))
        tls_proxy_add(list, &digest);
}

void tls_proxy_add_all_authorities(SSL_CTX *acceptor, struct authority_list *list)
{
    STACK_OF(X509_OBJECT) *objects = X509_STORE_get0_objects(SSL_CTX_get_cert_store(acceptor));
    struct key digest;

    for (int i = 0; i < sk_X509_OBJECT_num(objects) && !list->overflows; i++)
        if (tls_proxy_digest(X509_OBJECT_get0_X509(sk_X509_OBJECT_value(objects, i)), &digest))
            tls_proxy_add(list, &digest);
}

/* The owner of the network judges after the handshake. */
static int tls_proxy_take_any(X509_STORE_CTX *check, void *ctx)
{
    (void)check;
    (void)ctx;
    return 1;
}

void tls_proxy_prepare_dialler(SSL_CTX *dialler)
{
    SSL_CTX_set_cert_verify_callback(dialler, tls_proxy_take_any, NULL);
    (void)SSL_CTX_set_mode(dialler, SSL_MODE_NO_AUTO_CHAIN);
}

bool tls_proxy_offer(SSL *ssl)
{
    static const unsigned char both[] = TLS_KEY_PROTOCOL PROXY_PROTOCOL;

    return SSL_set_alpn_protos(ssl, both, sizeof both - 1) == 0;
}

bool tls_proxy_find_authority(SSL *ssl, struct key_proof *ret_proof)
{
    STACK_OF(X509) *chain = SSL_get_peer_cert_chain(ssl);
    X509 *last = chain ? sk_X509_value(chain, sk_X509_num(chain) - 1) : NULL;
    X509_STORE *store = X509_STORE_new();
    const bool valid = last && store && X509_STORE_add_cert(store, last) &&
                       tls_proxy_verify(store, SSL_get0_peer_certificate(ssl), chain, &ret_proof->authority);

    X509_STORE_free(store);
    ret_proof->certificate = valid ? SSL_get0_peer_certificate(ssl) : NULL;
    return valid;
}
