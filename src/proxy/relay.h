/* relay.h - all sessions of the proxy: which server each one gets, and when it waits, moves or ends. */
#ifndef RAFTMGR_PROXY_RELAY_H
#define RAFTMGR_PROXY_RELAY_H

#include "proxy/servers.h"
#include "proxy/session.h"

#define RELAY_SESSIONS_MAX 30000

TAILQ_HEAD(session_list, session);

/* The owner fills in the first six fields. */
struct relay {
    struct servers *servers;
    uint64_t wait_limit_ms;
    uint32_t capacity;        /* further sessions are closed */
    uint32_t max_sessions;    /* of each address, with a server. Further ones wait; 0: none does */
    void (*hurry)(void *ctx); /* relay_turn() is needed soon */
    void *ctx;
    uint32_t count;
    struct session_list all;
    struct session_list opening; /* not answered yet, oldest first */
    struct session_list asking;  /* sessions for reads whose last bytes went to the server, oldest first */
    uint32_t placed[2];          /* sessions with a server, for writes and for reads */
    bool crowded[2];             /* one waits because of max_sessions, so a new one does not pass it */
    uint32_t turn;
    uint64_t served_ms; /* when a primary has last answered a new session */
    uint32_t expired,
        denied; /* sessions since the owner has last cleared these: after the limit; beyond the capacity */
};

void relay_open(struct relay *relay);
/* Takes a client's descriptor. NULL: it is closed. */
struct session *relay_add(struct relay *relay, int fd, bool reads);
/* Makes a new session one that a server has answered. Takes that descriptor. False: the session is closed. */
bool relay_attach(struct session *session, int server_fd, struct proxy_choice choice);

/* Closes the sessions that the sight ends, and returns their number. Call it when the sight has changed. */
uint32_t relay_sweep(struct relay *relay);
/* Moves the sessions on that have no answer yet. Returns whether any is left. */
bool relay_turn(struct relay *relay);
/* Sets the numbers of sessions. Returns whether a session with the primary may still be logging in. */
bool relay_count(const struct relay *relay, struct proxy_report *report);

#endif
