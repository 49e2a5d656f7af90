/* proxy_keeper.c - see proxy_keeper.h. */
#include "daemon/keepers/proxy_keeper.h"

#include "base/clock.h"
#include "core/proxy/hold.h"
#include "daemon/common/event_log.h"
#include "http/checks.h"

#define FROM_ONE_HOST_MAX 64
#define CHECK_EVERY_US 500000
#define TELL_EVERY_US (PROXY_HEARTBEAT_MS * INT64_C(500)) /* the daemon has a turn at least once a second */
#define HOLD_LOOK_US 50000
#define READERS_US INT64_C(1000000) /* from the last turn in which a standby was offered */
#define READS_LAG "10MB"

_Static_assert(PROXY_NEWS_BYTES_MAX <= NET_LINK_BYTES_MAX, "news are one message");

/* Without a majority, a new daemon applies no entry. But its primary goes on in a pause, and proxies must find it. */
static const struct cluster *proxy_keeper_cluster(const struct proxy_keeper *keeper)
{
    const struct manager *manager = keeper->control->manager;

    return status_goes_on_paused(manager) ? manager_known_cluster(manager) : manager_snapshot(manager).cluster;
}

/* -- links -------------------------------------------------------------------------------------------------------- */

static void proxy_keeper_forget(struct net_link *link, const struct err *why, bool answered)
{
    struct proxy_keeper *keeper = link->owner;

    (void)why;
    (void)answered;
    keeper->guests[link - keeper->links] = (struct proxy_guest){ 0 };
    keeper->count--;
}

static void proxy_keeper_take_report(struct net_link *link, const uint8_t *bytes, size_t length)
{
    struct proxy_keeper *keeper = link->owner;
    struct proxy_report report;

    if (!proxy_report_decode(bytes, length, &report)) {
        net_link_close(link);
        proxy_keeper_forget(link, NULL, true);
        return;
    }
    keeper->guests[link - keeper->links].report = report;
    keeper->heard_at_us[link - keeper->links] = clock_boot_us();
    if (keeper->news.claim.hold != 0 && keeper->held != keeper->news.claim.hold)
        keeper->control->wake(keeper->control->ctx);
}

static int proxy_keeper_admit(const struct proxy_keeper *keeper, const struct net_hello *hello, struct err *why)
{
    const struct cluster *cluster = proxy_keeper_cluster(keeper);
    const struct member *self = cluster_member(cluster, keeper->control->settings->node_id);
    uint32_t from_host = 0;

    if (hello->cluster_id != 0 && *keeper->cluster_id != 0 && hello->cluster_id != *keeper->cluster_id)
        return err_set(why, ERR_STALE, "this node belongs to another cluster");
    if (hello->cluster_id == 0 && !keeper->control->settings->proxy_introduction)
        return err_set(why, ERR_REFUSED, "a proxy needs an invitation, because proxy_introduction is off");
    if (!self || manager_snapshot(keeper->control->manager).node->removed || self->keys.untrusted ||
        cluster->cluster_id != *keeper->cluster_id)
        return err_set(why, ERR_REFUSED, "this node is no trusted member, or has not read its log yet");
    for (uint32_t i = 0; i < PROXIES_MAX; i++)
        from_host += keeper->links[i].conn && strcmp(keeper->guests[i].host, hello->host) == 0;
    if (keeper->count == PROXIES_MAX || from_host == FROM_ONE_HOST_MAX)
        return err_set(why, ERR_REFUSED, "a node serves at most %d proxies, and %d of one host", PROXIES_MAX,
                       FROM_ONE_HOST_MAX);
    return 0;
}

static struct net_link *proxy_keeper_welcome(void *ctx, const struct net_hello *hello, struct err *why)
{
    struct proxy_keeper *keeper = ctx;
    struct net_link *link = keeper->links;

    if (proxy_keeper_admit(keeper, hello, why) < 0)
        return NULL;
    while (link->conn)
        link++;
    *link = (struct net_link){ .owner = keeper,
                               .silence_ms = PROXY_SILENCE_MS,
                               .message = proxy_keeper_take_report,
                               .ended = proxy_keeper_forget };
    (void)text_copy(keeper->guests[link - keeper->links].host, NAME_SIZE, hello->host);
    keeper->heard_at_us[link - keeper->links] = clock_boot_us();
    keeper->count++;
    keeper->told_at_us = 0;
    keeper->control->wake(keeper->control->ctx);
    return link;
}

void proxy_keeper_open(struct proxy_keeper *keeper, const struct control *control, struct net *net,
                       const uint64_t *cluster_id)
{
    keeper->control = control;
    keeper->net = net;
    keeper->cluster_id = cluster_id;
    net_welcome_proxies(keeper->net, proxy_keeper_welcome, keeper);
}

bool proxy_keeper_has_pooler(const struct proxy_keeper *keeper)
{
    for (uint32_t i = 0; i < PROXIES_MAX && keeper->count > 0; i++)
        if (keeper->guests[i].report.pgbouncer)
            return true;
    return false;
}

static void proxy_keeper_dismiss(struct proxy_keeper *keeper)
{
    for (uint32_t i = 0; i < PROXIES_MAX; i++) {
        net_link_close(&keeper->links[i]);
        keeper->guests[i] = (struct proxy_guest){ 0 };
    }
    keeper->count = 0;
}

void proxy_keeper_close(struct proxy_keeper *keeper)
{
    if (keeper->net)
        net_welcome_proxies(keeper->net, NULL, NULL);
    proxy_keeper_dismiss(keeper);
}

/* -- news --------------------------------------------------------------------------------------------------------- */

bool proxy_keeper_map(const struct proxy_keeper *keeper, struct proxy_map *ret_map)
{
    proxy_view_map(proxy_keeper_cluster(keeper), ret_map);
    /* The newest entries may never be agreed, so each applied state of this token must prevail. */
    if (status_goes_on_paused(keeper->control->manager))
        ret_map->version = 0;
    return net_list_authorities(keeper->net, ret_map->authorities, PROXY_AUTHORITIES_MAX, &ret_map->authority_count);
}

static bool proxy_keeper_stops(const struct node_view *node, int64_t now_us)
{
    return node->pg.stopping || node->host_stops ||
           (node->restart == RESTART_CHECKPOINT ? now_us < node->restart_until_us : node->restart != RESTART_NONE);
}

/* The same checks as for a load balancer. */
static enum proxy_reads proxy_keeper_judge_reads(const struct proxy_keeper *keeper, int64_t now_us)
{
    const struct manager_snapshot now = manager_snapshot(keeper->control->manager);
    const struct member *self = cluster_member(now.cluster, now.node->node_id);
    struct status_facts facts;
    struct check_node node;

    if (!self || now.node->pg.state != PG_STANDBY || proxy_keeper_stops(now.node, now_us) ||
        self->replication.apply_delay_ms != 0)
        return PROXY_READS_NONE;
    keeper->control->facts(keeper->control->ctx, now_us, &facts);
    check_node_make(&facts, &node);
    if (!node.standby)
        return PROXY_READS_NONE;
    if (check_status(&node, "/replica", &(struct check_query){ 0 }) != 200)
        return PROXY_READS_BARRED;
    return check_status(&node, "/replica", &(struct check_query){ .lag = READS_LAG }) == 200 ? PROXY_READS_OFFERED
                                                                                             : PROXY_READS_BEHIND;
}

static void proxy_keeper_update(struct proxy_keeper *keeper, int64_t now_us)
{
    const struct manager_snapshot now = manager_snapshot(keeper->control->manager);
    const uint64_t state =
        now.cluster->version << 8 | (uint64_t)now.node->pg.state << 1 | proxy_keeper_stops(now.node, now_us);
    struct proxy_news *news = &keeper->news;
    const int64_t lease_ms = (now.node->lease.end_us - now_us) / 1000;

    news->teller = now.node->node_id;
    news->lease_ms = now.cluster->pause != PAUSE_OFF ? 0 : lease_ms > 0 ? (uint32_t)lease_ms : 1;
    proxy_view_claim(keeper->control->manager, now_us, &news->claim);
    if (state == keeper->checked_for && now_us - keeper->checked_at_us < CHECK_EVERY_US)
        return;
    keeper->checked_for = state;
    keeper->checked_at_us = now_us;
    news->claim.reads = proxy_keeper_judge_reads(keeper, now_us);
    (void)proxy_keeper_map(keeper, &news->map);
}

static void proxy_keeper_tell(struct proxy_keeper *keeper, int64_t now_us)
{
    AUTO(buf) bytes = { .max = PROXY_NEWS_BYTES_MAX };

    proxy_news_encode(&keeper->news, &bytes);
    assert(!bytes.failed);
    const uint32_t sum = proxy_news_sum(bytes.bytes, bytes.length);
    if (sum == keeper->told_sum && keeper->told_at_us != 0 && now_us - keeper->told_at_us < TELL_EVERY_US)
        return;
    keeper->told_sum = sum;
    keeper->told_at_us = now_us;
    for (uint32_t i = 0; i < PROXIES_MAX; i++)
        net_link_send(&keeper->links[i], bytes.bytes, bytes.length);
}

/* Returns whether a proxy is still awaited. */
static bool proxy_keeper_await(struct proxy_keeper *keeper, int64_t now_us)
{
    const struct proxy_claim *claim = &keeper->news.claim;
    const int64_t lasted_ms = (now_us - keeper->hold_since_us) / 1000;
    uint32_t late = 0;

    if (claim->hold == 0 || keeper->held == claim->hold)
        return false;
    for (uint32_t i = 0; i < PROXIES_MAX; i++) {
        const struct proxy_report *report = &keeper->guests[i].report;
        if (keeper->links[i].conn &&
            proxy_hold_awaits(report, claim, lasted_ms, (now_us - keeper->heard_at_us[i]) / 1000))
            return true;
        late += keeper->links[i].conn && report->held != claim->hold;
    }
    keeper->held = claim->hold;
    event_log(EVENT_PROXY_HELD, "late=%" PRIu32 " ms=%" PRId64, late, lasted_ms);
    keeper->control->wake(keeper->control->ctx);
    return false;
}

/* A standby withdraws its offer before a planned stop. Returns whether the last sessions are getting their time. */
static bool proxy_keeper_spare_readers(struct proxy_keeper *keeper, int64_t now_us)
{
    struct manager *manager = keeper->control->manager;
    const bool offered = keeper->count > 0 && keeper->news.claim.reads == PROXY_READS_OFFERED;

    if (offered)
        keeper->offered_at_us = now_us;
    const bool has = keeper->count > 0 && now_us - keeper->offered_at_us < READERS_US;
    if (!has && manager_snapshot(manager).node->has_readers)
        keeper->control->wake(keeper->control->ctx);
    manager_has_readers(manager, has);
    return has && !offered;
}

int64_t proxy_keeper_turn(struct proxy_keeper *keeper, uint64_t hold, uint32_t hold_ms, int64_t now_us)
{
    struct proxy_claim *claim = &keeper->news.claim;

    if (hold != claim->hold) {
        keeper->hold_since_us = now_us;
        keeper->held = 0;
    }
    claim->hold = hold;
    claim->hold_ms = hold ? hold_ms : 0;
    if (keeper->count > 0 && proxy_keeper_cluster(keeper)->cluster_id == 0) /* the paused primary has stopped */
        proxy_keeper_dismiss(keeper);
    if (keeper->count > 0)
        proxy_keeper_update(keeper, now_us);
    const bool readers_leave = proxy_keeper_spare_readers(keeper, now_us);
    if (keeper->count == 0)
        return INT64_MAX;
    proxy_keeper_tell(keeper, now_us);
    return proxy_keeper_await(keeper, now_us) || readers_leave ? now_us + HOLD_LOOK_US
                                                               : keeper->told_at_us + 2 * TELL_EVERY_US;
}
