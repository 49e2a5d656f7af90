/*
 * keyring.h - is the other side of a connection the member that it claims to be?
 *
 * A keyring holds the keys of the newest agreed state that this node has seen. It is kept apart from that state,
 * because a restarted daemon applies its log again, and needs connections before it knows how much of the log is
 * agreed.
 *
 * The keyring of a member that was away is old. It accepts a newer key by its chain: an admission that a known key has
 * signed, or a new key that the former one has signed. So no member waits for news that only an unknown leader has.
 */
#ifndef RAFTMGR_CORE_TRUST_KEYRING_H
#define RAFTMGR_CORE_TRUST_KEYRING_H

#include "core/log/cluster.h"

#define KEYRING_ROWS_MAX (MEMBERS_MAX + PERMITS_MAX)
#define KEYRING_BYTES_MAX (40 + KEYRING_ROWS_MAX * (24 + KEY_BYTES + NAME_SIZE))

/* It is empty as long as no member has a key or a named certificate. */
struct keyring {
    uint64_t cluster_id;
    uint64_t version; /* of the state */
    uint64_t raft_id_last;
    uint32_t count;
    struct keyring_row {
        uint64_t raft_id;       /* 0: BEGIN_ANEW has left this node behind */
        uint64_t foreign_above; /* of such a node: see struct permit */
        int32_t node_id;
        struct key key;
        char name[NAME_SIZE]; /* that its certificate must have; "": any */
        bool untrusted;       /* its key proves only that witness itself */
    } rows[KEYRING_ROWS_MAX];
};

/* What the core cannot compute. */
struct key_checks {
    /* The links from this index on are signed by the keys before them. */
    bool (*signed_from)(const struct key_chain *chain, uint32_t index);
    bool (*has_name)(void *certificate, const char *name);
};

enum key_verdict {
    KEY_PROVEN,
    KEY_OTHER_SECRET, /* the member has no key yet, and the other side lacks the secret */
    KEY_WRONG,        /* the member has another key */
    KEY_REVOKED,      /* that member was removed */
    KEY_NOT_ADMITTED, /* no known key has admitted this raft id */
    KEY_WRONG_NAME,
};

/* Takes the keys of this state, unless the keyring is newer. True: a key or a member has changed. */
bool keyring_follow(struct keyring *ring, const struct cluster *cluster);
/* The secret opens no connection of a member. */
bool keyring_is_in_force(const struct keyring *ring);

enum key_verdict keyring_judge(const struct keyring *ring, uint64_t raft_id, const struct key_proof *proof,
                               const struct key_checks *checks);
/* It is some trusted member, of this epoch or of another one. */
bool keyring_knows(const struct keyring *ring, const struct key_proof *proof, const struct key_checks *checks);
/* The other side is this untrusted witness, or shows an admission by it; NULL: neither. */
const struct keyring_row *keyring_find_untrusted(const struct keyring *ring, const struct key_proof *proof,
                                                 const struct key_checks *checks);
/* NULL: it has no such member. */
const struct keyring_row *keyring_row(const struct keyring *ring, uint64_t raft_id);
/* The key that the keyring has for this node, if the other side has that one or a successor of it; else NULL. */
const struct key *keyring_find_node(const struct keyring *ring, int32_t node_id, const struct key_proof *proof,
                                    const struct key_checks *checks);

void keyring_encode(const struct keyring *ring, struct buf *to);
/* False, and the keyring is empty, if the bytes are none. */
bool keyring_decode(const uint8_t *bytes, size_t length, struct keyring *ret_ring);

#endif
