/*
 * signal_files.h - the files that tell PostgreSQL its role: standby.signal and the order to promote.
 */
#ifndef RAFTMGR_PG_FILES_SIGNAL_FILES_H
#define RAFTMGR_PG_FILES_SIGNAL_FILES_H

#include "base/err.h"
#include "pg/files/config.h"
#include "pg/files/data_directory.h"

/* Makes standby.signal, where it is missing, and removes recovery.signal. Durable before it returns. */
int signal_files_make_standby(const char *data_directory, struct err *err);
/*
 * The same for a server that may have been promoted by hand. It loses its sources of WAL first: they may have another
 * timeline of the same number by the time that somebody starts it (R36).
 */
int signal_files_restore_standby(const struct pg_config *config, struct err *err);
bool signal_files_has_standby(const char *data_directory);
/* Removes standby.signal: for a start in place, and for a recovery in single-user mode. */
int signal_files_remove_standby(const char *data_directory, struct err *err);
/* Makes recovery.signal: the next start ends its recovery on a new timeline. signal_files_make_standby() removes it. */
int signal_files_make_recovery(const char *data_directory, struct err *err);

/* Removes an order of pg_ctl promote that has not been signalled yet. The postmaster looks for the file whenever a
 * child signals it, and would promote long after the decision. After the signal, a promotion no longer needs the file.
 */
int signal_files_remove_promote(const char *data_directory, struct err *err);

/*
 * A standby becomes a primary only without standby.signal. If it is made a standby again before raftmgrd has seen that,
 * its WAL may look like the cluster's. But a person makes an empty file, and raftmgr's has a line.
 *
 * The first function sees to that line, and notes under which number of the settings file it did. The second returns
 * that number if the file is empty now, and otherwise 0.
 */
int signal_files_sign(const struct pg_config *config, uint64_t written, struct err *err);
uint64_t signal_files_find_replaced(const struct pg_config *config);

#endif
