/*
 * tls_proxy.h - TLS between a proxy, which has no credential, and a member that has a certificate.
 *
 * The proxy names itself by ALPN. The member then asks for no certificate, and sends its chain up to the authority,
 * which the proxy knows by the digest of its key. A member with a key of its own needs none of this (tls_key.h).
 */
#ifndef RAFTMGR_NET_TLS_PROXY_H
#define RAFTMGR_NET_TLS_PROXY_H

#include "base/key.h"

#include <openssl/ssl.h>

void tls_proxy_prepare_acceptor(SSL_CTX *acceptor);
/* The caller was not asked for a certificate, so it may only be a proxy. */
bool tls_is_anonymous(const SSL *ssl);

/* Digests of the keys of authorities, each one once. */
struct authority_list {
    struct key *digests;
    uint32_t count, max;
    bool overflows; /* a further one has found no room */
};

/* Add the authority that has signed this member's certificate, that of another member's, and all that it trusts. */
void tls_proxy_add_own_authority(SSL_CTX *acceptor, struct authority_list *list);
void tls_proxy_add_peer_authority(const SSL *ssl, struct authority_list *list);
void tls_proxy_add_all_authorities(SSL_CTX *acceptor, struct authority_list *list);

void tls_proxy_prepare_dialler(SSL_CTX *dialler);
/* A new session accepts a key or a certificate. False: out of memory. */
bool tls_proxy_offer(SSL *ssl);
/* Sets the certificate and the authority, if the other side's chain is valid up to its own end. */
bool tls_proxy_find_authority(SSL *ssl, struct key_proof *ret_proof);

#endif
