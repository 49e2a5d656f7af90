/* cipher.h - encrypts and authenticates bytes with a shared key: AES-256-GCM of OpenSSL, with a random nonce. */
#ifndef RAFTMGR_NET_CIPHER_H
#define RAFTMGR_NET_CIPHER_H

#include "base/key.h"

/* Appends the rest of `plain`, encrypted. The same `context` is needed to read it. */
void cipher_encrypt(const struct key_seed *key, struct cursor context, struct cursor plain, struct buf *to);
/* Appends what the rest of `encrypted` stands for. False: key, context or bytes differ, and nothing is appended. */
bool cipher_decrypt(const struct key_seed *key, struct cursor context, struct cursor encrypted, struct buf *to);

#endif
