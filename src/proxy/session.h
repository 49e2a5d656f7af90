/*
 * session.h - one client's connection, and the bytes between it and its server. Nothing here reads what they mean.
 *
 * A PostgreSQL client speaks first, and then waits. Until the server has sent its first byte, the session keeps the
 * client's bytes, its *opening*. So it can still go to another server, and the client does not notice (relay.h).
 */
#ifndef RAFTMGR_PROXY_SESSION_H
#define RAFTMGR_PROXY_SESSION_H

#include <sys/queue.h>
#include <uv.h>

#include "core/proxy/route.h"

struct relay;

struct side {
    uv_poll_t poll;
    struct session *session;
    int fd;
    int events;
    bool ended;         /* it sends no more */
    bool deaf;          /* it gets no more */
    struct buf pending; /* bytes for it that its socket has not taken */
    size_t taken;       /* of those, by now */
};

struct session {
    struct relay *relay;
    TAILQ_ENTRY(session) all;
    TAILQ_ENTRY(session) queue; /* relay.opening until it is answered; later relay.asking, if `asking` */
    struct side *client;
    struct side *server; /* NULL: the session waits for one */
    bool reads;          /* it has come to the address for reads */
    bool connected, answered, asking;
    struct proxy_choice choice;
    struct buf opening;
    uint64_t accepted_ms;
    uint64_t since_ms; /* of the connection to its server, or later of its asking */
    uint64_t answered_ms;
    uint32_t resets;
    uint32_t offered; /* bits by the map's order: the servers that have closed it without a byte */
};

enum session_event {
    SESSION_SPOKE,     /* it has an opening, and no server */
    SESSION_CONNECTED, /* the server's host has accepted it */
    SESSION_REFUSED,   /* or has not */
    SESSION_RESET,     /* the connection has broken before the server's first byte */
    SESSION_DISMISSED, /* the server has closed it without a byte, as it does after a cancel request */
    SESSION_ANSWERED,
    SESSION_OVER,
};

/* The relay takes each event. It may then drop the server or close the session, except after SESSION_CONNECTED. */
void relay_take(struct session *session, enum session_event event);
/* Bytes of a session for reads have passed to its server, or back. */
void relay_note_asking(struct session *session, bool asking);

/* Takes the descriptor, which does not block. NULL: the loop cannot watch it. */
struct side *session_new_side(struct session *session, uv_loop_t *loop, int fd);
/* Sends the opening to the session's new server. An event may come before it returns. */
void session_open(struct session *session);
/* Waits for what the sides can do next. */
void session_watch(struct session *session);
/* Resets the connection, so that no queued byte reaches that server later. */
void session_drop_server(struct session *session);
/* Closes both sides, and frees the session. */
void session_free(struct session *session);

#endif
