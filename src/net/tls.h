/*
 * tls.h - the two TLS 1.3 contexts of a node: one for outgoing and one for incoming connections. Both authenticate the
 * other side.
 *
 * With the cluster's secret: an external pre-shared key with an ephemeral key exchange (RFC 8446, section 2.2,
 * psk_dhe_ke). So a secret that leaks later does not decrypt recorded traffic. With certificates: each side's chain
 * must end in ca_file. Names in certificates do not count, because any holder of such a certificate is a member. A node
 * uses exactly one of the two.
 */
#ifndef RAFTMGR_NET_TLS_H
#define RAFTMGR_NET_TLS_H

#include "net/net.h"

#include <openssl/ssl.h>

#define TLS_KEY_BYTES 48 /* the length of the hash of our only cipher */

struct tls {
    SSL_CTX *dialler;
    SSL_CTX *acceptor;
    bool by_secret;
    uint8_t key[TLS_KEY_BYTES]; /* derived from the secret; zeroes in certificate mode */
};

/* Makes both contexts from the settings. With a secret, tls must stay at this address afterwards. ERR_CONFIG. */
int tls_init(struct tls *tls, const struct net_config *config, struct err *err);
/* Makes both contexts again, with what is in the certificate files now; sessions keep what they have. ERR_CONFIG: a
 * file is bad, or other members would refuse the certificate. Then *tls is unchanged. */
int tls_load_certificate(struct tls *tls, const struct net_config *config, struct err *err);
/* Accepts zeroed storage. */
/* Loads the secret or the certificates, and forgets them. ERR_CONFIG, also if members would refuse the certificate.
 * *ret_remark is set if the certificate ends soon. */
int tls_check(const struct net_config *config, struct err *ret_remark, struct err *err);

void tls_release(struct tls *tls);

/* A session on a connected, non-blocking socket. NULL when memory ran out. */
SSL *tls_session(struct tls *tls, int fd, bool dials);

/* True when a finished handshake has authenticated the other side: by the secret, or by a valid certificate chain. */
bool tls_proven(const struct tls *tls, SSL *ssl);

/* Writes the reason of the last failed call on ssl to *err: ERR_REFUSED when one side did not accept the other,
 * ERR_SYSTEM when the connection broke. Empties OpenSSL's queue of errors. */
int tls_failure(const struct tls *tls, SSL *ssl, int result, struct err *err);

#endif
