/* proxy_view.h - what a member tells its proxies, and what the status says of them. */
#ifndef RAFTMGR_VIEW_PROXY_VIEW_H
#define RAFTMGR_VIEW_PROXY_VIEW_H

#include "core/proxy/news.h"
#include "member/manager.h"

#define PROXIES_MAX 256 /* links of proxies to one daemon */

struct proxy_guest {
    struct proxy_report report; /* the newest; instance 0: there is none */
    char host[NAME_SIZE];       /* the IP address from which it calls */
};

/* From the applied state. It has no authorities yet. */
void proxy_view_map(const struct cluster *cluster, struct proxy_map *ret_map);
/* Updates `writes` and `lost` of the claim that this member has made last. */
void proxy_view_claim(const struct manager *manager, int64_t now_us, struct proxy_claim *claim);

/* Each proxy once, in the order of names. Those with the same name and host are added up. guests may be NULL. */
uint32_t proxy_view_list(const struct proxy_guest guests[PROXIES_MAX], struct proxy_guest ret_list[PROXIES_MAX]);

#endif
