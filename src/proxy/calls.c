/* calls.c - see calls.h. */
#include "proxy/calls.h"

#include "base/log.h"
#include "base/text_list.h"
#include "net/net_trust.h"
#include "net/sign.h"

#define AGAIN_MS 100
#define REFUSALS_MAX 20 /* each refusal costs that daemon a handshake, and so lengthens the pause */

static const struct key_checks calls_checks = { .signed_from = sign_check_chain, .has_name = net_certificate_has_name };

static bool calls_have_new_invitation(const struct calls *calls)
{
    return calls->config->invited.cluster_id != 0 && calls->invitation_sum != calls->config->invitation_sum;
}

static bool calls_believe(void *ctx, const struct net_claim *claim, char *ret_reason, size_t size)
{
    const struct calls *calls = ctx;
    const struct proxy_map *map = &calls->servers->sight.map;

    (void)text_copy(ret_reason, size,
                    "its key or certificate is not that of a known member. If all members have been replaced, set "
                    "this proxy up again with a new invitation");
    return map->cluster_id == 0 || proxy_believes(map, claim->proof, &calls_checks) ||
           (calls_have_new_invitation(calls) && proxy_believes(&calls->config->invited, claim->proof, &calls_checks));
}

/* -- the sight ---------------------------------------------------------------------------------------------------- */

static void calls_fill_sight(struct calls *calls)
{
    struct proxy_sight *sight = &calls->servers->sight;

    for (uint32_t i = 0; i < sight->map.member_count; i++) {
        const struct proxy_member *member = &sight->map.members[i];
        struct proxy_target *target = &servers_row(calls->servers, member->node_id)->target;
        struct proxy_node node = { 0 };
        bool heard = false;
        for (const struct call *call = calls->rows; call < calls->rows + CALLS_MAX; call++) {
            const bool own = strcmp(call->address, member->address) == 0;
            target->called = target->called || (own && call->ended);
            node.silent = node.silent || (own && call->silent);
            if (!call->heard || call->news.teller != member->node_id ||
                call->news.map.cluster_id != sight->map.cluster_id)
                continue;
            if (own || !heard) {
                node.claim = call->news.claim;
                target->proven = call->dialled;
            }
            heard = true;
        }
        node.heard = heard;
        node.silent = node.silent && !heard;
        sight->nodes[i] = node;
    }
}

static void calls_want(struct calls *calls, const char *address, bool wanted[CALLS_MAX])
{
    struct call *found = NULL;

    for (struct call *call = calls->rows; call < calls->rows + CALLS_MAX; call++)
        if (strcmp(call->address, address) == 0 || (!found && !call->address[0]))
            found = call;
    if (!found)
        return;
    wanted[found - calls->rows] = true;
    found->calls = calls;
    (void)text_copy(found->address, sizeof found->address, address);
    place_set(&found->place, address);
}

static void calls_follow_map(struct calls *calls)
{
    const struct proxy_config *config = calls->config;
    const struct proxy_map *map = &calls->servers->sight.map;
    bool wanted[CALLS_MAX] = { false };

    for (uint32_t i = 0; i < map->member_count; i++)
        calls_want(calls, map->members[i].address, wanted);
    for (uint32_t i = 0; i < config->nodes.count; i++)
        calls_want(calls, config->nodes.at[i], wanted);
    for (uint32_t i = 0; i < config->invited.member_count && calls_have_new_invitation(calls); i++)
        calls_want(calls, config->invited.members[i].address, wanted);
    for (struct call *call = calls->rows; call < calls->rows + CALLS_MAX; call++) {
        if (wanted[call - calls->rows] || !call->address[0])
            continue;
        net_link_close(&call->link);
        place_set(&call->place, "");
        *call = (struct call){ 0 };
    }
    net_identify(calls->net, map->cluster_id, 0, 0, 0, "");
    net_judge_again(calls->net);
}

/* Without an invitation, the first cluster is believed for good. So all nodes must have had their say. */
static const struct proxy_map *calls_find_introduced(struct calls *calls)
{
    const struct proxy_map *found = NULL;
    bool complete = true;

    calls->disagree = false;
    for (const struct call *call = calls->rows; call < calls->rows + CALLS_MAX; call++) {
        complete = complete && (!call->address[0] || call->heard || call->ended);
        if (!call->heard)
            continue;
        calls->disagree = calls->disagree || (found && found->cluster_id != call->news.map.cluster_id);
        if (!found || proxy_map_takes(found, &call->news.map))
            found = &call->news.map;
    }
    return complete && !calls->disagree ? found : NULL;
}

/* news: those that have just come, or NULL. */
static void calls_update(struct calls *calls, const struct proxy_map *news)
{
    const struct proxy_map *map = &calls->servers->sight.map;
    const struct proxy_map *next = map->cluster_id == 0 ? calls_find_introduced(calls) : news;

    if (next && proxy_map_takes(map, next)) {
        calls->invitation_sum = calls->config->invitation_sum;
        servers_take(calls->servers, next);
        calls_follow_map(calls);
    }
    calls_fill_sight(calls);
    calls->changed(calls->ctx);
}

/* -- one link ----------------------------------------------------------------------------------------------------- */

static void calls_note_foreign(struct calls *calls, const struct call *call)
{
    const struct proxy_map *map = &calls->servers->sight.map;

    for (const struct proxy_member *member = map->members; member < map->members + map->member_count; member++) {
        struct proxy_target *target = &servers_row(calls->servers, member->node_id)->target;
        if (proxy_ip_is(&target->proven, &call->dialled) && strcmp(member->address, call->address) == 0)
            target->proven = (struct proxy_ip){ 0 };
        target->foreign = target->foreign || strcmp(member->address, call->address) == 0;
    }
}

static void call_end(struct net_link *link, const struct err *why, bool answered)
{
    struct call *call = link->owner;
    struct calls *calls = call->calls;
    const bool news = call->heard || !call->ended || call->silent == answered || why->code == ERR_STALE;

    if (strcmp(call->problem, why->text) != 0)
        log_line(LOG_WARN, "proxy.link_down", "address=%s reason=%s", call->address, log_quoted(why->text).text);
    (void)text_copy(call->problem, sizeof call->problem, why->text);
    if (why->code == ERR_STALE)
        calls_note_foreign(calls, call);
    resolver_doubt(calls->servers->resolver, &call->place.name);
    call->failures += !call->heard;
    call->refusals =
        why->code == ERR_SYSTEM || why->code == ERR_TIMEOUT ? 0 : call->refusals + (call->refusals < REFUSALS_MAX);
    call->next_ms = uv_now(calls->servers->loop) + AGAIN_MS * (uint64_t)(1 + call->refusals);
    call->heard = false;
    call->ended = true;
    call->silent = !answered;
    call->foreign = why->code == ERR_STALE;
    if (news)
        calls_update(calls, NULL);
}

static void call_take_news(struct net_link *link, const uint8_t *bytes, size_t length)
{
    static const struct err damaged = { .code = ERR_CORRUPT, .text = "its news are damaged" };
    struct call *call = link->owner;
    const uint32_t sum = proxy_news_sum(bytes, length);
    struct proxy_news news;

    if (!proxy_news_decode(bytes, length, &news)) {
        net_link_close(link);
        call_end(link, &damaged, true);
        return;
    }
    servers_note_lease(call->calls->servers, &news);
    if (call->heard && sum == call->news_sum) /* a heartbeat */
        return;
    if (!call->heard)
        log_line(LOG_INFO, "proxy.link_up", "address=%s node=%" PRId32, call->address, news.teller);
    call->news = news;
    call->news_sum = sum;
    call->heard = true;
    call->silent = false;
    call->problem[0] = '\0';
    calls_update(call->calls, &news.map);
}

static void call_dial(struct call *call)
{
    static const struct err unknown = { .code = ERR_SYSTEM, .text = "the name has no address" };
    char number[NET_ADDRESS_MAX];

    call->link = (struct net_link){
        .owner = call, .silence_ms = PROXY_SILENCE_MS, .message = call_take_news, .ended = call_end
    };
    if (call->place.ips.count == 0) {
        call_end(&call->link, &unknown, false);
        return;
    }
    call->dialled = call->place.ips.at[call->failures % call->place.ips.count];
    const struct endpoint to = place_endpoint(&call->place, &call->dialled);
    address_text((const struct sockaddr *)&to.socket, to.length, number, sizeof number);
    net_link_dial(call->calls->net, &call->link, number);
}

/* -- all ---------------------------------------------------------------------------------------------------------- */

int calls_open(struct calls *calls, struct err *err)
{
    const struct net_callbacks callbacks = { .ctx = calls, .believes = calls_believe };
    const int failed =
        net_open(&calls->net, calls->servers->loop, &(struct net_config){ .proxy = true }, &callbacks, err);

    if (!failed)
        calls_follow_map(calls);
    return failed;
}

static void calls_doubt_map(struct calls *calls, uint64_t now_ms)
{
    const struct proxy_sight *sight = &calls->servers->sight;
    const struct call *older = NULL;
    bool confirmed = false;

    for (const struct call *call = calls->rows; call < calls->rows + CALLS_MAX && !confirmed; call++) {
        confirmed = call->heard && proxy_map_takes(&sight->map, &call->news.map);
        if (call->heard && proxy_route_voids(sight, &call->news))
            older = call;
    }
    if (confirmed || !older || calls->void_since_ms == 0)
        calls->void_since_ms = confirmed || !older ? 0 : now_ms;
    if (calls->void_since_ms == 0 || now_ms - calls->void_since_ms < PROXY_VOID_MS)
        return;
    log_line(LOG_WARN, "proxy.went_back", "from=%" PRIu64 " token=%" PRIu64, sight->map.token, older->news.map.token);
    servers_take(calls->servers, &older->news.map);
    calls_update(calls, &older->news.map);
}

bool calls_turn(struct calls *calls)
{
    const uint64_t now_ms = uv_now(calls->servers->loop);
    bool missing = false;

    calls_doubt_map(calls, now_ms);
    for (struct call *call = calls->rows; call < calls->rows + CALLS_MAX; call++) {
        if (!call->address[0] || call->heard)
            continue;
        missing = true;
        place_turn(&call->place, calls->servers->resolver, now_ms);
        if (!call->link.conn && call->place.looked && now_ms >= call->next_ms)
            call_dial(call);
    }
    return missing;
}

void calls_report(struct calls *calls, const struct proxy_report *report)
{
    AUTO(buf) bytes = { .max = NET_LINK_BYTES_MAX };

    proxy_report_encode(report, &bytes);
    for (struct call *call = calls->rows; call < calls->rows + CALLS_MAX; call++)
        net_link_send(&call->link, bytes.bytes, bytes.length);
}

bool calls_hear_any(const struct calls *calls)
{
    for (const struct call *call = calls->rows; call < calls->rows + CALLS_MAX; call++)
        if (call->heard)
            return true;
    return false;
}

void calls_explain(const struct calls *calls, char *ret_text, size_t size)
{
    bool foreign = false;
    bool answered = false;

    for (const struct call *call = calls->rows; call < calls->rows + CALLS_MAX; call++) {
        foreign = foreign || (call->foreign && !call->heard);
        answered = answered || (call->ended && !call->silent);
    }
    (void)text_copy(ret_text, size, calls->disagree ? "the nodes report different clusters" : "no raftmgrd answers");
    if (foreign)
        text_add(ret_text, size, ". ",
                 "If the cluster was created anew, remove this proxy or its container, and make a new one");
    /* Those daemons report a damaged greeting, or break the handshake off. */
    else if (answered && !calls->disagree && calls->servers->sight.map.phase == PROXY_INVITED)
        text_add(ret_text, size, ". ", "If the nodes run raftmgr 0.9.0 or earlier, upgrade them first");
    for (const struct call *call = calls->rows; call < calls->rows + CALLS_MAX; call++) {
        if (call->heard)
            text_list_join(ret_text, size, "; ", "%s: cluster %016" PRIx64, call->address, call->news.map.cluster_id);
        else if (call->problem[0])
            text_list_join(ret_text, size, "; ", "%s: %s", call->address, call->problem);
    }
}
