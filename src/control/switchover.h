/* switchover.h - what others need of the request in requests/switchover.c, and its words for the conditions. */
#ifndef RAFTMGR_CONTROL_SWITCHOVER_H
#define RAFTMGR_CONTROL_SWITCHOVER_H

#include "control/request.h"
#include "core/host/warmth.h"
#include "core/operate/conditions.h"

/*
 * Begins a switchover to the best standby, for a host that shuts down: the last trial connections count. The caller has
 * set `control` and `send`. False: there is no memory for it.
 */
bool switchover_begin_in_hurry(struct request *request, int64_t timeout_ms, int64_t now_us);

/* Tells the client each condition, and whether it is met. */
void switchover_tell_conditions(struct request *request, const struct conditions *conditions);
/* Tells the client what the switchover would change, although it is no reason to refuse it. */
void switchover_warn(struct request *request, const struct sight *sight, const struct member *from,
                     const struct member *to);

struct switchover_warmth {
    struct warm_wait wait;
    bool told;
    bool waited; /* for so long that the checks are outdated */
};

/* switchover_warmth.c. True: the request waits for the target's cache, for at most limit_s. */
bool switchover_awaits_warmth(struct request *request, struct switchover_warmth *warmth, int32_t to_id,
                              int32_t limit_s);
/* Tells a dry run that the switchover would wait. */
void switchover_tell_warmth(struct request *request, const struct member *to);

/* requests/switchover_losses.c. The losses that the argument or the cluster accepts. False: the request is refused. */
bool switchover_read_accepted(struct request *request, const char *accept, uint32_t *ret_accepted);
/* True: the request waits, because the primary has not looked for unlogged tables since this round of trials began. */
bool switchover_awaits_search(struct request *request, uint64_t round, uint32_t accepted);
/* True: the request is refused for a loss that is not accepted. */
bool switchover_refuse_losses(struct request *request, const struct member *to, uint32_t accepted, bool dry_run);

#endif
