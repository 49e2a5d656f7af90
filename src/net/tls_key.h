/*
 * tls_key.h - TLS with the node's own key, in a cluster that has a secret.
 *
 * The key travels in a certificate that it has signed itself. TLS proves that each side holds its key, and the owner of
 * the network judges whose key that is. A dialler asks for this by ALPN.
 */
#ifndef RAFTMGR_NET_TLS_KEY_H
#define RAFTMGR_NET_TLS_KEY_H

#include "base/key.h"

#include <openssl/ssl.h>

#define TLS_KEY_PROTOCOL "\x0eraftmgr-keys/1" /* with its length, as in ALPN */

struct tls_key {
    EVP_PKEY *pair; /* NULL: the node has a certificate of an authority instead */
    X509 *certificate;
};

/* Replaces the key. Sessions keep the one that they have. */
void tls_key_set(struct tls_key *key, const struct key_seed *seed);
void tls_key_release(struct tls_key *key);

/* Lets the sessions of these contexts use the key, which must stay at its address. False: out of memory. */
bool tls_key_prepare(struct tls_key *key, SSL_CTX *dialler, SSL_CTX *acceptor);
/* A new session of the dialler asks for a handshake with keys. False: out of memory. */
bool tls_key_offer(const struct tls_key *key, SSL *ssl);
/* The key of the other side, after the handshake. False: it has shown none. */
bool tls_key_of_peer(SSL *ssl, struct key *ret_key);

#endif
