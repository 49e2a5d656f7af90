/*
 * end_command.h - gives recovery_end_command a time limit for one promotion.
 *
 * No client can write until that command has returned, and a signal to it would end the server. So it runs below
 * timeout(1), and any failure becomes a warning. The line stands at the end of postgresql.auto.conf, because that file
 * wins over all others. One that an interruption has left goes with the next change of raftmgr's settings.
 */
#ifndef RAFTMGR_PG_FILES_END_COMMAND_H
#define RAFTMGR_PG_FILES_END_COMMAND_H

#include "pg/files/config.h"

#define END_COMMAND_S 5
#define END_COMMAND_SIZE 1024 /* PostgreSQL cuts a longer one */

/* command: the operator's. "": only removes the line. */
int end_command_limit(const struct pg_config *config, const char *command, struct err *err);

#endif
