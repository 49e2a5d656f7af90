/* hello.c - encoding and decoding of the hello and its answer. See hello.h. */
#include "net/hello.h"

#define HELLO_MAGIC 0x4c4c4548u /* "HELL" as bytes, read little endian: the O is in the answer */
#define ANSWER_MAGIC 0x4f4c4c45u
#define KIND_ASIDE 0x80U

void hello_encode(struct buf *buf, const struct net_hello *hello, uint64_t wanted_id)
{
    buf_put_u32(buf, HELLO_MAGIC);
    buf_put_u16(buf, hello->apart ? HELLO_VERSION_APART : HELLO_VERSION);
    buf_put_u8(buf, (uint8_t)(hello->kind | (hello->aside ? KIND_ASIDE : 0)));
    buf_put_u64(buf, hello->cluster_id);
    buf_put_u32(buf, hello->epoch);
    buf_put_u64(buf, hello->raft_id);
    buf_put_u64(buf, hello->start_no);
    buf_put_u64(buf, wanted_id);
    buf_put_text(buf, hello->address);
}

int hello_decode(struct net_hello *ret_hello, uint64_t *ret_wanted_id, const uint8_t *bytes, size_t length,
                 struct err *err)
{
    struct cursor cursor = cursor_of(bytes, length);
    struct net_hello hello = { 0 };

    if (cursor_u32(&cursor) != HELLO_MAGIC || cursor.failed)
        return err_set(err, ERR_CONFIG, "the other side is not a raftmgrd");
    uint16_t version = cursor_u16(&cursor);
    if (cursor.failed || version < HELLO_VERSION || version > HELLO_VERSION_APART)
        return err_set(err, ERR_CONFIG,
                       "the nodes run incompatible versions of raftmgr (protocol %d and %u): upgrade the node that "
                       "was called",
                       HELLO_VERSION_APART, version);
    hello.apart = version == HELLO_VERSION_APART;
    uint8_t kind = cursor_u8(&cursor);
    hello.aside = kind == (NET_RELAY | KIND_ASIDE);
    kind = hello.aside ? NET_RELAY : kind;
    hello.cluster_id = cursor_u64(&cursor);
    hello.epoch = cursor_u32(&cursor);
    hello.raft_id = cursor_u64(&cursor);
    hello.start_no = cursor_u64(&cursor);
    uint64_t wanted_id = cursor_u64(&cursor);
    cursor_text(&cursor, hello.address, sizeof hello.address);
    if (!cursor_done(&cursor) || kind < NET_RAFT || kind > NET_PROXY)
        return err_set(err, ERR_CONFIG, "the other side sent a damaged greeting");
    hello.kind = (enum net_kind)kind;
    *ret_hello = hello;
    *ret_wanted_id = wanted_id;
    return 0;
}

void hello_answer_encode(struct buf *buf, enum hello_answer answer, const char *reason)
{
    buf_put_u32(buf, ANSWER_MAGIC);
    buf_put_u16(buf, HELLO_VERSION);
    buf_put_u8(buf, (uint8_t)answer);
    buf_put_text(buf, reason);
}

int hello_answer_decode(const uint8_t *bytes, size_t length, struct err *err)
{
    struct cursor cursor = cursor_of(bytes, length);
    char reason[NET_REASON_MAX];

    uint32_t magic = cursor_u32(&cursor);
    uint16_t version = cursor_u16(&cursor);
    uint8_t answer = cursor_u8(&cursor);
    cursor_text(&cursor, reason, sizeof reason);
    if (!cursor_done(&cursor) || magic != ANSWER_MAGIC || version == 0 || answer > HELLO_DOUBTED)
        return err_set(err, ERR_CONFIG, "the other side sent a damaged answer to the greeting");
    if (answer == HELLO_WELCOME)
        return 0;
    if (answer == HELLO_DOUBTED)
        return err_set(err, ERR_NOT_FOUND, "%s", reason);
    return err_set(err, answer == HELLO_EXPELLED ? ERR_STALE : ERR_REFUSED, "%s", reason);
}
