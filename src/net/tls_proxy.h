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
/* The digests of the authorities of this context, first the one that has signed its own certificate. */
uint32_t tls_proxy_list_authorities(SSL_CTX *acceptor, struct key *ret_digests, uint32_t max);

void tls_proxy_prepare_dialler(SSL_CTX *dialler);
/* A new session accepts a key or a certificate. False: out of memory. */
bool tls_proxy_offer(SSL *ssl);
/* Sets the certificate and the authority, if the other side's chain is valid up to its own end. */
bool tls_proxy_find_authority(SSL *ssl, struct key_proof *ret_proof);

#endif
