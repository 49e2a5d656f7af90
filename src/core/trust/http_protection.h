/*
 * http_protection.h - compares the TLS and the login of this node's HTTP port with those of the other members.
 *
 * The port can be a setting of the cluster, but its files belong to each node, so a node that joins would open it
 * without them. Until such a node has been as protected as the others once, it keeps the port closed if it lacks TLS.
 * If it only lacks the login, it refuses all logins, because load balancers still need its health checks. Any other
 * node only gets a note, because operators turn TLS on one node after the other.
 */
#ifndef RAFTMGR_CORE_TRUST_HTTP_PROTECTION_H
#define RAFTMGR_CORE_TRUST_HTTP_PROTECTION_H

#include "core/settings/settings.h"

/* The bits are part of the messages between members. Without the first one, nothing is known. */
enum { HTTP_KNOWN = 1, HTTP_TLS = 2, HTTP_LOGIN = 4, HTTP_NO_PORT = 8, HTTP_NEW = 16 };

struct http_peer {
    const char *name;
    bool is_witness;
    uint32_t protection; /* from its last report, however old */
};

struct http_comparison {
    const struct settings *settings;
    bool is_new;     /* it has joined, and has not been as protected as the others yet */
    bool is_current; /* it has applied the log, so the fields below describe the present cluster */
    bool has_waited; /* each running member has had time to report since then */
    uint32_t peer_count;
    struct http_peer peers[MEMBERS_MAX];
};

struct http_verdict {
    bool is_new; /* it still is */
    bool closes; /* the port must not be opened */
    bool locks;  /* the port must refuse all logins */
    char problem[TEXT_SIZE], note[TEXT_SIZE];
};

/* Returns the bits that these settings ask for. An unusable file counts too, because it never exposes the port. */
uint32_t http_protection_of(const struct settings *settings);
struct http_verdict http_protection_judge(const struct http_comparison *comparison);

#endif
