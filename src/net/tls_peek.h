/* tls_peek.h - looks at what waits on a TLS connection of libpq, and leaves it there. */
#ifndef RAFTMGR_NET_TLS_PEEK_H
#define RAFTMGR_NET_TLS_PEEK_H

#include <sys/types.h>

#include "base/base.h"

/*
 * ssl: of PQsslStruct(). Returns as recv() with MSG_PEEK does: 0 at the end, and -1 with EAGAIN if nothing waits.
 * ENOSYS: libpq's library for TLS cannot be reached.
 */
[[nodiscard]] ssize_t tls_peek(void *ssl, void *bytes, int size);

#endif
