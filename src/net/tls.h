/*
 * tls.h - the two TLS 1.3 contexts of a node: one for outgoing and one for incoming connections. Both authenticate the
 * other side.
 *
 * With the cluster's secret: each side's own key (tls_key.h), and then a proof of the secret (proof.h). With
 * certificates: each side's chain must end in ca_file, and must not be revoked. A node has either a secret or
 * certificates.
 */
#ifndef RAFTMGR_NET_TLS_H
#define RAFTMGR_NET_TLS_H

#include "net/net.h"
#include "net/tls_key.h"

#include <openssl/ssl.h>

struct tls {
    SSL_CTX *dialler;
    SSL_CTX *acceptor;
    bool by_secret;
    bool of_proxy;             /* it calls members of either kind (tls_proxy.h) */
    struct pass pass;          /* derived from the secret, */
    struct key_seed pass_seed; /* with the private half of its key */
    bool invited;              /* the secret is an invitation */
    struct tls_key own;
};

/* Makes both contexts from the settings. With a secret, tls must stay at this address afterwards. ERR_CONFIG. */
int tls_init(struct tls *tls, const struct net_config *config, struct err *err);
/* Makes both contexts again, with what is in the certificate files now; sessions keep what they have. ERR_CONFIG: a
 * file is bad, or other members would refuse the certificate. Then *tls is unchanged. */
int tls_load_certificate(struct tls *tls, const struct net_config *config, struct err *err);
/* Reads the secret again. ERR_CONFIG; then *tls is unchanged. */
int tls_load_secret(struct tls *tls, const struct net_config *config, struct err *err);
/* Loads the secret or the certificates, and forgets them. ERR_CONFIG, also if members would refuse the certificate.
 * *ret_remark is set if the certificate ends soon. */
int tls_check(const struct net_config *config, struct err *ret_remark, struct err *err);

/* Accepts zeroed storage. */
void tls_release(struct tls *tls);

/* A session on a connected, non-blocking socket. NULL when memory ran out. */
SSL *tls_session(struct tls *tls, int fd, bool dials);

/* What a finished handshake has shown of the other side: a key or a valid certificate. False: nothing, and it is no
 * proxy either. */
bool tls_proven(const struct tls *tls, SSL *ssl, struct key_proof *ret_proof);

/* Writes the reason of the last failed call on ssl to *err: ERR_REFUSED when one side did not accept the other,
 * ERR_SYSTEM when the connection broke. Empties OpenSSL's queue of errors. */
int tls_failure(const struct tls *tls, SSL *ssl, int result, struct err *err);

#endif
