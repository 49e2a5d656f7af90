/* server_address.c - getaddrinfo beside the loop. See server_address.h. */
#include "pg/connections/server_address.h"

#include <ctype.h>
#include <errno.h>
#include <netdb.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/memory.h"
#include "base/text.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/postmaster.h"

#define RESTART_US (5 * INT64_C(1000000))
#define PATIENCE_US INT64_C(1000000) /* for a first answer; a name service that is down takes ten seconds */

static void server_address_set(struct server_address *address, const char *number)
{
    (void)text_copy(address->target.hostaddr, sizeof address->target.hostaddr, number);
    address->target.unresolved = false;
}

/* While the name service does not answer, the address comes from postmaster.pid. */
static void server_address_from_postmaster(struct server_address *address)
{
    struct postmaster_file file;

    if (!postmaster_read(address->data_directory, &file) || !file.listen_address[0])
        return; /* the server does not listen yet, or has no TCP address */
    bool any = strcmp(file.listen_address, "*") == 0 || strcmp(file.listen_address, "0.0.0.0") == 0;
    server_address_set(address, any || !conninfo_is_numeric(file.listen_address) ? "127.0.0.1" : file.listen_address);
    (void)text_copy(address->guessed, sizeof address->guessed, address->target.hostaddr);
}

/* Asks the kernel whether a program of this host listens there. */
static enum listening server_address_ask_kernel(const char *number, uint16_t port)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV };
    const int on = 1;
    struct addrinfo *found = NULL;

    if (getaddrinfo(number, label_of("%u", port).text, &hints, &found) != 0)
        return LISTENING_UNKNOWN;
    int fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    enum listening listening = fd < 0 && errno == EAFNOSUPPORT ? LISTENING_NO_ADDRESS : LISTENING_UNKNOWN;
    if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0)
        listening = bind(fd, found->ai_addr, found->ai_addrlen) == 0 ? LISTENING_NOT
                    : errno == EADDRINUSE                            ? LISTENING_YES
                    : errno == EADDRNOTAVAIL                         ? LISTENING_NO_ADDRESS
                                                                     : LISTENING_UNKNOWN;
    if (fd >= 0)
        (void)close(fd);
    freeaddrinfo(found);
    return listening;
}

enum listening server_address_find_listener(const struct server_address *address)
{
    enum listening best = LISTENING_NO_ADDRESS;

    if (!address->host[0])
        return server_address_ask_kernel(address->target.hostaddr, address->port);
    if (address->known_count == 0 || address->doubtful)
        return LISTENING_UNKNOWN;
    for (unsigned i = 0; i < address->known_count; i++) {
        enum listening one = server_address_ask_kernel(address->known[i], address->port);
        if (one == LISTENING_YES)
            return one;
        if (one != LISTENING_NO_ADDRESS && best != LISTENING_UNKNOWN)
            best = one;
    }
    return best;
}

/* Takes the first address at which the local server listens. Otherwise keeps the present one, or takes the next. */
static void server_address_choose(struct server_address *address, bool next)
{
    struct postmaster_file file;
    bool local = address->known_count > 1 && address->data_directory && postmaster_read(address->data_directory, &file);
    unsigned chosen = 0;

    for (unsigned i = 0; i < address->known_count; i++) {
        if (local && server_address_ask_kernel(address->known[i], file.port) == LISTENING_YES) {
            chosen = i;
            break;
        }
        if (strcmp(address->known[i], address->target.hostaddr) == 0)
            chosen = (i + next) % address->known_count;
    }
    if (address->known_count > 0)
        server_address_set(address, address->known[chosen]);
}

void server_address_take(struct server_address *address, const struct addrinfo *found)
{
    unsigned count = 0;

    for (const struct addrinfo *at = found; at; at = at->ai_next)
        count++;
    char(*known)[SERVER_NUMBER_SIZE] = memory_new((count + 1) * sizeof *known);
    for (count = 0; found; found = found->ai_next)
        count +=
            getnameinfo(found->ai_addr, found->ai_addrlen, known[count], sizeof *known, NULL, 0, NI_NUMERICHOST) == 0;
    address->doubtful = count == 0;
    if (count == 0) {
        free(known);
        return;
    }
    free(address->known);
    address->known = known;
    address->known_count = count;
    server_address_choose(address, address->data_directory != NULL);
}

static void server_address_resolved(uv_getaddrinfo_t *request, int status, struct addrinfo *found)
{
    struct server_address *address = request->data;

    if (!address) { /* ended meanwhile */
        uv_freeaddrinfo(found);
        free(request);
        return;
    }
    address->request = NULL;
    address->resolved_at_us = clock_boot_us();
    server_address_take(address, status == 0 ? found : NULL);
    server_address_guess(address);
    uv_freeaddrinfo(found);
    free(request);
    if (address->resolved)
        address->resolved(address->ctx);
    pool_remove(address->pool);
}

static void server_address_resolve(struct server_address *address)
{
    struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    uv_getaddrinfo_t *request = calloc(1, sizeof *request);

    if (!request)
        return;
    request->data = address;
    if (uv_getaddrinfo(address->pool->loop, request, server_address_resolved, address->host, NULL, &hints) != 0) {
        free(request);
        return;
    }
    address->request = request;
    address->asked_at_us = clock_boot_us();
    pool_add(address->pool);
}

int server_address_begin(struct server_address *address, const char *conninfo, const char *passfile, struct err *err)
{
    struct conninfo_facts facts;

    int failed = conninfo_read(conninfo, &facts, err);
    if (failed)
        return failed;
    if (facts.several)
        return err_set(err, ERR_CONFIG, "conninfo names several hosts: it must name this node's PostgreSQL alone");
    if (facts.service[0] && !facts.host[0] && !facts.hostaddr[0])
        return err_set(err, ERR_CONFIG,
                       "conninfo names a service ('%s'), which other hosts may not know: name the host", facts.service);
    if (!facts.host[0] && !facts.hostaddr[0])
        conninfo_default("host", facts.host, sizeof facts.host);
    if (!facts.port[0])
        conninfo_default("port", facts.port, sizeof facts.port);
    address->port = (uint16_t)strtoul(facts.port, NULL, 10);
    (void)text_copy(address->target.conninfo, sizeof address->target.conninfo, conninfo);
    (void)text_copy(address->target.passfile, sizeof address->target.passfile, passfile);
    const char *number = facts.hostaddr[0] ? facts.hostaddr : facts.host;
    if (conninfo_is_numeric(number)) {
        if (isxdigit((unsigned char)number[0]) || number[0] == ':') /* else it is a socket */
            server_address_set(address, number);
        return 0;
    }
    (void)text_copy(address->host, sizeof address->host, facts.host);
    address->target.unresolved = true;
    server_address_resolve(address);
    return 0;
}

bool server_address_is_awaited(struct server_address *address)
{
    bool asked = address->request && clock_boot_us() - address->asked_at_us < PATIENCE_US;

    if (address->target.unresolved && !asked)
        server_address_guess(address);
    return address->target.unresolved && asked;
}

void server_address_guess(struct server_address *address)
{
    if (address->target.unresolved && address->data_directory)
        server_address_from_postmaster(address);
}

void server_address_renew(struct server_address *address)
{
    server_address_choose(address, !address->data_directory);
    if (address->host[0] && !address->request && clock_boot_us() - address->resolved_at_us >= RESTART_US)
        server_address_resolve(address);
}

void server_address_end(struct server_address *address)
{
    uv_getaddrinfo_t *request = address->request;

    address->resolved = NULL;
    free(address->known);
    address->known = NULL;
    address->known_count = 0;
    if (!request)
        return;
    /* A lookup that runs cannot be cancelled. It ends by itself, and its owner does not wait for it. */
    request->data = address->request = NULL;
    (void)uv_cancel((uv_req_t *)request);
    pool_remove(address->pool);
}
