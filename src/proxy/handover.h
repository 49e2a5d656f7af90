/*
 * handover.h - passes the sessions from one run of the proxy to the next, so that a restart ends none.
 *
 * All of it travels as one descriptor: a Unix socket in whose queue lie the sockets, and a file in memory that
 * describes them. The next run inherits it, or gets it from systemd's store. Closing it closes all sessions.
 */
#ifndef RAFTMGR_PROXY_HANDOVER_H
#define RAFTMGR_PROXY_HANDOVER_H

#include "proxy/listeners.h"

struct handover {
    struct buf text;
    struct cursor from;
    int *fds;
    size_t count, used;
};

/* Returns that descriptor, or a negative code. The sessions stay as they are, and must not go on beside the next run.
 */
int handover_pack(const struct listeners *listeners, const struct relay *relay, struct err *err);

/* Empties and closes the descriptor, and returns the map of the last run. */
int handover_open(struct handover *handover, int fd, struct proxy_map *ret_map, struct err *err);
/* Takes the listeners, and the sessions if the proxy still follows that cluster. */
void handover_unpack(struct handover *handover, struct listeners *listeners, struct relay *relay, bool same_cluster);
/* Closes what was not taken. */
void handover_release(struct handover *handover);

#endif
