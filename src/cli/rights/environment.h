/* environment.h - removes from root's environment what a process of another user must not inherit. */
#ifndef RAFTMGR_CLI_RIGHTS_ENVIRONMENT_H
#define RAFTMGR_CLI_RIGHTS_ENVIRONMENT_H

#include "base/base.h"

/*
 * Removes the variables of root's session, and those whose names announce a secret for another program. All others
 * stay, because the driver of a hardware module can have any. A command that runs the operator's backup tool keeps the
 * secrets.
 */
void environment_forget_root(bool keeps_secrets);

/* Whether that function removes the variable with this name. */
bool environment_is_roots(const char *name, bool keeps_secrets);

#endif
