/* self_signed.h - a key and a certificate for a PostgreSQL server that has none. */
#ifndef RAFTMGR_NET_SELF_SIGNED_H
#define RAFTMGR_NET_SELF_SIGNED_H

#include "base/buf.h"
#include "base/err.h"

/* Appends both as PEM. The key is on P-256, because channel binding has no digest for Ed25519, which members use. */
[[nodiscard]] int self_signed_make(const char *name, struct buf *ret, struct err *err);

/* The file has a certificate and its key. */
[[nodiscard]] bool self_signed_is_whole(const char *path);

#endif
