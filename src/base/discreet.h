/*
 * discreet.h - takes the possible secrets out of another program's message, before status or the Raft log gets it.
 *
 * Every user of a host, the HTTP port and an untrusted witness may read status. PostgreSQL and libpq quote the text
 * that they cannot parse, and after a typing error any word of a line may be a part of a password. The whole message
 * stays in the log of the program that has written it. Each function stops at the first line break.
 */
#ifndef RAFTMGR_BASE_DISCREET_H
#define RAFTMGR_BASE_DISCREET_H

#include "base/base.h"

/* An error about a line of a configuration file, or about a connection string. It keeps the file, the line, the names
 * of settings, and the values of those that hold no secret. It ends at any other quoted word. */
void discreet_config_error(const char *message, char *ret, size_t size);

/* A line of the server's log. Names and paths stay. Quoted commands, connection strings and URLs do not. */
void discreet_log_line(const char *message, char *ret, size_t size);

/* A line that an operator's command has printed. Only an error of pgBackRest or a phrase of the system stays, such as
 * "Permission denied". The result may be empty. */
void discreet_output(const char *line, char *ret, size_t size);

#endif
