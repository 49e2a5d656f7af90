/* net_trust.h - how this node proves itself on the network, and what the others have proven. See net.h. */
#ifndef RAFTMGR_NET_NET_TRUST_H
#define RAFTMGR_NET_NET_TRUST_H

#include "net/net.h"

/* New connections use this key. With a secret, none succeeds before the first call. Certificates need no key. */
void net_use_key(struct net *net, const struct key_seed *seed, const struct key_chain *chain);
/* Reads the secret again, for new connections. ERR_CONFIG; then the earlier one stays in use. */
int net_load_secret(struct net *net, const struct net_config *config, struct err *err);

/* NULL: this node has an invitation or a certificate. */
const struct pass *net_own_secret(const struct net *net);
/* NULL: this node has a secret. */
void *net_own_certificate(const struct net *net);
/* The other side has the same certificate as this node. */
bool net_shares_certificate(const struct net *net, const struct key_proof *proof);
/* The name is its common name or one of its DNS names. The certificate may be NULL. */
bool net_certificate_has_name(void *certificate, const char *name);

/* Asks believes() again for each connection of a member, and ends those that it refuses now. */
void net_judge_again(struct net *net);
/* That member has a connection for its messages to this node. */
bool net_hears(const struct net *net, uint64_t raft_id);
/* Why a member does not believe who this node is; "": the newest call of a member was welcome. */
const char *net_distrust(const struct net *net);

/* What the sender of a request has proven. Valid until request() returns. */
const struct key_proof *net_reply_proof(const struct net_reply *reply);

#endif
