/* codec_walk.c - numbers, texts and the types that several encodings share, as bytes. See codec_walk.h. */
#include "core/log/codec_walk.h"

/* These are written as one byte (walk_small()). */
_Static_assert(MEMBERS_MAX <= UINT8_MAX && DIRECTORIES_MAX <= UINT8_MAX && KNOWN_TIMELINES_MAX <= UINT8_MAX &&
                   HISTORY_MAX <= UINT8_MAX,
               "a count of elements must fit into a byte");

void walk_fail(struct walk *walk, const char *why)
{
    if (!walk->why)
        walk->why = why;
    walk->from.failed = true;
}

struct walk walk_writer(struct buf *to, uint32_t format)
{
    struct walk walk = { .format = format_or_newest(format), .to = to };

    assert(walk.format >= FORMAT_OLDEST && walk.format <= FORMAT_NEWEST);
    buf_put_u8(to, (uint8_t)walk.format);
    return walk;
}

struct walk walk_reader(const uint8_t *bytes, size_t length)
{
    struct walk walk = { .from = cursor_of(bytes, length) };

    walk.format = cursor_u8(&walk.from);
    if (walk.format < FORMAT_OLDEST || walk.format > FORMAT_NEWEST)
        walk_fail(&walk, "another version wrote it");
    return walk;
}

int walk_end(const struct walk *walk, const char *what, struct err *err)
{
    const char *why = walk->why;

    assert(!walk->to);
    if (cursor_done(&walk->from))
        return 0;
    if (!why)
        why = walk->from.failed ? "it ends too early, or a text is too long" : "bytes are left over";
    return err_set(err, ERR_CORRUPT, "could not decode a %s of %zu bytes, at byte %zu: %s", what, walk->from.length,
                   walk->from.at, why);
}

void walk_u32(struct walk *walk, uint32_t *value)
{
    if (walk->to)
        buf_put_u32(walk->to, *value);
    else
        *value = cursor_u32(&walk->from);
}

void walk_u64(struct walk *walk, uint64_t *value)
{
    if (walk->to)
        buf_put_u64(walk->to, *value);
    else
        *value = cursor_u64(&walk->from);
}

void walk_i32(struct walk *walk, int32_t *value)
{
    uint32_t bits = (uint32_t)*value;

    walk_u32(walk, &bits);
    *value = (int32_t)bits;
}

void walk_i64(struct walk *walk, int64_t *value)
{
    uint64_t bits = (uint64_t)*value;

    walk_u64(walk, &bits);
    *value = (int64_t)bits;
}

void walk_small(struct walk *walk, uint32_t *value, uint32_t max)
{
    assert(max <= UINT8_MAX);
    if (walk->to) {
        assert(*value <= max);
        buf_put_u8(walk->to, (uint8_t)*value);
        return;
    }
    *value = cursor_u8(&walk->from);
    if (*value > max) {
        walk_fail(walk, "a number is out of range");
        *value = 0;
    }
}

void walk_bool(struct walk *walk, bool *value)
{
    uint32_t number = *value;

    walk_small(walk, &number, 1);
    *value = number != 0;
}

void walk_text(struct walk *walk, char *text, size_t size)
{
    if (walk->to) {
        assert(memchr(text, '\0', size));
        buf_put_text(walk->to, text);
    } else {
        cursor_text(&walk->from, text, size);
    }
}

/* The reader has its length already. */
static void walk_borrowed_bytes(struct walk *walk, struct borrowed *value, size_t length, size_t max)
{
    if (walk->to) {
        assert(length <= max);
        buf_put(walk->to, value->bytes, length);
    } else if (walk->from.failed || length > max || length > walk->from.length - walk->from.at) {
        walk->from.failed = true;
    } else if (length > 0) {
        *value = (struct borrowed){ walk->from.bytes + walk->from.at, length };
        walk->from.at += length;
    }
}

void walk_borrowed(struct walk *walk, struct borrowed *value, size_t max)
{
    uint32_t length = (uint32_t)value->length;

    walk_u32(walk, &length);
    walk_borrowed_bytes(walk, value, length, max);
}

void walk_shared(struct walk *walk, struct borrowed *text)
{
    if (walk->format >= SHARED_ROOM_FORMAT) {
        walk_borrowed(walk, text, SHARED_TEXT_SIZE - 1);
    } else {
        if (walk->to)
            buf_put_u16(walk->to, (uint16_t)text->length);
        walk_borrowed_bytes(walk, text, walk->to ? text->length : cursor_u16(&walk->from), SHARED_TEXT_SIZE_OLD - 1);
    }
    if (!walk->to && text->length > 0 && memchr(text->bytes, '\0', text->length))
        walk_fail(walk, "a text has a zero");
}

void walk_token(struct walk *walk, struct token *token)
{
    walk_u64(walk, &token->no);
}

void walk_lsn(struct walk *walk, struct lsn *lsn)
{
    walk_u64(walk, &lsn->at);
}

void walk_timeline(struct walk *walk, struct timeline *timeline)
{
    walk_u32(walk, &timeline->no);
}

void walk_directory(struct walk *walk, struct directory_id *directory)
{
    walk_u64(walk, &directory->no);
}

/* Two settings share a byte. The first logs had `start_alone` alone in it, so they are still read. */
static void walk_choices(struct walk *walk, struct policy *policy)
{
    enum { ALONE = 1, OTHER_LOCATIONS = 2, ALL = 3 };
    uint32_t bits = (policy->start_alone == START_ALONE_YES ? ALONE : 0) |
                    (policy->synchronous_locations == SYNCHRONOUS_OTHER ? OTHER_LOCATIONS : 0);

    walk_small(walk, &bits, ALL);
    policy->start_alone = bits & ALONE ? START_ALONE_YES : START_ALONE_ASK;
    policy->synchronous_locations = bits & OTHER_LOCATIONS ? SYNCHRONOUS_OTHER : SYNCHRONOUS_ANY;
}

void walk_policy(struct walk *walk, struct policy *policy)
{
    walk_u32(walk, &policy->failure_timeout_ms);
    walk_u32(walk, &policy->lease_ttl_ms);
    walk_u32(walk, &policy->guard_kill_time_ms);
    walk_u32(walk, &policy->raft_election_timeout_ms);
    walk_u32(walk, &policy->raft_heartbeat_ms);
    walk_u32(walk, &policy->primary_start_timeout_ms);
    walk_small(walk, &policy->durability, DURABILITY_STRICT);
    walk_u32(walk, &policy->synchronous_count);
    walk_u64(walk, &policy->maximum_lag_on_failover_bytes);
    walk_small(walk, &policy->fence_wait, FENCE_WAIT_NONE);
    walk_u32(walk, &policy->voters_max);
    walk_u32(walk, &policy->voter_replace_after_ms);
    walk_choices(walk, policy);
    if (walk->format >= 4)
        walk_u32(walk, &policy->stall_timeout_ms);
    else if (!walk->to)
        policy->stall_timeout_ms = STALL_MS_DEFAULT;
    if (walk->format < 5)
        return;
    walk_small(walk, &policy->restart_after_update, UPDATE_RESTART_OFF);
    uint32_t last = walk->format >= 6 ? COMPATIBILITY_0_6 : COMPATIBILITY_0_3_AND_0_5;
    uint32_t substitute = COMPATIBILITY_0_5;
    walk_small(walk, walk->to && policy->compatibility > last ? &substitute : &policy->compatibility, last);
}

/*
 * One byte has a bit for each of these settings, and the numbers follow only if they are set. The first logs had
 * `manual` alone in this byte, so they are still read.
 */
void walk_replication(struct walk *walk, bool *manual, struct replication *replication)
{
    enum { MANUAL = 1, NOSYNC = 2, DELAYED = 4, CASCADED = 8, VOTE = 16, ALL_OF_4 = 31, DRAINED = 32, ALL = 63 };
    uint32_t bits = (*manual ? MANUAL : 0) | (replication->nosync ? NOSYNC : 0) |
                    (replication->apply_delay_ms != 0 ? DELAYED : 0) | (replication->upstream != 0 ? CASCADED : 0) |
                    (replication->vote != VOTE_AUTOMATIC ? VOTE : 0) |
                    (replication->noloadbalance && walk->format >= 5 ? DRAINED : 0);

    walk_small(walk, &bits, walk->format >= 5 ? ALL : ALL_OF_4);
    *manual = bits & MANUAL;
    replication->nosync = bits & NOSYNC;
    replication->noloadbalance = bits & DRAINED;
    if (bits & DELAYED)
        walk_u32(walk, &replication->apply_delay_ms);
    if (bits & CASCADED)
        walk_i32(walk, &replication->upstream);
    if (bits & VOTE)
        WALK_ENUM(walk, &replication->vote, VOTE_LEARNER);
    if ((bits & VOTE) && replication->vote == VOTE_AUTOMATIC)
        walk_fail(walk, "a kind of vote is 0");
    if (((bits & DELAYED) && replication->apply_delay_ms == 0) || replication->apply_delay_ms > APPLY_DELAY_MAX_MS)
        walk_fail(walk, "a delay is out of range");
    if ((bits & CASCADED) && replication->upstream == 0)
        walk_fail(walk, "an upstream is 0");
}

/* The formats up to 4 have one byte for the set, and format 5 has a second one. */
void walk_member_settings(struct walk *walk, uint32_t *which, uint32_t all)
{
    uint32_t low = *which & MEMBER_SET_ALL_OF_4;
    uint32_t high = walk->format >= 5 ? *which >> 8 : 0;

    walk_small(walk, &low, all & MEMBER_SET_ALL_OF_4);
    if (walk->format >= 5)
        walk_small(walk, &high, all >> 8);
    *which = low | high << 8;
}

void walk_profile(struct walk *walk, struct node_profile *profile)
{
    walk_i32(walk, &profile->priority);
    walk_replication(walk, &profile->manual, &profile->replication);
    walk_text(walk, profile->address, sizeof profile->address);
    walk_text(walk, profile->conninfo, sizeof profile->conninfo);
    walk_text(walk, profile->location, sizeof profile->location);
    walk_text(walk, profile->replication_user, sizeof profile->replication_user);
    walk_text(walk, profile->config_file, sizeof profile->config_file);
}

/* The first logs had `being_removed` alone in this byte. */
static void walk_member_flags(struct walk *walk, struct member *member)
{
    enum { BEING_REMOVED = 1, DISCONNECTED = 2, NOMINATED = 4, ALL_OF_1 = 7, DETACHED = 8, ALL = 15 };
    uint32_t bits = (member->being_removed ? BEING_REMOVED : 0) | (member->disconnected ? DISCONNECTED : 0) |
                    (member->nominated ? NOMINATED : 0) | (member->detached && walk->format >= 2 ? DETACHED : 0);

    walk_small(walk, &bits, walk->format >= 2 ? ALL : ALL_OF_1);
    member->detached = bits & DETACHED;
    member->being_removed = bits & BEING_REMOVED;
    member->disconnected = bits & DISCONNECTED;
    member->nominated = bits & NOMINATED;
}

void walk_reinit(struct walk *walk, struct reinit *order)
{
    walk_u64(walk, &order->at);
    WALK_ENUM(walk, &order->task, REINIT_CLEANUP);
    WALK_ENUM(walk, &order->step, REINIT_FAILED);
    walk_small(walk, &order->permits, REINIT_PERMITS);
    walk_text(walk, order->failure, sizeof order->failure);
}

void walk_member(struct walk *walk, struct member *member)
{
    walk_i32(walk, &member->node_id);
    walk_u64(walk, &member->raft_id);
    WALK_ENUM(walk, &member->kind, NODE_WITNESS);
    walk_i32(walk, &member->priority);
    walk_bool(walk, &member->voter);
    walk_bool(walk, &member->registered);
    walk_replication(walk, &member->manual, &member->replication);
    walk_bool(walk, &member->written_off);
    walk_member_flags(walk, member);
    walk_text(walk, member->name, sizeof member->name);
    walk_text(walk, member->address, sizeof member->address);
    walk_text(walk, member->conninfo, sizeof member->conninfo);
    walk_text(walk, member->location, sizeof member->location);
    walk_text(walk, member->replication_user, sizeof member->replication_user);
    walk_text(walk, member->config_file, sizeof member->config_file);
    walk_directory(walk, &member->directory);
    walk_u64(walk, &member->start_no);
    walk_u64(walk, &member->slot_no);
    walk_member_settings(walk, &member->set_by_operator, MEMBER_SET_ALL);
    walk_u64(walk, &member->set_version);
    if (walk->format < 2)
        return;
    walk_key(walk, &member->keys.key);
    walk_key(walk, &member->keys.secret);
    walk_bool(walk, &member->keys.named);
    if (walk->format < 3)
        return;
    walk_reinit(walk, &member->reinit);
    walk_member_settings(walk, &member->given_back, MEMBER_SET_LASTING);
    walk_part(walk, &member->part);
    walk_bool(walk, &member->keys.untrusted);
    if (walk->format >= 4)
        walk_directory(walk, &member->kept);
    if (walk->format < 5)
        return;
    walk_directory(walk, &member->preserved.directory);
    walk_timeline(walk, &member->preserved.newest);
    walk_u64(walk, &member->preserved.confirmed);
    walk_u64(walk, &member->preserved.all);
}

static void walk_key_bytes(struct walk *walk, uint8_t *bytes)
{
    if (walk->to)
        buf_put(walk->to, bytes, KEY_BYTES);
    else
        cursor_get(&walk->from, bytes, KEY_BYTES);
}

void walk_key(struct walk *walk, struct key *key)
{
    walk_key_bytes(walk, key->bytes);
}

void walk_seed(struct walk *walk, struct key_seed *seed)
{
    walk_key_bytes(walk, seed->bytes);
}

void walk_pass(struct walk *walk, struct pass *pass)
{
    walk_key(walk, &pass->key);
    walk_seed(walk, &pass->answer);
}

void walk_permit(struct walk *walk, struct permit *permit)
{
    walk_pass(walk, &permit->pass);
    WALK_ENUM(walk, &permit->state, PERMIT_WITHDRAWN);
    walk_bool(walk, &permit->left_behind);
    walk_bool(walk, &permit->once);
    walk_bool(walk, &permit->witness);
    walk_i32(walk, &permit->node_id);
    walk_i64(walk, &permit->until_us);
    if (permit->left_behind && permit->node_id != 0)
        walk_u64(walk, &permit->foreign_above);
    if (walk->format >= 3)
        walk_bool(walk, &permit->untrusted);
}

void walk_requirement(struct walk *walk, struct requirement *requirement)
{
    walk_u64(walk, &requirement->version);
    walk_token(walk, &requirement->token);
    walk_u32(walk, &requirement->k);
    walk_small(walk, &requirement->count, DIRECTORIES_MAX);
    for (uint32_t i = 0; i < requirement->count; i++)
        walk_directory(walk, &requirement->directories[i]);
}

void walk_slot_count(struct walk *walk, uint32_t *count, uint32_t max)
{
    if (walk->format < SLOTS_FORMAT) {
        walk_small(walk, count, max);
        return;
    }
    assert(!walk->to || *count <= max);
    walk_u32(walk, count);
    if (*count > max) {
        walk_fail(walk, "a number is out of range");
        *count = 0;
    }
}

void walk_slot_list(struct walk *walk, struct slot_list *list)
{
    walk_u64(walk, &list->version);
    walk_token(walk, &list->token);
    walk_bool(walk, &list->exposed);
    walk_slot_count(walk, &list->count, slot_list_capacity(walk->format));
    for (struct listed_slot *slot = list->slots; slot < list->slots + list->count; slot++) {
        walk_text(walk, slot->name, sizeof slot->name);
        WALK_ENUM(walk, &slot->fate, FATE_DROPPED);
        walk_i32(walk, &slot->node_id);
        walk_bool(walk, &slot->failover);
        walk_bool(walk, &slot->synced);
        walk_bool(walk, &slot->ahead);
    }
    walk_small(walk, &list->awaited_count, MEMBERS_MAX);
    for (uint32_t i = 0; i < list->awaited_count; i++) {
        walk_directory(walk, &list->awaited[i].directory);
        walk_bool(walk, &list->awaited[i].covers);
    }
}

void walk_values(struct walk *walk, struct member_values *values)
{
    walk_u64(walk, &values->raft_id);
    walk_member_settings(walk, &values->which, MEMBER_SET_LASTING);
    walk_i32(walk, &values->priority);
    walk_replication(walk, &values->manual, &values->replication);
    walk_text(walk, values->location, sizeof values->location);
}

void walk_common(struct walk *walk, struct common_settings *common)
{
    for (enum common_setting which = 0; which < COMMON_COUNT; which++) {
        size_t size;
        char *field = common_field(common, which, &size);
        walk_text(walk, field, size);
    }
}

void walk_part(struct walk *walk, struct part *part)
{
    WALK_ENUM(walk, &part->work, PART_UNDO);
    WALK_ENUM(walk, &part->data, DATA_LEFT);
    WALK_ENUM(walk, &part->old, OLD_TO_REMOVE);
    walk_bool(walk, &part->parcel);
    walk_text(walk, part->failure, sizeof part->failure);
}
