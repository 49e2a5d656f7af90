/* invitation.c - see invitation.h. */
#include "core/proxy/invitation.h"

#include "base/crc.h"

#define INVITED_MAX 5 /* with the longest names and addresses, so many members fit */
#define PREFIX_BYTES (sizeof PROXY_INVITATION_PREFIX - 1)

static void invitation_add_members(const struct proxy_map *map, bool with_server, struct proxy_map *small)
{
    for (uint32_t i = 0; i < map->member_count && small->member_count < INVITED_MAX; i++) {
        if ((map->members[i].server[0] != '\0') != with_server)
            continue;
        small->members[small->member_count] = map->members[i];
        small->members[small->member_count++].server[0] = '\0';
    }
}

void proxy_invitation_write(const struct proxy_map *map, struct buf *scratch, char ret_word[PROXY_INVITATION_SIZE])
{
    struct proxy_map small = *map;

    /* Without the token and the version, the word stays the same until a member changes. */
    small.token = small.version = 0;
    small.phase = PROXY_INVITED;
    small.primary = 0;
    small.member_count = 0;
    invitation_add_members(map, true, &small);
    invitation_add_members(map, false, &small);
    proxy_map_encode(&small, scratch);
    buf_put_u32(scratch, crc_of(scratch->bytes, scratch->length));
    assert(!scratch->failed && PREFIX_BYTES + 2 * scratch->length < PROXY_INVITATION_SIZE);
    memcpy(ret_word, PROXY_INVITATION_PREFIX, PREFIX_BYTES);
    (void)key_hex(scratch->bytes, scratch->length, ret_word + PREFIX_BYTES);
}

int proxy_invitation_read(const char *word, struct proxy_map *ret_map, struct err *err)
{
    uint8_t bytes[PROXY_INVITATION_SIZE / 2];

    if (strncmp(word, PROXY_INVITATION_PREFIX, PREFIX_BYTES) != 0)
        return err_set(err, ERR_CONFIG,
                       "this is not an invitation for a proxy, which begins with " PROXY_INVITATION_PREFIX);
    const size_t length = key_unhex(word + PREFIX_BYTES, bytes, sizeof bytes);
    const size_t body = length > sizeof(uint32_t) ? length - sizeof(uint32_t) : 0;
    struct cursor from = cursor_of(bytes, body);
    struct cursor sum = cursor_of(bytes + body, length - body);
    if (word[PREFIX_BYTES + 2 * length] != '\0' || cursor_u32(&sum) != crc_of(bytes, body) ||
        !proxy_map_decode(&from, ret_map) || ret_map->phase != PROXY_INVITED || ret_map->member_count == 0)
        return err_set(err, ERR_CONFIG, "the proxy's invitation is incomplete or damaged. It must be one whole word");
    return 0;
}
