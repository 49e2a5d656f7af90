/*
 * certificate.h - would other members accept this node's certificate, now and in the next weeks? All members have the
 * same authorities, so this node's own tell.
 */
#ifndef RAFTMGR_NET_CERTIFICATE_H
#define RAFTMGR_NET_CERTIFICATE_H

#include "base/err.h"

#include <openssl/ssl.h>

/* ERR_CONFIG with the reason: members would refuse the certificate that ctx has from this file. */
int certificate_check(SSL_CTX *ctx, const char *file, struct err *err);
/* ERR_CONFIG with the day: the certificate, or an authority that it depends on, ends soon. */
int certificate_check_end(SSL_CTX *ctx, const char *file, struct err *err);

/* Refuses the certificates that this file (may be NULL) or the file of the authorities revokes. False: it has no list.
 */
bool certificate_use_revocations(SSL_CTX *ctx, const char *file);
/* ERR_CONFIG: no list of ctx is from the authority that has issued its certificate, so this file revokes no member. */
int certificate_check_revocations(SSL_CTX *ctx, const char *file, struct err *err);
/* The other side's certificate is revoked by the lists that ctx has now. */
bool certificate_is_revoked(SSL_CTX *ctx, SSL *ssl);
/* A list of ctx should have been replaced by now. It stays in force. */
bool certificate_revocations_are_old(SSL_CTX *ctx);
/* The name is its common name or one of its DNS names. Wildcards do not count. */
bool certificate_has_name(void *certificate, const char *name);
/* When the first certificate of this file ends, in seconds since 1970; 0: it has none. */
int64_t certificate_file_end_s(const char *file, bool *ret_self_signed);

#endif
