/* keys.h - the part of the agreed state that says how members prove who they are, and who may join. Format 2. */
#ifndef RAFTMGR_CORE_LOG_KEYS_H
#define RAFTMGR_CORE_LOG_KEYS_H

#include "base/key.h"
#include "core/types.h"

#define PERMITS_MAX (2 * MEMBERS_MAX)
#define INVITATIONS_MAX MEMBERS_MAX /* that admit at the same time */
#define RAFT_ID_ENDINGS 1000        /* see rules_next_raft_id() */

struct cluster;

struct member_keys {
    struct key key;    /* the secret does not open its connections once this is set */
    struct key secret; /* stands for what is in its secret_file; none: an invitation, or it is not known */
    bool named;        /* its certificate has its name, and every later one must have it too */
    bool untrusted;    /* format 3: a witness that only votes (docs/decisions/0025-an-untrusted-witness.md) */
};

enum permit_state { PERMIT_OPEN = 0, PERMIT_USED = 1, PERMIT_WITHDRAWN = 2 };

/* The right to join without the secret: an invitation, or the key of a member that BEGIN_ANEW has left behind. */
struct permit {
    struct pass pass; /* left_behind: only the key, which is that member's */
    enum permit_state state;
    bool left_behind;
    bool once;
    bool witness;                 /* it admits no node with data */
    bool untrusted;               /* format 3: and that witness is untrusted */
    int32_t node_id;              /* it admits only this node, also in the place of a member; 0: any new one */
    int64_t until_us;             /* wall clock; 0: for ever */
    uint64_t foreign_above;       /* left_behind: a higher raft id that its key admits is one of another epoch */
    uint32_t holder_count;        /* 0: the holders are not known, because it was made before format 3 */
    int32_t holders[MEMBERS_MAX]; /* of an invitation: the node that gave it out, and those that it has admitted */
};

struct admissions {
    struct pass secret; /* the one that admits; none: each member goes by its own file */
    bool spoiled;       /* format 3: an untrusted witness may know it, so it admits nobody */
    uint32_t permit_count;
    struct permit permits[PERMITS_MAX];
};

/* Encrypts the entries that untrusted witnesses keep. The Raft leader makes a new one when a holder loses its trust. */
struct log_key {
    uint64_t no; /* the cluster version at which it became due; 0: none ever was */
    bool made;
    struct key_seed key;
};

/* An operator makes a witness untrusted. */
struct command_distrust {
    uint64_t raft_id;
};

/* A member tells how it proves itself from now on. */
struct command_key {
    struct key former; /* the key that this replaces */
    struct key key;
    struct pass secret;
    bool named;
};

enum permit_change { PERMIT_INVITE = 0, PERMIT_WITHDRAW = 1, PERMIT_NEW_SECRET = 2 };

/* An operator changes who may join. Only an invitation needs more of `permit` than its pass. */
struct command_permit {
    enum permit_change change;
    struct permit permit;
    struct key former; /* PERMIT_NEW_SECRET: the secret that it replaces */
};

/* NULL: there is none with this key. */
const struct permit *cluster_permit(const struct cluster *cluster, const struct key *key);
bool permit_admits(const struct permit *permit, int64_t wall_us);
/* This is an invitation that the node may have seen. Its removal ends it. */
bool cluster_permit_is_held(const struct cluster *cluster, const struct permit *permit, int32_t node_id);
/* The first untrusted witness; NULL: there is none. */
const struct member *cluster_find_untrusted(const struct cluster *cluster);
bool cluster_distrusts(const struct cluster *cluster, uint64_t raft_id);
/* Every member has a key in the log, so the secret only admits. */
bool cluster_keys_in_force(const struct cluster *cluster);
/* The certificate of every member has its name. */
bool cluster_names_in_force(const struct cluster *cluster);

#endif
