/* prepare_source.h - the SQL that an operator runs at the source of a standby cluster. raftmgr never runs it itself. */
#ifndef RAFTMGR_PG_ACTIONS_PREPARE_SOURCE_H
#define RAFTMGR_PG_ACTIONS_PREPARE_SOURCE_H

#include "pg/connections/rights.h"

/* Appends a script for psql that gives a role the rights that it lacks. It is empty if the role has them all. */
void prepare_source_rights(const struct rights *rights, struct buf *ret_script);

/* Appends a script that creates a role and a database with this plain name. It has only a hash of the password. */
int prepare_source_role(const char *name, const char *password, unsigned major, struct buf *ret_script,
                        struct err *err);

#endif
