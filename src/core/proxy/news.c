/* news.c - see news.h. */
#include "core/proxy/news.h"

#include "base/crc.h"

const struct proxy_member *proxy_map_member(const struct proxy_map *map, int32_t node_id)
{
    for (uint32_t i = 0; i < map->member_count; i++)
        if (map->members[i].node_id == node_id)
            return &map->members[i];
    return NULL;
}

bool proxy_map_takes(const struct proxy_map *map, const struct proxy_map *other)
{
    if (map->cluster_id != other->cluster_id)
        return map->cluster_id == 0;
    return map->token != other->token ? map->token < other->token : map->version <= other->version;
}

/* Reads a count or the value of an enum. */
static uint8_t news_read_up_to(struct cursor *from, unsigned max)
{
    const uint8_t value = cursor_u8(from);

    from->failed = from->failed || value > max;
    return from->failed ? 0 : value;
}

void proxy_map_encode(const struct proxy_map *map, struct buf *to)
{
    buf_put_u64(to, map->cluster_id);
    buf_put_u64(to, map->token);
    buf_put_u64(to, map->version);
    buf_put_u64(to, map->raft_id_last);
    buf_put_u8(to, (uint8_t)map->phase);
    buf_put_u32(to, (uint32_t)map->primary);
    buf_put_u8(to, (uint8_t)map->member_count);
    for (const struct proxy_member *member = map->members; member < map->members + map->member_count; member++) {
        buf_put_u32(to, (uint32_t)member->node_id);
        buf_put_u64(to, member->raft_id);
        buf_put(to, &member->key, sizeof member->key);
        buf_put_u8(to, member->named);
        buf_put_text(to, member->name);
        buf_put_text(to, member->address);
        buf_put_text(to, member->server);
    }
    buf_put_u8(to, (uint8_t)map->authority_count);
    buf_put(to, map->authorities, map->authority_count * sizeof map->authorities[0]);
}

bool proxy_map_decode(struct cursor *from, struct proxy_map *ret_map)
{
    *ret_map = (struct proxy_map){ 0 };
    ret_map->cluster_id = cursor_u64(from);
    ret_map->token = cursor_u64(from);
    ret_map->version = cursor_u64(from);
    ret_map->raft_id_last = cursor_u64(from);
    ret_map->phase = (enum proxy_phase)news_read_up_to(from, PROXY_FOLLOWING);
    ret_map->primary = (int32_t)cursor_u32(from);
    ret_map->member_count = news_read_up_to(from, MEMBERS_MAX);
    for (uint32_t i = 0; i < ret_map->member_count; i++) {
        struct proxy_member *member = &ret_map->members[i];
        member->node_id = (int32_t)cursor_u32(from);
        member->raft_id = cursor_u64(from);
        cursor_get(from, &member->key, sizeof member->key);
        member->named = news_read_up_to(from, 1);
        cursor_text(from, member->name, sizeof member->name);
        cursor_text(from, member->address, sizeof member->address);
        cursor_text(from, member->server, sizeof member->server);
        from->failed = from->failed || member->node_id <= 0 || proxy_map_member(ret_map, member->node_id) != member;
    }
    ret_map->authority_count = news_read_up_to(from, PROXY_AUTHORITIES_MAX);
    cursor_get(from, ret_map->authorities, ret_map->authority_count * sizeof ret_map->authorities[0]);
    return !from->failed && ret_map->cluster_id != 0;
}

void proxy_news_encode(const struct proxy_news *news, struct buf *to)
{
    const struct proxy_claim *claim = &news->claim;

    buf_put_u32(to, news->lease_ms);
    buf_put_u32(to, (uint32_t)news->teller);
    buf_put_u8(to, (uint8_t)claim->writes);
    buf_put_u8(to, (uint8_t)claim->reads);
    buf_put_u64(to, claim->hold);
    buf_put_u32(to, claim->hold_ms);
    buf_put_u8(to, (uint8_t)claim->lost_count);
    for (uint32_t i = 0; i < claim->lost_count; i++)
        buf_put_u32(to, (uint32_t)claim->lost[i]);
    proxy_map_encode(&news->map, to);
}

uint32_t proxy_news_sum(const uint8_t *bytes, size_t length)
{
    return length < sizeof(uint32_t) ? 0 : crc_of(bytes + sizeof(uint32_t), length - sizeof(uint32_t));
}

bool proxy_news_decode(const uint8_t *bytes, size_t length, struct proxy_news *ret_news)
{
    struct cursor from = cursor_of(bytes, length);
    struct proxy_claim *claim = &ret_news->claim;

    *claim = (struct proxy_claim){ 0 };
    ret_news->lease_ms = cursor_u32(&from);
    ret_news->teller = (int32_t)cursor_u32(&from);
    claim->writes = (enum proxy_writes)news_read_up_to(&from, PROXY_WRITES_CLOSED);
    claim->reads = (enum proxy_reads)news_read_up_to(&from, PROXY_READS_BARRED);
    claim->hold = cursor_u64(&from);
    claim->hold_ms = cursor_u32(&from);
    claim->lost_count = news_read_up_to(&from, MEMBERS_MAX);
    for (uint32_t i = 0; i < claim->lost_count; i++)
        claim->lost[i] = (int32_t)cursor_u32(&from);
    return proxy_map_decode(&from, &ret_news->map) && ret_news->map.phase != PROXY_INVITED;
}

void proxy_report_encode(const struct proxy_report *report, struct buf *to)
{
    buf_put_u64(to, report->instance);
    buf_put_text(to, report->name);
    buf_put_u8(to, report->pgbouncer);
    buf_put_u32(to, report->writing);
    buf_put_u32(to, report->reading);
    buf_put_u32(to, report->waiting);
    buf_put_u64(to, report->held);
}

bool proxy_report_decode(const uint8_t *bytes, size_t length, struct proxy_report *ret_report)
{
    struct cursor from = cursor_of(bytes, length);

    *ret_report = (struct proxy_report){ .instance = cursor_u64(&from) };
    cursor_text(&from, ret_report->name, sizeof ret_report->name);
    ret_report->pgbouncer = news_read_up_to(&from, 1);
    ret_report->writing = cursor_u32(&from);
    ret_report->reading = cursor_u32(&from);
    ret_report->waiting = cursor_u32(&from);
    ret_report->held = cursor_u64(&from);
    return !from.failed && ret_report->instance != 0 && proxy_name_is_valid(ret_report->name);
}

bool proxy_name_is_valid(const char *name)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-";

    return name[0] && name[0] != '.' && name[0] != '-' && name[strspn(name, allowed)] == '\0' &&
           strlen(name) < NAME_SIZE;
}
