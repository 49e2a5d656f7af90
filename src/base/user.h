/*
 * user.h - the one way to change the user of a process (`make one-way`). There is no way back to root, because any
 * library that the other user makes this process load could take it.
 */
#ifndef RAFTMGR_BASE_USER_H
#define RAFTMGR_BASE_USER_H

#include <sys/types.h>

#include "base/err.h"

/*
 * Root takes the real, effective and saved IDs of this user, who is not root, with its groups and its HOME. It loses
 * all capabilities, unless it has set PR_SET_KEEPCAPS. ERR_SYSTEM, with errno EPERM if root may not do so.
 */
int user_become(uid_t user, struct err *err);
/* The same with another group than the user's own. */
int user_become_in_group(uid_t user, gid_t group, struct err *err);
/* The same without groups and HOME. It looks nothing up, so it does not wait for a directory server that is down. */
int user_become_without_groups(uid_t user, struct err *err);

#endif
