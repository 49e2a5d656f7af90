/* keyring.c - see keyring.h. */
#include "core/trust/keyring.h"

_Static_assert(KEYRING_ROWS_MAX <= 64, "one number has a bit for each untrusted row");

static void keyring_fill(struct keyring *ring, const struct cluster *cluster)
{
    bool any = false;

    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++) {
        struct keyring_row *row = &ring->rows[ring->count++];
        row->raft_id = member->raft_id;
        row->node_id = member->node_id;
        row->key = member->keys.key;
        row->untrusted = member->keys.untrusted;
        (void)text_copy(row->name, sizeof row->name, member->keys.named ? member->name : "");
        any = any || key_is_set(&member->keys.key) || member->keys.named;
    }
    for (uint32_t i = 0; i < cluster->admissions.permit_count; i++) {
        const struct permit *permit = &cluster->admissions.permits[i];
        if (!permit->left_behind || permit->state == PERMIT_WITHDRAWN)
            continue;
        ring->rows[ring->count].node_id = permit->node_id;
        ring->rows[ring->count].foreign_above = permit->foreign_above;
        ring->rows[ring->count].untrusted = permit->untrusted;
        ring->rows[ring->count++].key = permit->pass.key;
    }
    ring->cluster_id = cluster->cluster_id;
    ring->raft_id_last = cluster->raft_id_last;
    if (!any)
        memset(ring, 0, sizeof *ring);
}

static bool keyring_is(const struct keyring *left, const struct keyring *right)
{
    for (uint32_t i = 0; i < left->count; i++) {
        const struct keyring_row *one = &left->rows[i];
        const struct keyring_row *other = &right->rows[i];
        if (one->raft_id != other->raft_id || one->foreign_above != other->foreign_above ||
            one->untrusted != other->untrusted || !key_is(&one->key, &other->key) ||
            strcmp(one->name, other->name) != 0)
            return false;
    }
    return left->count == right->count && left->raft_id_last == right->raft_id_last;
}

bool keyring_follow(struct keyring *ring, const struct cluster *cluster)
{
    struct keyring next = { 0 };

    if (cluster->cluster_id == 0 || (cluster->cluster_id == ring->cluster_id && cluster->version <= ring->version))
        return false;
    keyring_fill(&next, cluster);
    next.version = cluster->version;
    bool changed = !keyring_is(ring, &next);
    *ring = next;
    return changed;
}

bool keyring_is_in_force(const struct keyring *ring)
{
    for (uint32_t i = 0; i < ring->count; i++)
        if (!key_is_set(&ring->rows[i].key))
            return false;
    return ring->count > 0;
}

/* A walk along a chain, from the key of the other side back to a known one. */
struct descent {
    uint64_t raft_id;  /* the member that is looked for, */
    int32_t node_id;   /* or the node; both 0: anybody */
    bool untrusted;    /* anybody among the untrusted, in place of the trusted */
    uint64_t admitted; /* the newest admission on the way; 0: there were only new keys of one node */
    uint64_t lowest;   /* the lowest raft id of the admissions on the way; 0: the same */
    bool outdated;     /* an admission on the way is one that the keyring has seen. Its key may be revoked since */
};

static bool descent_ends_at(const struct descent *descent, const struct keyring_row *row)
{
    if (descent->node_id != 0)
        return descent->admitted == 0 && row->node_id == descent->node_id;
    if ((descent->raft_id == 0 || descent->admitted != 0) && row->untrusted != descent->untrusted)
        return false;
    /* A node that was left behind may have an epoch of its own, which gives out the same raft ids as this one. */
    if (descent->raft_id == 0)
        return !descent->outdated || (row->raft_id == 0 && descent->lowest > row->foreign_above);
    if (descent->admitted == 0)
        return row->raft_id == descent->raft_id;
    return row->raft_id != 0 && descent->admitted == descent->raft_id && !descent->outdated;
}

static const struct keyring_row *keyring_find_end(const struct keyring *ring, const struct key *key,
                                                  const struct descent *descent)
{
    for (const struct keyring_row *row = ring->rows; row < ring->rows + ring->count; row++)
        if (key_is_set(key) && key_is(&row->key, key) && descent_ends_at(descent, row))
            return row;
    return NULL;
}

/* Checks the signatures of one way at most, so a forged chain costs one check. */
static const struct keyring_row *keyring_descend(const struct keyring *ring, const struct key_proof *proof,
                                                 struct descent descent, const struct key_checks *checks)
{
    const struct key_chain *chain = &proof->chain;
    const struct keyring_row *row = keyring_find_end(ring, &proof->key, &descent);

    if (row || chain->count == 0 || chain->cluster_id != ring->cluster_id ||
        !key_is(&chain->links[chain->count - 1].key, &proof->key))
        return row;
    for (uint32_t i = chain->count - 1; i > 0; i--) {
        uint64_t raft_id = chain->links[i].raft_id;
        descent.admitted = descent.admitted != 0 ? descent.admitted : raft_id;
        descent.outdated = descent.outdated || (raft_id != 0 && raft_id <= ring->raft_id_last);
        if (raft_id != 0 && (descent.lowest == 0 || raft_id < descent.lowest))
            descent.lowest = raft_id;
        row = keyring_find_end(ring, &chain->links[i - 1].key, &descent);
        if (row)
            return checks->signed_from(chain, i) ? row : NULL;
    }
    return NULL;
}

const struct keyring_row *keyring_row(const struct keyring *ring, uint64_t raft_id)
{
    for (uint32_t i = 0; i < ring->count && raft_id != 0; i++)
        if (ring->rows[i].raft_id == raft_id)
            return &ring->rows[i];
    return NULL;
}

enum key_verdict keyring_judge(const struct keyring *ring, uint64_t raft_id, const struct key_proof *proof,
                               const struct key_checks *checks)
{
    const struct keyring_row *row = keyring_row(ring, raft_id);

    if (raft_id == 0)
        return KEY_NOT_ADMITTED;
    if (!row && raft_id <= ring->raft_id_last)
        return KEY_REVOKED;
    if (proof->certificate)
        return row && row->name[0] && !checks->has_name(proof->certificate, row->name) ? KEY_WRONG_NAME : KEY_PROVEN;
    if (keyring_descend(ring, proof, (struct descent){ .raft_id = raft_id }, checks))
        return KEY_PROVEN;
    if (row && key_is_set(&row->key))
        return KEY_WRONG;
    if (keyring_is_in_force(ring))
        return KEY_NOT_ADMITTED;
    return proof->secret ? KEY_PROVEN : KEY_OTHER_SECRET;
}

bool keyring_knows(const struct keyring *ring, const struct key_proof *proof, const struct key_checks *checks)
{
    return proof->certificate || (proof->secret && !keyring_is_in_force(ring)) ||
           keyring_descend(ring, proof, (struct descent){ 0 }, checks);
}

const struct keyring_row *keyring_find_untrusted(const struct keyring *ring, const struct key_proof *proof,
                                                 const struct key_checks *checks)
{
    return keyring_descend(ring, proof, (struct descent){ .untrusted = true }, checks);
}

const struct key *keyring_find_node(const struct keyring *ring, int32_t node_id, const struct key_proof *proof,
                                    const struct key_checks *checks)
{
    const struct keyring_row *row =
        node_id > 0 ? keyring_descend(ring, proof, (struct descent){ .node_id = node_id }, checks) : NULL;

    return row ? &row->key : NULL;
}

void keyring_encode(const struct keyring *ring, struct buf *to)
{
    uint64_t untrusted = 0;

    buf_put_u64(to, ring->cluster_id);
    buf_put_u64(to, ring->version);
    buf_put_u64(to, ring->raft_id_last);
    buf_put_u8(to, (uint8_t)ring->count);
    for (const struct keyring_row *row = ring->rows; row < ring->rows + ring->count; row++) {
        buf_put_u64(to, row->raft_id);
        if (row->raft_id == 0)
            buf_put_u64(to, row->foreign_above);
        buf_put_u32(to, (uint32_t)row->node_id);
        buf_put(to, &row->key, sizeof row->key);
        buf_put_text(to, row->name);
        untrusted |= (uint64_t)row->untrusted << (row - ring->rows);
    }
    if (untrusted != 0) /* format 2 reads every other keyring */
        buf_put_u64(to, untrusted);
}

bool keyring_decode(const uint8_t *bytes, size_t length, struct keyring *ret_ring)
{
    struct cursor from = cursor_of(bytes, length);

    ret_ring->cluster_id = cursor_u64(&from);
    ret_ring->version = cursor_u64(&from);
    ret_ring->raft_id_last = cursor_u64(&from);
    ret_ring->count = cursor_u8(&from);
    for (uint32_t i = 0; i < ret_ring->count && i < KEYRING_ROWS_MAX; i++) {
        struct keyring_row *row = &ret_ring->rows[i];
        row->raft_id = cursor_u64(&from);
        row->foreign_above = row->raft_id == 0 ? cursor_u64(&from) : 0;
        row->node_id = (int32_t)cursor_u32(&from);
        cursor_get(&from, &row->key, sizeof row->key);
        cursor_text(&from, row->name, sizeof row->name);
    }
    bool flagged = !cursor_done(&from);
    uint64_t untrusted = flagged ? cursor_u64(&from) : 0;
    for (uint32_t i = 0; i < KEYRING_ROWS_MAX; i++)
        ret_ring->rows[i].untrusted = untrusted >> i & 1;
    bool whole = cursor_done(&from) && ret_ring->count <= KEYRING_ROWS_MAX && flagged == (untrusted != 0) &&
                 untrusted >> ret_ring->count == 0;
    if (!whole)
        memset(ret_ring, 0, sizeof *ret_ring);
    return whole;
}
