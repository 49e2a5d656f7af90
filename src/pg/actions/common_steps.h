/* common_steps.h - steps that several actions share. */
#ifndef RAFTMGR_PG_ACTIONS_COMMON_STEPS_H
#define RAFTMGR_PG_ACTIONS_COMMON_STEPS_H

#include "pg/actions/action.h"

/* Writes the action's conf into the settings file. */
int step_write_settings(struct action *action, struct err *err);
/* Removes what ALTER SYSTEM has made of raftmgr's settings, and pins them if the server needs that (auto_conf.h). */
int step_keep_auto_conf(struct action *action, struct err *err);
/* Has the server load its configuration files. Without a server there is nothing to load. */
int step_load_settings(struct action *action, struct err *err);
/* Opens new connections until one shows the written settings in effect. */
int step_confirm_settings(struct action *action, struct err *err);

/* For other steps, when the server has ended. Waits a moment for the server's last lines in its log. Then continues
 * with fn, which reports the reason (server_log_reason()). */
int step_await_log(struct action *action, step_fn fn);

#endif
