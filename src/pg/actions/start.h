/* start.h - the steps that start a server: for ACT_START_STANDBY, ACT_START_PRIMARY, and a promotion that begins with a
 * start. */
#ifndef RAFTMGR_PG_ACTIONS_START_H
#define RAFTMGR_PG_ACTIONS_START_H

#include "pg/actions/action.h"
#include "pg/files/fence_module.h"

/* What these steps remember: the state of their action. */
struct start {
    bool accepted;    /* the last accepted configuration is used instead of the operator's files */
    bool last_resort; /* it has been replaced by that of the last start */
    unsigned locks_removed;
    bool raised;                       /* the server ended for low parameters, and has got the primary's */
    bool kept;                         /* a primary has ended for a low one, and has got those of its last run */
    struct hba_args hba;               /* more arguments for the server; none without agent_only */
    struct parameters_args parameters; /* likewise */
    char libraries[FENCE_MODULE_ARGUMENT_SIZE]; /* likewise, with the fence module; "": the server starts without it */
    bool module_failed;                         /* the server has not started with it */
    int64_t control_changed_us;                 /* as it was before the start */
    bool launched;
    int64_t launched_wall_us;
    int64_t looked_us;         /* for an unrelated timeline */
    struct timeline unrelated; /* the server wanted to follow it, and was ended; 0: no */
    bool signal_is_back;
    bool has_lock_file;
    int lock_file; /* postmaster.pid of this server: kept open, because the server removes the file when it ends */
};
void start_release(void *state);

/* In this order. */
int start_check_directory(struct action *action, struct err *err);
int start_make_signal(struct action *action, struct err *err);
int start_mend_wal(struct action *action, struct err *err);
int start_write_settings(struct action *action, struct err *err);
int start_read_parameters(struct action *action, struct err *err);
int start_find_module(struct action *action, struct err *err);
int start_launch(struct action *action, struct err *err);
int start_await_server(struct action *action, struct err *err);

#endif
