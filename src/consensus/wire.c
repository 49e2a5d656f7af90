/* wire.c - see wire.h. The layouts are those of libraft 0.22.1, for messages and for lists of members. */
#include "consensus/wire.h"

#include <raft.h>

#include "consensus/consensus.h"
#include "consensus/envelope.h"

#define WORD_BYTES ((size_t)8) /* entries and lists of members are padded to it */
#define ROW_BYTES (2 * WORD_BYTES)
#define HEADER_BYTES_MAX (32u << 10)
#define MEMBERS_ENCODING 1
#define COPY_MAGIC 0x31434d52u        /* "RMC1" */
#define INDEX_MAX (UINT64_C(1) << 63) /* far from an overflow */

struct row {
    uint64_t term;
    uint8_t type;
    size_t length;
};

/* The next `length` bytes. Both cursors fail if fewer are left. */
static struct cursor wire_cut(struct cursor *from, uint64_t length)
{
    struct cursor part = { .bytes = from->bytes + from->at, .length = (size_t)length };

    from->failed = part.failed = from->failed || length > from->length - from->at;
    if (part.failed)
        part.length = 0;
    from->at += part.length;
    return part;
}

static struct row wire_read_row(struct cursor *rows)
{
    struct row row = { .term = cursor_u64(rows) };

    row.type = (uint8_t)cursor_u32(rows); /* three bytes of it are not used */
    row.length = cursor_u32(rows);
    return row;
}

/* NULL: it has no end within the limit. */
static const char *wire_read_address(struct cursor *from)
{
    const char *address = (const char *)from->bytes + from->at;

    for (size_t i = 0; i < CONSENSUS_ADDRESS_MAX; i++)
        if (cursor_u8(from) == 0)
            return from->failed ? NULL : address;
    return NULL;
}

static size_t wire_padded(size_t length)
{
    return (length + WORD_BYTES - 1) / WORD_BYTES * WORD_BYTES;
}

/* The length of the list of members at the beginning; 0: it is damaged. */
static size_t wire_measure_members(struct cursor from)
{
    uint64_t ids[CONSENSUS_MEMBERS_MAX];
    const char *addresses[CONSENSUS_MEMBERS_MAX];
    uint8_t encoding = cursor_u8(&from);
    uint64_t count = cursor_u64(&from);

    if (encoding != MEMBERS_ENCODING || count == 0 || count > CONSENSUS_MEMBERS_MAX)
        return 0;
    for (size_t i = 0; i < count; i++) {
        ids[i] = cursor_u64(&from);
        addresses[i] = wire_read_address(&from);
        uint8_t role = cursor_u8(&from);
        if (ids[i] == 0 || !addresses[i] || (role != RAFT_STANDBY && role != RAFT_VOTER && role != RAFT_SPARE))
            return 0;
        for (size_t k = 0; k < i; k++)
            if (ids[k] == ids[i] || strcmp(addresses[k], addresses[i]) == 0)
                return 0;
    }
    return from.failed ? 0 : from.at;
}

static bool wire_members_are_sound(struct cursor from)
{
    size_t length = wire_measure_members(from);

    return length > 0 && from.length - length < WORD_BYTES;
}

void wire_put_copy(struct buf *to, const uint8_t *copy, size_t length)
{
    static const uint8_t padding[WORD_BYTES];

    buf_put_u32(to, COPY_MAGIC);
    buf_put_u32(to, (uint32_t)length);
    buf_put(to, copy, length);
    buf_put(to, padding, wire_padded(length) - length);
}

size_t wire_find_copy(unsigned type, struct cursor entry, struct cursor *ret_copy)
{
    size_t own = type == RAFT_CHANGE ? wire_padded(wire_measure_members(entry)) : WORD_BYTES;

    if (type == RAFT_COMMAND) {
        struct cursor header = entry;
        (void)cursor_u64(&header); /* magic and version */
        own = entry_size(cursor_u32(&header));
    }
    (void)wire_cut(&entry, own);
    bool marked = cursor_u32(&entry) == COPY_MAGIC;
    struct cursor copy = wire_cut(&entry, cursor_u32(&entry));
    if (!marked || entry.failed || wire_padded(entry.at) != entry.length)
        return entry.length;
    if (ret_copy)
        *ret_copy = copy;
    return own;
}

static const char *wire_take_preamble(struct wire *wire, struct cursor from)
{
    /* As libraft sends them; an AppendEntries and an InstallSnapshot without their lists. */
    static const uint8_t words_min[] = {
        [RAFT_APPEND_ENTRIES] = 6,      [RAFT_APPEND_ENTRIES_RESULT] = 4, [RAFT_REQUEST_VOTE] = 5,
        [RAFT_REQUEST_VOTE_RESULT] = 3, [RAFT_INSTALL_SNAPSHOT] = 7,      [RAFT_TIMEOUT_NOW] = 3,
    };

    wire->type = (uint8_t)cursor_u64(&from); /* with these lengths, each version in the other bytes is safe */
    uint64_t length = cursor_u64(&from);
    if (wire->type >= ARRAY_LEN(words_min) || words_min[wire->type] == 0)
        return "a Raft message of an unknown type";
    if (length < words_min[wire->type] * WORD_BYTES || length > HEADER_BYTES_MAX)
        return "a Raft message whose header has a wrong length";
    wire->length = (size_t)length;
    return NULL;
}

/* The terms in a log never fall, and no leader has an entry of a later term than its own. */
static const char *wire_take_rows(struct wire *wire, struct cursor from)
{
    uint64_t term = cursor_u64(&from);
    uint64_t index_before = cursor_u64(&from);
    uint64_t term_before = cursor_u64(&from);
    (void)cursor_u64(&from); /* the commit index */
    uint64_t count = cursor_u64(&from);

    if ((index_before == 0) != (term_before == 0) || index_before > INDEX_MAX || term_before > term)
        return "Raft entries at a place that no log has";
    wire->entries = wire_cut(&from, count <= WIRE_ENTRIES_MAX ? count * ROW_BYTES : UINT64_MAX);
    if (from.failed)
        return "a Raft message with a wrong number of entries";
    for (struct cursor rows = wire->entries; !cursor_done(&rows);) {
        struct row row = wire_read_row(&rows);
        if (row.term == 0 || row.term < term_before || row.term > term)
            return "a Raft entry with a wrong term";
        if (row.type != RAFT_COMMAND && row.type != RAFT_BARRIER && row.type != RAFT_CHANGE)
            return "a Raft entry of an unknown type";
        if (row.length == 0 || row.length % WORD_BYTES != 0 || row.length > entry_size(CONSENSUS_PROPOSAL_BYTES_MAX))
            return "a Raft entry with a wrong length";
        term_before = row.term;
        wire->length += row.length;
    }
    return wire->length > CONSENSUS_SNAPSHOT_BYTES_MAX ? "a Raft message with a wrong number of entries" : NULL;
}

/* A damaged envelope would reach the disk, and stop this member at each start. That of a later version has to. */
static const char *wire_take_entries(struct cursor rows, struct cursor from)
{
    const uint8_t *command = NULL;
    size_t length = 0;

    while (!cursor_done(&rows)) {
        struct row row = wire_read_row(&rows);
        struct cursor entry = wire_cut(&from, row.length);
        entry.length = wire_find_copy(row.type, entry, NULL);
        if (row.type == RAFT_CHANGE && !wire_members_are_sound(entry))
            return "a Raft entry with a damaged list of members";
        if (row.type == RAFT_COMMAND &&
            entry_decode(entry.bytes, entry.length, &command, &length, NULL) == -ERR_CORRUPT)
            return "a damaged Raft entry";
    }
    return NULL;
}

static const char *wire_take_snapshot_header(struct wire *wire, struct cursor from)
{
    uint64_t term = cursor_u64(&from);
    uint64_t last_index = cursor_u64(&from);
    uint64_t last_term = cursor_u64(&from);
    uint64_t members_index = cursor_u64(&from);
    uint64_t members_length = cursor_u64(&from);
    struct cursor members = wire_cut(&from, members_length);
    uint64_t length = cursor_u64(&from);

    if (last_index == 0 || last_index > INDEX_MAX || last_term == 0 || last_term > term || members_index == 0)
        return "a Raft snapshot at a place that no log has";
    if (!wire_members_are_sound(members))
        return "a Raft snapshot with a damaged list of members";
    if (length == 0 || length > CONSENSUS_SNAPSHOT_BYTES_MAX)
        return "a Raft snapshot with a wrong length";
    wire->length = (size_t)length;
    return NULL;
}

/* libraft discards the whole log before it reads the snapshot. */
static const char *wire_take_snapshot(struct cursor from)
{
    AUTO(buf) state = { .max = CONSENSUS_STATE_BYTES_MAX };
    int failed = snapshot_decode(&state, from.bytes, from.length, NULL);

    return failed && failed != -ERR_STALE ? "a damaged Raft snapshot" : NULL;
}

void wire_begin(struct wire *wire)
{
    *wire = (struct wire){ .part = WIRE_PREAMBLE, .length = WIRE_PREAMBLE_BYTES };
}

const char *wire_take(struct wire *wire, const uint8_t *part)
{
    struct cursor from = cursor_of(part, wire->length);
    bool header = wire->part == WIRE_HEADER;
    const char *fault = NULL;

    wire->length = 0;
    if (wire->part == WIRE_PREAMBLE)
        fault = wire_take_preamble(wire, from);
    else if (wire->type == RAFT_APPEND_ENTRIES)
        fault = header ? wire_take_rows(wire, from) : wire_take_entries(wire->entries, from);
    else if (wire->type == RAFT_INSTALL_SNAPSHOT)
        fault = header ? wire_take_snapshot_header(wire, from) : wire_take_snapshot(from);
    if (wire->length == 0)
        wire_begin(wire);
    else
        wire->part = header ? WIRE_PAYLOAD : WIRE_HEADER;
    return fault;
}
