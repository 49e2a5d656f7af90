/* await_package.h - a step: no server is started while dpkg replaces its programs. */
#ifndef RAFTMGR_PG_ACTIONS_AWAIT_PACKAGE_H
#define RAFTMGR_PG_ACTIONS_AWAIT_PACKAGE_H

#include "pg/actions/action.h"

int step_await_package(struct action *action, struct err *err);

#endif
