/* proxy_users.h - the list of users for the proxy's PgBouncer (its auth_file), which has their passwords or verifiers.
 */
#ifndef RAFTMGR_CLI_SETUP_PROXY_USERS_H
#define RAFTMGR_CLI_SETUP_PROXY_USERS_H

#include "base/buf.h"
#include "base/err.h"

#define PROXY_USERS_BYTES_MAX (16u << 20)

/*
 * Appends the lines of a list as PgBouncer reads them, without comments, blanks and a byte order mark. ERR_CONFIG names
 * a line, and never quotes it.
 */
int proxy_users_tidy(const char *text, struct buf *ret_text, struct err *err);
/* Root gives the proxy's group such a copy. Sets *ret_changed if that differs from the former one. */
int proxy_users_copy(const char *from, const char *to, bool *ret_changed, struct err *err);

#endif
