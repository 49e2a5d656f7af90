/*
 * server.h - answers HTTP requests: health checks (checks.h), metrics (metrics.h), and the status as JSON. It reads and
 * changes nothing.
 *
 * Strangers may connect as often as they like. Nothing here blocks, and the work of a turn is bounded, so that clients
 * cannot delay the daemon's loop, which renews the lease. The limits are in server.c.
 */
#ifndef RAFTMGR_HTTP_SERVER_H
#define RAFTMGR_HTTP_SERVER_H

#include <uv.h>

#include "base/err.h"
#include "base/secret.h"
#include "view/status.h"

struct http_server;

struct http_login {
    bool required;
    char password[SECRET_TEXT_MAX]; /* padded with zeros. If it is empty, every login is refused */
};

struct http_config {
    const char *listen; /* host:port */
    /* If set, the new server shares this one's socket, so that no client is refused. The caller then closes it. */
    const struct http_server *predecessor;
    const char *chain, *key;        /* PEM texts that outlive the server, or NULL for plain HTTP */
    const struct http_login *login; /* borrowed, and read at each request; may be NULL */
    void *ctx;
    /* Calls http_server_turn() soon. */
    void (*wake)(void *ctx);
    void (*facts)(void *ctx, int64_t now_us, struct status_facts *ret_facts);
};

/* Listens. ERR_CONFIG, ERR_SYSTEM, or ERR_REFUSED if the library rejects the certificate. A host name is looked up,
 * which may block. On failure *ret_server stays NULL. */
int http_server_open(struct http_server **ret_server, uv_loop_t *loop, const struct http_config *config,
                     struct err *err);
/* Call after every turn of the manager: answers the requests that have come. Accepts NULL. */
void http_server_turn(struct http_server *server);
/* The same for the lease thread, while the loop waits for a disk. Accepts NULL. */
void http_server_keep_up(struct http_server *server);
/* Disconnects all clients. The memory is freed when the loop has closed the handles. Accepts NULL. */
void http_server_close(struct http_server *server);

#endif
