/* stall.h - whether a primary hangs, and whether its clients commit. */
#ifndef RAFTMGR_CORE_NODE_FACTS_STALL_H
#define RAFTMGR_CORE_NODE_FACTS_STALL_H

#include "core/node/state/view.h"
#include "core/words/wait.h"

/* For how long the primary's clients have had to wait, slow disk or not; 0: they do not. */
int64_t stall_waited_us(const struct node_view *view, int64_t now_us);
/* Until when a server that hangs is left alone, if its present signs of progress go on without a commit. */
struct wait stall_find_wait(const struct node_view *view, const struct cluster *cluster, int64_t now_us);
/* The server hangs, and that wait is over. */
bool stall_is_overdue(const struct node_view *view, const struct cluster *cluster, int64_t now_us);
/* Whether this primary may itself be the reason why a synchronous standby confirms nothing. */
enum primary_doubt stall_find_doubt(const struct node_view *view, const struct cluster *cluster, int64_t now_us);
/* A client has committed since this moment, and within stall_timeout. */
bool stall_clients_commit(const struct node_view *view, const struct cluster *cluster, int64_t since_us,
                          int64_t now_us);

#endif
