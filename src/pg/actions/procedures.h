/* procedures.h - the steps of every action, each written in the file of its name, or in in_worker.c. */
#ifndef RAFTMGR_PG_ACTIONS_PROCEDURES_H
#define RAFTMGR_PG_ACTIONS_PROCEDURES_H

#include "pg/actions/action.h"

extern const struct procedure adopt_procedure;
extern const struct procedure start_standby_procedure;
extern const struct procedure start_primary_procedure;
extern const struct procedure stop_procedure;
extern const struct procedure kill_procedure;
extern const struct procedure configure_procedure;
extern const struct procedure detach_procedure;
extern const struct procedure promote_procedure;
extern const struct procedure rewind_procedure;
extern const struct procedure clone_procedure;
extern const struct procedure slots_procedure;
extern const struct procedure checkpoint_procedure;
extern const struct procedure receive_procedure;
extern const struct procedure remove_old_procedure;
extern const struct procedure take_back_procedure;

const struct procedure *procedure_of(enum act_kind kind);

/* Whether a running ACT_STOP has told the server to shut down. */
bool stop_has_signaled(const struct action *action);

#endif
