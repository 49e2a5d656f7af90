/*
 * server_address.h - how to connect to the local server, with its host name as an address: libpq would resolve the name
 * itself, and the loop would wait for that.
 */
#ifndef RAFTMGR_PG_CONNECTIONS_SERVER_ADDRESS_H
#define RAFTMGR_PG_CONNECTIONS_SERVER_ADDRESS_H

#include "base/err.h"
#include "core/server/instance.h"
#include "pg/connections/conn.h"
#include "pg/connections/own_server.h"

#define SERVER_NUMBER_SIZE (INET6_ADDRSTRLEN + 16)

struct server_address {
    /* Set by the caller. */
    struct pool *pool;
    const char *data_directory; /* its postmaster.pid names an address while the name service does not answer; NULL: it
                                   is another host's server */
    void (*resolved)(void *ctx);
    void *ctx;

    struct conn_target target;         /* for conn_open() */
    struct own_server own;             /* the target points here if it must be this node's own server */
    char host[CONNINFO_SIZE];          /* the name to be resolved; empty: none */
    char (*known)[SERVER_NUMBER_SIZE]; /* its addresses; the target has one of them */
    unsigned known_count;
    bool doubtful;              /* the name service did not answer the last time */
    char guessed[ADDRESS_SIZE]; /* what postmaster.pid has named in place of it; "": nothing */
    uint16_t port;
    uv_getaddrinfo_t *request; /* under way */
    int64_t asked_at_us;
    int64_t resolved_at_us;
};

/* Sets the target. If its host is a name, begins to resolve it. Until an address is known, the target is marked as
 * unresolved and no connection is tried. ERR_CONFIG: several hosts, or a service without one. */
int server_address_begin(struct server_address *address, const char *conninfo, const char *passfile, struct err *err);
/* Replaces the known addresses by an answer of the name service, unless that is empty. */
void server_address_take(struct server_address *address, const struct addrinfo *found);
/* True while a first answer is worth waiting for. After that the address comes from the running server's
 * postmaster.pid. */
bool server_address_is_awaited(struct server_address *address);
/* Takes the address from postmaster.pid at once, for a connection that cannot wait for the name service. */
void server_address_guess(struct server_address *address);
/* For use after a failed connection, since the address may have changed. Goes on to another address of the
 * name, as libpq would, and resolves the name again, at most every few seconds. */
void server_address_renew(struct server_address *address);
/* Whether a program of this host listens at one of the addresses. Sends nothing, so no firewall changes the answer. */
enum listening server_address_find_listener(const struct server_address *address);
void server_address_end(struct server_address *address);

#endif
