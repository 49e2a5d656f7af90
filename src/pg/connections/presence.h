/* presence.h - whether one of this host's network cards has an address. */
#ifndef RAFTMGR_PG_CONNECTIONS_PRESENCE_H
#define RAFTMGR_PG_CONNECTIONS_PRESENCE_H

enum presence { PRESENCE_UNKNOWN, PRESENCE_HERE, PRESENCE_ELSEWHERE };

/* Judges the host of "host:port". A wildcard is unknown. A name is looked up, which may take seconds. */
enum presence presence_find(const char *host_and_port);

#endif
