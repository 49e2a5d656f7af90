/* proxy.c - see proxy.h. */
#include "proxy/proxy.h"

#include "base/log.h"
#include "base/rand.h"
#include "proxy/handover.h"

#define BUSY_MS 10    /* the time between turns while a session has no answer, or a stop waits for this proxy */
#define CALLING_MS 50 /* while a link is missing */
#define RESTING_MS 250
#define REPORT_EVERY_MS (PROXY_HEARTBEAT_MS - RESTING_MS)
#define LISTEN_AGAIN_MS 1000

static void proxy_turn(struct proxy *proxy);

static void proxy_timer_fired(uv_timer_t *timer)
{
    proxy_turn(timer->data);
}

static void proxy_sleep(struct proxy *proxy, uint64_t period_ms)
{
    proxy->period_ms = period_ms;
    (void)uv_timer_start(&proxy->timer, proxy_timer_fired, period_ms, 0);
}

static void proxy_hurry(void *ctx)
{
    struct proxy *proxy = ctx;

    if (proxy->period_ms > BUSY_MS)
        proxy_sleep(proxy, BUSY_MS);
}

/* -- the turn ----------------------------------------------------------------------------------------------------- */

/* It runs at once, so that no byte passes between news and what follows from them. */
static void proxy_take_change(void *ctx)
{
    struct proxy *proxy = ctx;
    struct proxy_sight *sight = &proxy->servers.sight;
    const struct proxy_member *primary = proxy_map_member(&sight->map, sight->map.primary);

    sight->draining = pooler_turn(&proxy->pooler, proxy_route_hold(sight));
    if (primary && primary->node_id != proxy->primary)
        log_line(LOG_INFO, "proxy.primary", "node=%s token=%" PRIu64, log_quoted(primary->name).text, sight->map.token);
    proxy->primary = sight->map.primary;
    const uint32_t closed = relay_sweep(&proxy->relay);
    if (closed > 0)
        log_line(LOG_INFO, "proxy.closed", "sessions=%" PRIu32, closed);
    proxy->reported_ms = proxy->recorded_ms = 0;
    proxy_sleep(proxy, 0);
}

static void proxy_send_report(struct proxy *proxy, const struct proxy_claim *hold)
{
    const uint64_t now_ms = uv_now(&proxy->loop);
    const bool awaited = hold && proxy->report.held != hold->hold && !proxy->servers.sight.draining;
    const bool due = proxy->reported_ms == 0 || now_ms - proxy->reported_ms >= REPORT_EVERY_MS;

    if (!awaited && !due)
        return;
    const bool young = relay_count(&proxy->relay, &proxy->report);
    if (!hold || (awaited && !young))
        proxy->report.held = hold ? hold->hold : 0;
    else if (!due)
        return;
    proxy->reported_ms = now_ms;
    calls_report(&proxy->calls, &proxy->report);
}

static void proxy_describe(const struct proxy *proxy, char *ret_text, size_t size)
{
    const struct proxy_sight *sight = &proxy->servers.sight;
    const struct proxy_member *primary = proxy_map_member(&sight->map, sight->map.primary);

    if (proxy->unbound.code)
        (void)text_copy(ret_text, size, proxy->unbound.text);
    else if (!calls_hear_any(&proxy->calls) || sight->map.cluster_id == 0)
        calls_explain(&proxy->calls, ret_text, size);
    else if (sight->map.phase == PROXY_FOLLOWING)
        (void)text_copy(ret_text, size, "this is a standby cluster, which serves only reads");
    else if (primary && proxy_route_serving(sight) != 0)
        (void)text_print(ret_text, size, "the primary is %s, at %s", primary->name, primary->server);
    else
        (void)text_copy(ret_text, size, "the cluster has no primary that accepts connections");
}

/* A failover does not end readiness: an orchestrator would refuse the connections that can wait here. */
static void proxy_keep_record(struct proxy *proxy)
{
    static struct record_state state;
    const struct proxy_sight *sight = servers_look(&proxy->servers);
    struct relay *relay = &proxy->relay;
    const uint64_t now_ms = uv_now(&proxy->loop);

    if (calls_hear_any(&proxy->calls) && proxy_route_is_sound(sight))
        relay->served_ms = now_ms;
    state.map = sight->map;
    state.invitation_sum = proxy->calls.invitation_sum;
    state.ready = relay->served_ms != 0 && now_ms - relay->served_ms <= relay->wait_limit_ms && !proxy->unbound.code;
    proxy_describe(proxy, state.status, sizeof state.status);
    record_turn(&proxy->record, &state);
    if (relay->expired > 0)
        log_line(LOG_WARN, "proxy.wait_limit", "sessions=%" PRIu32 " reason=%s", relay->expired,
                 log_quoted(state.status).text);
    if (relay->denied > 0)
        log_line(LOG_WARN, "proxy.full", "sessions=%" PRIu32 " limit=%" PRIu32, relay->denied, relay->capacity);
    relay->expired = relay->denied = 0;
    proxy->recorded_ms = now_ms;
}

static void proxy_turn(struct proxy *proxy)
{
    struct proxy_sight *sight = &proxy->servers.sight;
    const uint64_t now_ms = uv_now(&proxy->loop);
    const bool calling = calls_turn(&proxy->calls);
    const struct proxy_claim *hold = proxy_route_hold(sight);

    servers_turn(&proxy->servers);
    (void)servers_look(&proxy->servers);
    sight->draining = pooler_turn(&proxy->pooler, hold);
    const bool opening = relay_turn(&proxy->relay);
    proxy_send_report(proxy, hold);
    if (now_ms - proxy->listened_ms >= (proxy->unbound.code ? LISTEN_AGAIN_MS : RESTING_MS)) {
        proxy->listened_ms = now_ms;
        proxy->unbound = (struct err){ 0 };
        (void)listeners_open(&proxy->listeners, &proxy->unbound);
    }
    if (now_ms - proxy->recorded_ms >= RESTING_MS)
        proxy_keep_record(proxy);
    proxy_sleep(proxy, opening || (hold && proxy->report.held != hold->hold) ? BUSY_MS
                       : calling                                             ? CALLING_MS
                                                                             : RESTING_MS);
}

/* -- opening ------------------------------------------------------------------------------------------------------ */

/* The newest map of the configured cluster: that of the last run, of the state directory, or of the invitation. */
static void proxy_recall_map(struct proxy *proxy, const struct proxy_map *handed)
{
    static struct proxy_map stored;
    const struct proxy_map *map = &proxy->config.invited;
    uint32_t sum = 0;

    if (record_read(proxy->config.state_directory, &stored, &sum) &&
        (map->cluster_id == 0 || stored.cluster_id == map->cluster_id)) {
        map = &stored;
        proxy->calls.invitation_sum = sum;
    }
    if (proxy_map_takes(map, handed))
        map = handed;
    servers_take(&proxy->servers, map);
}

static void proxy_take_over(struct proxy *proxy, int parcel)
{
    static struct proxy_map handed;
    AUTO(handover) handover = { 0 };
    struct err err;

    const int failed = parcel < 0 ? 0 : handover_open(&handover, parcel, &handed, &err);
    proxy_recall_map(proxy, &handed);
    if (failed)
        log_line(LOG_WARN, "proxy.handover_failed", "error=%s", log_quoted(err.text).text);
    else if (parcel >= 0)
        handover_unpack(&handover, &proxy->listeners, &proxy->relay,
                        handed.cluster_id == proxy->servers.sight.map.cluster_id);
}

int proxy_open(struct proxy *proxy, int parcel, uint32_t capacity, struct err *err)
{
    const struct proxy_config *config = &proxy->config;
    uv_loop_t *loop = &proxy->loop;

    proxy->servers = (struct servers){ .loop = loop, .resolver = resolver_new(loop) };
    proxy->relay = (struct relay){ .servers = &proxy->servers,
                                   .wait_limit_ms = config->wait_limit_ms,
                                   .capacity = capacity,
                                   .max_sessions = config->max_sessions,
                                   .hurry = proxy_hurry,
                                   .ctx = proxy };
    proxy->calls.config = config;
    proxy->calls.servers = &proxy->servers;
    proxy->calls.changed = proxy_take_change;
    proxy->calls.ctx = proxy;
    proxy->pooler = (struct local_pooler){ .loop = loop, .config = config, .changed = proxy_take_change, .ctx = proxy };
    proxy->record = (struct record_keeper){ .loop = loop, .directory = config->state_directory };
    proxy->report =
        (struct proxy_report){ .instance = rand_identity(), .pgbouncer = config->pgbouncer_listen.count > 0 };
    (void)text_copy(proxy->report.name, sizeof proxy->report.name, config->name);
    (void)uv_timer_init(loop, &proxy->timer);
    proxy->timer.data = proxy;
    relay_open(&proxy->relay);
    listeners_plan(&proxy->listeners, config, &proxy->relay);
    proxy_take_over(proxy, parcel);
    pooler_open(&proxy->pooler);
    /* A new address that is in use must not end the sessions that came by the former one. */
    if (listeners_open(&proxy->listeners, &proxy->unbound) < 0 && proxy->relay.count == 0) {
        *err = proxy->unbound;
        return -(int)err->code;
    }
    if (proxy->unbound.code)
        log_line(LOG_ERROR, "proxy.listen_failed", "error=%s", log_quoted(proxy->unbound.text).text);
    log_line(LOG_INFO, "proxy.start", "version=" RAFTMGR_VERSION " sessions=%" PRIu32, proxy->relay.count);
    const int failed = calls_open(&proxy->calls, err);
    if (!failed)
        proxy_take_change(proxy);
    return failed;
}
