/*
 * http_keeper.h - opens the HTTP server of the setting http_listen. If its address cannot be used yet, the keeper tries
 * again: another program may have the port, or the host may get the address later. `rmctl status` shows the reason.
 *
 * It reads the certificate and the password at each reload, and repeatedly while one of them is unusable. A bad file
 * never makes the port less secure, and has no effect outside HTTP. It warns before the certificate in use expires.
 */
#ifndef RAFTMGR_DAEMON_HTTP_KEEPER_H
#define RAFTMGR_DAEMON_HTTP_KEEPER_H

#include "control/control.h"
#include "core/problems/ends.h"
#include "http/server.h"
#include "net/http_certificate.h"

/* The owner fills in the first three fields, which are borrowed. */
struct http_keeper {
    uv_loop_t *loop;
    const struct control *control;
    struct manager *manager;
    struct http_server *server; /* NULL: none is open */
    char listen[ADDRESS_SIZE];  /* the setting that it has taken */
    int64_t tried_at_us;
    int64_t moved_at_us; /* when an open server was closed for another address */
    bool begun, closed;
    bool reload;                         /* set by the owner: the files are read again in the next turn */
    bool withheld;                       /* set by the owner: the port stays closed, whatever the setting says */
    bool locked;                         /* likewise: without a password file, all logins are refused */
    struct http_certificate certificate; /* the one that the server uses */
    struct ends ends;                    /* has only that certificate */
    struct http_login login;
    char problem[TEXT_SIZE]; /* why the address cannot be used */
    char certificate_problem[TEXT_SIZE], login_problem[TEXT_SIZE], expiry_problem[TEXT_SIZE];
};

/* Call after every turn of the manager: opens the server if it is due, and answers requests. Returns when it
 * needs the next turn. */
int64_t http_keeper_turn(struct http_keeper *keeper, int64_t now_us);

/* No server is opened after this. */
void http_keeper_close(struct http_keeper *keeper);

#endif
