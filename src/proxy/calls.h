/* calls.h - keeps a link to each member's daemon, and takes their news into the proxy's sight. */
#ifndef RAFTMGR_PROXY_CALLS_H
#define RAFTMGR_PROXY_CALLS_H

#include "net/net_link.h"
#include "proxy/config.h"
#include "proxy/servers.h"

#define CALLS_MAX (3 * MEMBERS_MAX) /* the members, the setting nodes, and those of a new invitation */

struct call {
    struct calls *calls;
    char address[ADDRESS_SIZE]; /* "": this row is free */
    struct place place;
    struct net_link link;
    struct proxy_ip dialled;
    uint32_t failures; /* each one moves on to the next address of the name */
    uint32_t refusals; /* in a row */
    uint64_t next_ms;
    bool heard;   /* `news` came by the present link */
    bool ended;   /* a link has ended, or the name has no address */
    bool foreign; /* at that end, it belonged to another cluster */
    bool silent;  /* at that end, the host did not answer */
    struct proxy_news news;
    uint32_t news_sum;
    char problem[2 * TEXT_SIZE]; /* why it has ended */
};

/* The owner fills in the first four fields, which are borrowed, and may set `invitation_sum`. */
struct calls {
    const struct proxy_config *config;
    struct servers *servers;
    void (*changed)(void *ctx); /* the sight may have changed */
    void *ctx;
    uint32_t invitation_sum; /* of the last invitation that has led to news. Another one is believed besides the map */
    struct net *net;
    bool disagree;          /* the nodes of the configuration report different clusters, and none was chosen before */
    uint64_t void_since_ms; /* see proxy_route_voids(); 0: the map is not in doubt */
    struct call rows[CALLS_MAX];
};

int calls_open(struct calls *calls, struct err *err);
/* Makes the links that are due. Returns whether one is missing. */
bool calls_turn(struct calls *calls);
void calls_report(struct calls *calls, const struct proxy_report *report);
bool calls_hear_any(const struct calls *calls);
/* Why no daemon is heard, for people. */
void calls_explain(const struct calls *calls, char *ret_text, size_t size);

#endif
