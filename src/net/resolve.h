/*
 * resolve.h - finds the socket addresses of host names. A dead name server does not stop the cluster.
 *
 * Lookups run in libuv's thread pool, which libraft's disk writes need too. So at most LOOKUPS_MAX run at a time, and
 * results are remembered. A remembered address is used for RESOLVE_FRESH_MS without a new lookup. It is also used
 * later, when a new lookup is slow or fails.
 */
#ifndef RAFTMGR_NET_RESOLVE_H
#define RAFTMGR_NET_RESOLVE_H

#include "net/address.h"

#include <uv.h>

#define RESOLVED_MAX 64
#define LOOKUPS_MAX 2
#define RESOLVE_FRESH_MS 30000
#define RESOLVE_PATIENCE_MS 1000

struct resolved {
    unsigned count;
    bool more; /* the name has further addresses */
    struct {
        struct sockaddr_storage socket;
        socklen_t length;
    } entries[RESOLVED_MAX];
};

struct resolver;
struct lookup;

/* Keeps the first addresses of an answer of the name service. */
void resolved_take(struct resolved *resolved, const struct addrinfo *found);

struct resolver *resolver_new(uv_loop_t *loop);
/* Frees the resolver. Pending lookups end by themselves, and their done is not called. */
void resolver_free(struct resolver *resolver);

/* Finds the addresses without a lookup: of a literal, or of a remembered name. fresh_only: only if the lookup was
 * recent. */
bool resolver_known(const struct resolver *resolver, const struct address *address, bool fresh_only,
                    struct resolved *ret_resolved);
/* The remembered addresses did not work: the next connection needs a new lookup. */
void resolver_doubt(struct resolver *resolver, const struct address *address);

/* Remembers a number that an earlier start has found. */
void resolver_recall(struct resolver *resolver, const struct address *address, const struct address *number);
/* The remembered addresses are being used: if they are from an earlier start, the name is looked up meanwhile. */
void resolver_confirm(struct resolver *resolver, const struct address *address);

/* Starts a lookup. done is called later; without a result, resolved is NULL and reason says why. Returns NULL when
 * too many lookups are pending. */
struct lookup *lookup_start(struct resolver *resolver, const struct address *address,
                            void (*done)(void *ctx, const struct resolved *resolved, const char *reason), void *ctx);
/* Cancels the call of done. The result is still remembered. */
void lookup_forget(struct lookup *lookup);

#endif
