/*
 * parameters.h - the five settings that a standby must have at least as high as its primary.
 *
 * WAL records the primary's values, and pg_control keeps them. If one of the standby's values is lower, replay stops
 * (from PostgreSQL 14 on), or the server ends. It then neither starts nor can it be promoted. So raftmgrd starts a
 * standby with the primary's value where the operator's is lower. The value is on the command line, because ALTER
 * SYSTEM would override any file.
 */
#ifndef RAFTMGR_PG_FILES_PARAMETERS_H
#define RAFTMGR_PG_FILES_PARAMETERS_H

#include "core/types.h"

#define PARAMETERS 5
#define PARAMETERS_SQL                                                                                                 \
    "('max_connections', 'max_locks_per_transaction', 'max_prepared_transactions', 'max_wal_senders'"                  \
    ", 'max_worker_processes')"

/* Sorted by name: max_connections, max_locks_per_transaction, max_prepared_transactions, max_wal_senders,
 * max_worker_processes. 0 also means: not known. */
struct parameters {
    uint32_t values[PARAMETERS];
};

/* Parses the five values, blank separated. */
void parameters_parse(const char *text, struct parameters *ret);

/* The values that a settings file of raftmgr sets; 0 for the others. */
void parameters_from_settings(const char *text, struct parameters *ret);

/* Returns the value of the setting with this name, or 0 if it is none of the five. */
uint32_t parameters_get(const struct parameters *values, const char *name);

/* The name of the first setting that is lower than required; NULL: there is none. */
const char *parameters_find_low(const struct parameters *own, const struct parameters *required);

/* More arguments for the server's command line, NULL-terminated. */
struct parameters_args {
    const char *args[2 * PARAMETERS + 1];
    char settings[PARAMETERS][48];
};

/* Raises each setting that is lower than required. */
void parameters_fill_args(const struct parameters *own, const struct parameters *required, struct parameters_args *ret);

#endif
