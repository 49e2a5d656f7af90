/* client_errors.h - reads what the fence module says of its clients' errors (FENCE_ERRORS_SETTING). */
#ifndef RAFTMGR_PG_STATUS_CLIENT_ERRORS_H
#define RAFTMGR_PG_STATUS_CLIENT_ERRORS_H

#include "core/problems/client_errors.h"

/* Adds up the lines of the same error, and skips those that it does not understand. */
void client_errors_parse(const char *text, struct client_errors *ret_errors);

/* Writes a format string of PostgreSQL without its values. Without one, it writes what the SQLSTATE means. */
void client_errors_describe(const char *format, int os_error, const char *sqlstate,
                            char ret_text[CLIENT_ERROR_TEXT_SIZE]);

/* Decodes a name that the module has written in hex. */
void client_errors_read_name(const char *hex, char ret_name[NAME_SIZE]);

/*
 * Replaces blanks, quotes, backslashes, control characters and invalid bytes by '?'. A user who may create databases
 * chooses the name, which must neither read like a command in a sentence nor break the label of a metric.
 */
void database_name_make_plain(char *name);

#endif
