/*
 * survey_databases.h - the step of the survey that checks whether each database has the files that a login needs.
 *
 * Files also go away when a database is dropped or moved, and a standby repeats that whenever its replay gets there.
 * Both change the row in pg_database first. So files count as lost only if they are missing twice, and the same
 * version of that row was there before and after.
 */
#ifndef RAFTMGR_PG_SURVEY_DATABASES_H
#define RAFTMGR_PG_SURVEY_DATABASES_H

#include "pg/actions/action.h"

/* Notes the lost databases. The earlier list stays if the disk or the catalog does not answer in time, and the survey
 * then says that the databases are unchecked. */
int survey_check_databases(struct action *action, struct err *err);

#endif
