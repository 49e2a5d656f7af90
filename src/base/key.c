/* key.c - keys as text, and chains as bytes. See key.h. */
#include "base/key.h"

static const char digits[] = "0123456789abcdef";

const char *key_hex(const uint8_t *bytes, size_t length, char *ret_text)
{
    for (size_t i = 0; i < length; i++) {
        ret_text[2 * i] = digits[bytes[i] >> 4];
        ret_text[2 * i + 1] = digits[bytes[i] & 15];
    }
    ret_text[2 * length] = '\0';
    return ret_text;
}

size_t key_unhex(const char *text, uint8_t *ret_bytes, size_t size)
{
    size_t count = text ? strspn(text, digits) : 0;

    if (count % 2 != 0 || count / 2 > size)
        return 0;
    for (size_t i = 0; i < count / 2; i++)
        ret_bytes[i] =
            (uint8_t)((strchr(digits, text[2 * i]) - digits) << 4 | (strchr(digits, text[2 * i + 1]) - digits));
    return count / 2;
}

void key_chain_encode(const struct key_chain *chain, struct buf *to)
{
    buf_put_u64(to, chain->cluster_id);
    buf_put_u8(to, (uint8_t)chain->count);
    for (const struct key_link *link = chain->links; link < chain->links + chain->count; link++) {
        buf_put_u64(to, link->raft_id);
        buf_put(to, &link->key, sizeof link->key);
        buf_put(to, &link->signature, sizeof link->signature);
    }
}

void key_chain_decode(struct cursor *from, struct key_chain *ret_chain)
{
    ret_chain->cluster_id = cursor_u64(from);
    ret_chain->count = cursor_u8(from);
    from->failed = from->failed || ret_chain->count > KEY_LINKS_MAX;
    for (uint32_t i = 0; i < ret_chain->count && !from->failed; i++) {
        struct key_link *link = &ret_chain->links[i];
        link->raft_id = cursor_u64(from);
        cursor_get(from, &link->key, sizeof link->key);
        cursor_get(from, &link->signature, sizeof link->signature);
    }
    if (from->failed)
        ret_chain->count = 0;
}
