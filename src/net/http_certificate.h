/* http_certificate.h - reads and checks the certificate and the private key of the HTTP port. */
#ifndef RAFTMGR_NET_HTTP_CERTIFICATE_H
#define RAFTMGR_NET_HTTP_CERTIFICATE_H

#include "base/buf.h"
#include "base/err.h"
#include "net/pem_end.h"

/* A zeroed value stands for plain HTTP. */
struct http_certificate {
    struct buf chain, key;    /* PEM texts, each with a terminator */
    int64_t begins_s, ends_s; /* the validity of the server's own certificate, in seconds since 1970 */
    struct pem_life life;     /* of the certificate in its chain that ends first */
};

/*
 * Reads both files, and checks that the key is private and belongs to the certificate. If both names are empty, or on
 * failure, the result is zeroed. The HTTP library would reject most bad files too, but without a reason for the user.
 */
int http_certificate_read(const char *cert_file, const char *key_file, struct http_certificate *ret, struct err *err);

/*
 * Returns ERR_CONFIG if the certificate has expired or is not valid yet. The rest of the chain does not count here,
 * because clients may trust another path, as with an expired cross-signature.
 */
int http_certificate_check_time(const struct http_certificate *certificate, int64_t now_s, struct err *err);

bool http_certificate_equals(const struct http_certificate *one, const struct http_certificate *other);

/* Overwrites the key, frees the texts and zeroes the value. */
void http_certificate_release(struct http_certificate *certificate);

#endif
