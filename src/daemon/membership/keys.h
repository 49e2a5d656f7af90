/*
 * keys.h - this node's own key, and the keys of the others: it lets the network use them, and keeps the log and the
 * files up to date (docs/decisions/0023-a-key-for-each-node.md). core/trust/keyring.h decides.
 */
#ifndef RAFTMGR_DAEMON_KEYS_H
#define RAFTMGR_DAEMON_KEYS_H

#include "daemon/membership/identity.h"
#include "daemon/membership/key_files.h"
#include "member/manager.h"
#include "net/net_trust.h"

struct keys {
    /* Set before keys_open(). */
    const struct identity *identity;
    struct manager *manager;
    struct net *const *net;

    struct own_key own;
    struct key key; /* its public half */
    struct keyring ring;
    struct key secret; /* the cluster's, as of the last turn */
    bool unsaved;      /* the file has another keyring */
    int64_t save_at_us;
    int64_t propose_at_us;
};

extern const struct key_checks keys_checks;

/* Reads the files, and makes a key at the first start. The network must be open. */
int keys_open(struct keys *keys, struct err *err);
/* This node is a member, and its log is open. `logged`: what that log says, agreed or not. */
void keys_begin(struct keys *keys, const struct cluster *logged);
/* Call after every turn of the manager: follows the agreed state, and proposes KEY until the log has this node's. */
void keys_turn(struct keys *keys, int64_t now_us);

/* The callbacks believes() and find_answer() of the network. */
bool keys_believe(const struct keys *keys, const struct net_claim *claim, char *ret_reason, size_t size);
bool keys_find_answer(const struct keys *keys, const struct key *pass, struct key_seed *ret_answer);
/* manager_accuse(), if an untrusted witness is behind this proof. */
void keys_accuse(const struct keys *keys, const struct key_proof *proof, const char *attempt);

/* Makes a new key, which the former one signs. It is durable, and in use, before the log has it. */
int keys_renew(struct keys *keys, struct err *err);
/* A node that has been a member asks to join with a new key, because its removal has revoked the former one. */
int keys_renew_for_join(struct keys *keys, struct err *err);

/* Reads secret_file again: an operator may have put an invitation there. */
int keys_load_secret(const struct keys *keys, struct err *err);
/* The Raft leader has just admitted this member: what it needs to prove that, and to know the others. */
void keys_vouch(const struct keys *keys, const struct member *member, char ret_chain[CHAIN_TEXT_SIZE],
                char ret_ring[KEYRING_TEXT_SIZE]);
/* This node is admitted, and takes these texts. Older programs send none (NULL). Durable before it returns. */
int keys_take_admission(struct keys *keys, const char *chain, const char *ring, struct err *err);
/* True if this node has joined by an invitation, and so has no secret by which it could join again. */
bool keys_used_invitation(const struct keys *keys);

#endif
