/*
 * handover.h - gives a text to a node that waits for its first start, on the connection of its greeting (peers.h).
 *
 * Both sides have the same secret. Each of the three lines is encrypted with it, and bound to the random bytes of the
 * line before, so a recorded line is of no use:
 *
 *     caller: random bytes     node: random bytes     caller: the text
 */
#ifndef RAFTMGR_CONTAINER_HANDOVER_H
#define RAFTMGR_CONTAINER_HANDOVER_H

#include "base/err.h"
#include "base/key.h"

#define HANDOVER_BYTES_MAX 4096

enum handover_purpose { HANDOVER_INVITATION, HANDOVER_CREATION };

struct handover {
    struct key_seed key;
    struct key_seed last; /* the random bytes that the next line is bound to */
};

int handover_begin(struct handover *ret, const char *secret_file, enum handover_purpose purpose, struct err *err);

/* The caller's side. False: the node does not wait for such a text, or has another secret. */
bool handover_offer(struct handover *handover, int fd);
bool handover_send(const struct handover *handover, int fd, const char *text);

/* The node's side. ERR_NOT_FOUND: the caller offers nothing. ERR_REFUSED: it has another secret. */
int handover_receive(struct handover handover, int fd, struct buf *ret_text, struct err *err);

#endif
