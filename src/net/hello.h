/*
 * hello.h - the first frame of a dialler and the acceptor's answer, as bytes.
 *
 * Everything after TLS is in frames: a u32 length, little endian, and so many bytes. The hello has a version, so that a
 * newer node can refuse an older one, or support it.
 */
#ifndef RAFTMGR_NET_HELLO_H
#define RAFTMGR_NET_HELLO_H

#include "base/buf.h"
#include "net/net.h"

#define HELLO_VERSION 1
#define HELLO_VERSION_APART 2 /* the same fields: see net_keep_apart() */
#define HELLO_BYTES_MAX 1024  /* of either frame, without its length */

/* Appends a hello for the member wanted_id (0: for any member). */
void hello_encode(struct buf *buf, const struct net_hello *hello, uint64_t wanted_id);
/* ERR_CONFIG: no hello of raftmgr, another version, or damaged. */
int hello_decode(struct net_hello *ret_hello, uint64_t *ret_wanted_id, const uint8_t *bytes, size_t length,
                 struct err *err);

/* HELLO_DOUBTED: refused for its key or certificate. */
enum hello_answer { HELLO_REFUSED = 0, HELLO_WELCOME = 1, HELLO_EXPELLED = 2, HELLO_DOUBTED = 3 };

/* Appends an answer, with the reason of a refusal. */
void hello_answer_encode(struct buf *buf, enum hello_answer answer, const char *reason);
/* 0: welcome. ERR_REFUSED with the acceptor's reason. ERR_STALE: refused, since the dialler is no member any more.
 * ERR_NOT_FOUND: doubted. ERR_CONFIG: damaged. */
int hello_answer_decode(const uint8_t *bytes, size_t length, struct err *err);

#endif
