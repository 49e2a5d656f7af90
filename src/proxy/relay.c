/* relay.c - see relay.h. */
#include "proxy/relay.h"

#include <errno.h>
#include <unistd.h>

#include "base/memory.h"
#include "core/proxy/hold.h"
#include "proxy/sockets.h"

#define CONNECT_MS 2000
#define RESETS_MAX 3 /* a server that stops resets its queue, but one that runs does the same to a client's garbage */
#define LONG_ASKING_MS 50 /* nobody cancels a statement sooner */

static uint64_t relay_now(const struct relay *relay)
{
    return uv_now(relay->servers->loop);
}

static struct server *relay_server(const struct session *session)
{
    return session->server ? servers_row(session->relay->servers, session->choice.node_id) : NULL;
}

static void relay_uncount(const struct session *session)
{
    struct server *server = relay_server(session);

    if (server && session->reads && server->readers > 0)
        server->readers--;
    session->relay->placed[session->reads] -= session->server != NULL;
}

static void relay_drop_server(struct session *session)
{
    relay_uncount(session);
    session_drop_server(session);
    session->relay->hurry(session->relay->ctx);
}

static void relay_close(struct session *session)
{
    struct relay *relay = session->relay;

    relay_uncount(session);
    if (!session->answered)
        TAILQ_REMOVE(&relay->opening, session, queue);
    else
        relay_note_asking(session, false);
    TAILQ_REMOVE(&relay->all, session, all);
    relay->count--;
    session_free(session);
}

void relay_note_asking(struct session *session, bool asking)
{
    if (session->asking == asking)
        return;
    session->asking = asking;
    session->since_ms = relay_now(session->relay);
    if (asking)
        TAILQ_INSERT_TAIL(&session->relay->asking, session, queue);
    else
        TAILQ_REMOVE(&session->relay->asking, session, queue);
}

/* -- a server for a session --------------------------------------------------------------------------------------- */

/*
 * A cancel request comes on a new connection, and only its session's server knows its key. That server closes the
 * connection without a byte, and so does each other one. So such an opening goes to each server that has readers.
 */
static struct proxy_choice relay_find_unoffered(const struct session *session, const struct proxy_sight *sight)
{
    for (uint32_t i = 0; i < sight->map.member_count; i++) {
        const struct proxy_node *node = &sight->nodes[i];
        const int32_t node_id = sight->map.members[i].node_id;
        if (!(session->offered & 1U << i) && node->readers > 0 && node->connectable && !node->silent)
            return (struct proxy_choice){ node_id, node_id == sight->map.primary };
    }
    return (struct proxy_choice){ 0 };
}

static struct proxy_choice relay_choose(const struct session *session)
{
    struct relay *relay = session->relay;
    const struct proxy_sight *sight = servers_look(relay->servers);
    const struct session *oldest = TAILQ_FIRST(&relay->asking);
    const bool awaited = oldest && relay_now(relay) - oldest->since_ms >= LONG_ASKING_MS;

    if (relay->max_sessions != 0 && relay->placed[session->reads] >= relay->max_sessions)
        relay->crowded[session->reads] = true;
    if (relay->crowded[session->reads] && session->offered == 0)
        return (struct proxy_choice){ 0 };
    if (!session->reads)
        return (struct proxy_choice){ proxy_route_write(sight), true };
    if (session->offered != 0)
        return relay_find_unoffered(session, sight);
    return proxy_route_read(sight, awaited ? oldest->choice.node_id : 0, relay->turn++);
}

/* The session may be closed afterwards. */
static void relay_send(struct session *session)
{
    struct relay *relay = session->relay;
    const struct proxy_choice choice = relay_choose(session);

    /* Some drivers close a cancel request's connection as soon as they have sent it. */
    const bool abandoned = session->client->ended && relay_now(relay) - session->accepted_ms >= CONNECT_MS;
    if (choice.node_id == 0 && (session->offered != 0 || abandoned))
        relay_close(session);
    if (choice.node_id == 0)
        return;
    struct server *server = servers_row(relay->servers, choice.node_id);
    const struct proxy_ip listed = servers_begin(relay->servers, server);
    const struct proxy_ip ip = sockets_guard_loopback(session->client->fd, &listed);
    if (ip.length == 0) {
        relay_close(session);
        return;
    }
    const struct endpoint to = place_endpoint(&server->place, &ip);
    const int fd = sockets_connect(&to);
    session->server = fd < 0 ? NULL : session_new_side(session, relay->servers->loop, fd);
    if (!session->server) {
        servers_fail(relay->servers, server);
        return;
    }
    session->choice = choice;
    session->since_ms = relay_now(relay);
    server->readers += session->reads;
    relay->placed[session->reads]++;
    session_open(session);
}

/* The present server has nothing to say to this session. */
static void relay_offer_next(struct session *session)
{
    const struct proxy_map *map = &session->relay->servers->sight.map;
    const struct proxy_member *member = proxy_map_member(map, session->choice.node_id);

    if (!session->reads || !member) {
        relay_close(session);
        return;
    }
    session->offered |= 1U << (member - map->members);
    relay_drop_server(session);
    relay_send(session);
}

static void relay_take_answer(struct session *session)
{
    struct relay *relay = session->relay;

    TAILQ_REMOVE(&relay->opening, session, queue);
    session->answered_ms = relay_now(relay);
    if (session->choice.as_primary)
        relay->served_ms = session->answered_ms;
    if (proxy_route_ends(&relay->servers->sight, session->choice))
        relay_close(session);
}

void relay_take(struct session *session, enum session_event event)
{
    struct relay *relay = session->relay;
    struct server *server = relay_server(session);

    if (event == SESSION_REFUSED && server)
        servers_fail(relay->servers, server);
    if (event == SESSION_SPOKE) {
        relay->hurry(relay->ctx);
        relay_send(session);
    } else if (event == SESSION_CONNECTED) {
        if (server)
            servers_succeed(server);
    } else if (event == SESSION_ANSWERED) {
        relay_take_answer(session);
    } else if (event == SESSION_OVER || (event == SESSION_RESET && ++session->resets > RESETS_MAX)) {
        relay_close(session);
    } else if (event == SESSION_DISMISSED) {
        relay_offer_next(session);
    } else {
        relay_drop_server(session);
    }
}

/* -- all sessions ------------------------------------------------------------------------------------------------- */

void relay_open(struct relay *relay)
{
    TAILQ_INIT(&relay->all);
    TAILQ_INIT(&relay->opening);
    TAILQ_INIT(&relay->asking);
}

struct session *relay_add(struct relay *relay, int fd, bool reads)
{
    if (relay->count >= relay->capacity) {
        relay->denied++;
        (void)close(fd);
        return NULL;
    }
    struct session *session = memory_new(sizeof *session);
    *session = (struct session){ .relay = relay, .reads = reads, .accepted_ms = relay_now(relay) };
    session->client = session_new_side(session, relay->servers->loop, fd);
    if (!session->client) {
        free(session);
        return NULL;
    }
    TAILQ_INSERT_TAIL(&relay->all, session, all);
    TAILQ_INSERT_TAIL(&relay->opening, session, queue);
    relay->count++;
    session_watch(session);
    return session;
}

bool relay_attach(struct session *session, int server_fd, struct proxy_choice choice)
{
    session->server = session_new_side(session, session->relay->servers->loop, server_fd);
    if (!session->server) {
        relay_close(session);
        return false;
    }
    session->choice = choice;
    session->connected = session->answered = true;
    session->relay->placed[session->reads]++;
    TAILQ_REMOVE(&session->relay->opening, session, queue);
    return true;
}

uint32_t relay_sweep(struct relay *relay)
{
    struct servers *servers = relay->servers;
    struct session *next;
    uint32_t closed = 0;

    for (struct session *session = TAILQ_FIRST(&relay->all); session; session = next) {
        next = TAILQ_NEXT(session, all);
        if (!session->answered || !proxy_route_ends(&servers->sight, session->choice))
            continue;
        relay_drop_server(session);
        relay_close(session);
        closed++;
    }
    for (struct server *server = servers->rows; server < servers->rows + MEMBERS_MAX; server++)
        server->readers = 0;
    for (struct session *session = TAILQ_FIRST(&relay->all); session; session = TAILQ_NEXT(session, all))
        if (session->reads && relay_server(session))
            relay_server(session)->readers++;
    return closed;
}

/* The session may be closed afterwards. A server that has accepted it may take any time, as on a direct connection. */
static void relay_move_on(struct session *session)
{
    struct relay *relay = session->relay;
    const uint64_t now_ms = relay_now(relay);
    const bool slow = session->server && now_ms - session->since_ms >= CONNECT_MS;

    if (slow && !session->connected) {
        relay_take(session, SESSION_REFUSED);
    } else if (slow && session->offered != 0) {
        relay_offer_next(session);
        return;
    } else if (session->server && session->offered == 0 &&
               !proxy_route_stands(&relay->servers->sight, session->choice)) {
        relay_drop_server(session);
    }
    if (session->server)
        return;
    if (now_ms - session->accepted_ms >= relay->wait_limit_ms) {
        relay->expired += session->opening.length > 0;
        relay_close(session);
    } else if (session->opening.length > 0) {
        relay_send(session);
    }
}

bool relay_turn(struct relay *relay)
{
    struct session *next;

    relay->crowded[false] = relay->crowded[true] = false;
    for (struct session *session = TAILQ_FIRST(&relay->opening); session; session = next) {
        next = TAILQ_NEXT(session, queue);
        relay_move_on(session);
    }
    return !TAILQ_EMPTY(&relay->opening);
}

bool relay_count(const struct relay *relay, struct proxy_report *report)
{
    bool young = false;

    report->writing = report->reading = report->waiting = 0;
    for (const struct session *session = TAILQ_FIRST(&relay->all); session; session = TAILQ_NEXT(session, all)) {
        ++*(!session->answered ? &report->waiting : session->reads ? &report->reading : &report->writing);
        young = young || (session->answered && session->choice.as_primary &&
                          relay_now(relay) - session->answered_ms < PROXY_LOGIN_MS);
    }
    return young;
}
