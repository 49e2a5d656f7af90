/* login.h - lets a command of root log in at PostgreSQL after it has become the node's user. */
#ifndef RAFTMGR_CLI_RIGHTS_LOGIN_H
#define RAFTMGR_CLI_RIGHTS_LOGIN_H

#include "core/settings/settings.h"

/*
 * On a data node, checks that the command has become the owner of the data. A witness has no password, so there libpq
 * gets the lines that root's own password file has for raftmgr's role, and root's certificate authority.
 */
int login_prepare(const struct settings *settings, struct err *err);

#endif
