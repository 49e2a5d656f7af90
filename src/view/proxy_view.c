/* proxy_view.c - see proxy_view.h. */
#include "view/proxy_view.h"

#include <stdlib.h>

#include "core/node/facts/facts.h"
#include "pg/connections/conninfo.h"
#include "view/status.h"

#define POSTGRESQL_PORT "5432"

/* A conninfo without a host that others can use means the host of the daemon. */
static void proxy_view_find_server(const struct member *member, char ret_server[ADDRESS_SIZE])
{
    struct conninfo_facts facts;

    if (member->kind == NODE_WITNESS || conninfo_read(member->conninfo, &facts, NULL) < 0)
        return;
    const char *host = facts.hostaddr[0] ? facts.hostaddr : facts.host;
    const char *port = facts.port[0] ? facts.port : POSTGRESQL_PORT;
    const char *colon = strrchr(member->address, ':');
    if (host[0] && host[0] != '/' && host[0] != '@')
        (void)text_print(ret_server, ADDRESS_SIZE, strchr(host, ':') ? "[%s]:%s" : "%s:%s", host, port);
    else if (colon)
        (void)text_print(ret_server, ADDRESS_SIZE, "%.*s:%s", (int)(colon - member->address), member->address, port);
}

void proxy_view_map(const struct cluster *cluster, struct proxy_map *ret_map)
{
    const bool follows = cluster_follows(cluster);
    const bool active = !cluster_fenced(cluster) && cluster->primary.phase == PRIMARY_ACTIVE;

    *ret_map = (struct proxy_map){ .cluster_id = cluster->cluster_id,
                                   .token = cluster->token.no,
                                   .version = cluster->version,
                                   .raft_id_last = cluster->raft_id_last,
                                   .phase = follows  ? PROXY_FOLLOWING
                                            : active ? PROXY_ACTIVE
                                                     : PROXY_CHANGING,
                                   .primary = follows ? 0 : cluster->primary.node_id };
    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++) {
        if (member->keys.untrusted)
            continue;
        struct proxy_member *row = &ret_map->members[ret_map->member_count++];
        row->node_id = member->node_id;
        row->raft_id = member->raft_id;
        row->key = member->keys.key;
        row->named = member->keys.named;
        (void)text_copy(row->name, sizeof row->name, member->name);
        (void)text_copy(row->address, sizeof row->address, member->address);
        proxy_view_find_server(member, row->server);
    }
}

static enum proxy_writes proxy_view_judge_writes(const struct manager *manager, int64_t now_us,
                                                 enum proxy_writes before)
{
    const struct node_view *node = manager_snapshot(manager).node;

    /* The server outlives its daemon, so one that has just started knows nothing against it. */
    if (!node->hello || node->pg.state == PG_UNKNOWN)
        return PROXY_WRITES_UNKNOWN;
    if (!manager_serves_writes(manager, now_us) || status_refuses_clients(manager))
        return PROXY_WRITES_CLOSED;
    /* A server that opens to clients has done so when ACT_CONFIGURE has ended. */
    return before == PROXY_WRITES_CLOSED && node_acts(node, ACT_CONFIGURE) ? PROXY_WRITES_CLOSED : PROXY_WRITES_OPEN;
}

void proxy_view_claim(const struct manager *manager, int64_t now_us, struct proxy_claim *claim)
{
    const struct manager_snapshot now = manager_snapshot(manager);

    claim->writes = proxy_view_judge_writes(manager, now_us, claim->writes);
    claim->lost_count = 0;
    for (uint32_t i = 0; i < now.cluster->member_count && now.node->hello; i++)
        if (!manager_recent_report(manager, &now.cluster->members[i], now_us))
            claim->lost[claim->lost_count++] = now.cluster->members[i].node_id;
}

static int proxy_view_compare(const void *left, const void *right)
{
    const struct proxy_guest *one = left;
    const struct proxy_guest *other = right;
    const int by_name = strcmp(one->report.name, other->report.name);

    return by_name != 0 ? by_name : strcmp(one->host, other->host);
}

static bool proxy_view_is_repeated(const struct proxy_guest *guests, uint32_t index)
{
    for (uint32_t i = 0; i < index; i++)
        if (guests[i].report.instance == guests[index].report.instance)
            return true;
    return false;
}

uint32_t proxy_view_list(const struct proxy_guest guests[PROXIES_MAX], struct proxy_guest ret_list[PROXIES_MAX])
{
    uint32_t count = 0;
    uint32_t kept = 0;

    for (uint32_t i = 0; guests && i < PROXIES_MAX; i++)
        if (guests[i].report.instance != 0 && !proxy_view_is_repeated(guests, i))
            ret_list[count++] = guests[i];
    qsort(ret_list, count, sizeof *ret_list, proxy_view_compare);
    for (uint32_t i = 0; i < count; i++) {
        if (kept == 0 || proxy_view_compare(&ret_list[kept - 1], &ret_list[i]) != 0) {
            ret_list[kept++] = ret_list[i];
            continue;
        }
        struct proxy_report *sum = &ret_list[kept - 1].report;
        sum->writing += ret_list[i].report.writing;
        sum->reading += ret_list[i].report.reading;
        sum->waiting += ret_list[i].report.waiting;
    }
    return kept;
}
