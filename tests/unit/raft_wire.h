/* raft_wire.h - Raft messages as libraft writes them, for tests that damage them. */
#ifndef RAFTMGR_TEST_RAFT_WIRE_H
#define RAFTMGR_TEST_RAFT_WIRE_H

#include <raft.h>

#include "consensus/envelope.h"

#define SENDER 99
#define SENDER_TERM 50

/* Where the fields are, in bytes from the beginning of the message. */
enum { AT_TYPE = 0, AT_HEADER_LENGTH = 8, AT_TERM = 16 };
enum { AT_INDEX_BEFORE = 24, AT_TERM_BEFORE = 32, AT_COMMIT = 40, AT_COUNT = 48, AT_ROWS = 56 };
enum { ROW_TERM = 0, ROW_TYPE = 8, ROW_LENGTH = 12, ROW = 16 };
enum { AT_CHANGE = AT_ROWS + 3 * ROW + 8, MEMBERS_BYTES = 40, AT_COMMAND = AT_CHANGE + MEMBERS_BYTES };
enum { MEMBERS_COUNT = 1, MEMBER_ID = 9, MEMBER_ADDRESS = 17, MEMBER_ROLE = 22, MEMBER = 14 };
enum { AT_LAST_INDEX = 24, AT_LAST_TERM = 32, AT_MEMBERS_INDEX = 40, AT_MEMBERS_LENGTH = 48, AT_MEMBERS = 56 };
enum { AT_STATE_LENGTH = AT_MEMBERS + MEMBERS_BYTES, AT_STATE = AT_STATE_LENGTH + 16 };

static inline void put_words(struct buf *to, const uint64_t *words, size_t count)
{
    for (size_t i = 0; i < count; i++)
        buf_put_u64(to, words[i]);
}
#define PUT_WORDS(to, ...) put_words(to, (const uint64_t[]){ __VA_ARGS__ }, sizeof((uint64_t[]){ __VA_ARGS__ }) / 8)

/* Member 1 and the sender are voters. Their addresses cannot be dialled. */
static inline void put_members(struct buf *to)
{
    static const uint8_t padding[MEMBERS_BYTES - MEMBER_ID - 2 * MEMBER];

    buf_put_u8(to, 1);
    PUT_WORDS(to, 2, 1);
    buf_put(to, "[::a", 5);
    buf_put_u8(to, RAFT_VOTER);
    PUT_WORDS(to, SENDER);
    buf_put(to, "[::b", 5);
    buf_put_u8(to, RAFT_VOTER);
    buf_put(to, padding, sizeof padding);
}

/* The first three entries of a log, all committed: the members, the command "word", and a barrier. */
static inline void put_entries(struct buf *to)
{
    uint8_t command[16];

    entry_encode(command, (const uint8_t *)"word", 4);
    PUT_WORDS(to, RAFT_APPEND_ENTRIES, AT_CHANGE - AT_TERM, SENDER_TERM, 0, 0, 3, 3);
    PUT_WORDS(to, 1, RAFT_CHANGE | (uint64_t)MEMBERS_BYTES << 32);
    PUT_WORDS(to, 2, RAFT_COMMAND | (uint64_t)sizeof command << 32);
    PUT_WORDS(to, SENDER_TERM, RAFT_BARRIER | UINT64_C(8) << 32, 0);
    put_members(to);
    buf_put(to, command, sizeof command);
    PUT_WORDS(to, 0);
}

static inline void put_snapshot(struct buf *to)
{
    static const uint8_t state[] = { 1, 0, 0, 0, 'w', 'o', 'r', 'd', ' ' }; /* as raft_machine.h writes it */
    AUTO(buf) wrapped = { .max = 1024 };

    (void)snapshot_encode(&wrapped, state, sizeof state, NULL);
    PUT_WORDS(to, RAFT_INSTALL_SNAPSHOT, AT_STATE - AT_TERM, SENDER_TERM, 10, 2, 1, MEMBERS_BYTES);
    put_members(to);
    PUT_WORDS(to, wrapped.length, 0);
    buf_put(to, wrapped.bytes, wrapped.length);
}

/* One message of this type, which the receiver takes if its log is empty. */
static inline void put_message(struct buf *to, enum raft_message_type type)
{
    if (type == RAFT_APPEND_ENTRIES)
        put_entries(to);
    else if (type == RAFT_INSTALL_SNAPSHOT)
        put_snapshot(to);
    else if (type == RAFT_REQUEST_VOTE)
        PUT_WORDS(to, type, 40, SENDER_TERM, SENDER, 3, 2, 0);
    else if (type == RAFT_APPEND_ENTRIES_RESULT)
        PUT_WORDS(to, type, 32, SENDER_TERM, 0, 3, 0);
    else
        PUT_WORDS(to, type, 24, SENDER_TERM, 1, 0);
}

#endif
