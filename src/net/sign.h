/* sign.h - makes keys, signs and checks signatures: Ed25519 and HKDF of OpenSSL. A lack of memory ends the process. */
#ifndef RAFTMGR_NET_SIGN_H
#define RAFTMGR_NET_SIGN_H

#include "base/key.h"

void sign_make_seed(struct key_seed *ret_seed);
struct key sign_public_key(const struct key_seed *seed);

/* `purpose` is signed too, so that a signature never serves another one. */
struct key_signature sign_bytes(const struct key_seed *seed, const char *purpose, const uint8_t *bytes, size_t length);
bool sign_check(const struct key *key, const char *purpose, const uint8_t *bytes, size_t length,
                const struct key_signature *signature);

/* Derives a key for one purpose from a secret, which may be a long passphrase (RFC 5869). */
void sign_derive(const char *secret, const char *purpose, uint8_t *ret_bytes, size_t length);
/* What the members may know of a secret or an invitation. ret_seed, which may be NULL, gets what only its holder has.
 */
struct pass sign_derive_pass(const char *secret, struct key_seed *ret_seed);

/* Appends a link to the chain of the signer's key. A full chain loses its oldest link. */
void sign_extend_chain(struct key_chain *chain, const struct key_seed *signer, uint64_t cluster_id, uint64_t raft_id,
                       const struct key *key);
/* Each link from this index on, which is at least 1, is signed by the key before it. */
bool sign_check_chain(const struct key_chain *chain, uint32_t index);

#endif
