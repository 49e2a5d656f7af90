/* leave.h - what the way back to Patroni would lose. undo.c asks for that before it changes anything. */
#ifndef RAFTMGR_CLI_PATRONI_LEAVE_H
#define RAFTMGR_CLI_PATRONI_LEAVE_H

#include "cli/patroni/move.h"
#include "pg/patroni_server.h"

/* edits.c: stores the state of the files that Patroni writes at `path`, and reports the edits that it would overwrite.
 * config: raftmgr.conf. */
struct path edits_state_path(const struct move *move);
int edits_store(const struct move *move, const char *config, const char *path, struct err *err);
void edits_find_losses(struct move *move, const char *config, const char *path);

/* losses.c: these report further losses of the way back. */
struct login_result {
    const char *server;
    bool is_upstream; /* it is the primary, and this host is a standby */
    enum tried_login answer;
    struct err error;
};
void losses_judge_login(struct move *move, const struct patroni_login *login, const struct login_result *results,
                        size_t count);
void losses_judge_slots(struct move *move, const struct patroni_slots *found);
void losses_judge_commits(struct move *move, const char *durability);
/* leave.c: names all losses. ERR_REFUSED: one is not accepted. */
int leave_check(struct move *move, struct err *err);

#endif
