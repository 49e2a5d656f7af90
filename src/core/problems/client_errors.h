/*
 * client_errors.h - the logins and statements that have recently failed through the server's fault.
 *
 * The fence module counts them (fence/errors.c). They are only shown: any user can repeat a statement that fails, so
 * no decision, exit status or health check may depend on their number. Those that no user can provoke on sound data
 * become findings (findings.h).
 */
#ifndef RAFTMGR_CORE_PROBLEMS_CLIENT_ERRORS_H
#define RAFTMGR_CORE_PROBLEMS_CLIENT_ERRORS_H

#include "core/types.h"

#define CLIENT_ERRORS_MAX 32
#define CLIENT_ERROR_TEXT_SIZE 160

struct client_error {
    int64_t count;
    int64_t first_s; /* wall clock of the server's host */
    int64_t last_s;
    int64_t damage_s; /* of the last one that shows a damaged, missing or unreadable data file; 0: none does */
    bool at_login;
    char sqlstate[sizeof "XX000"];     /* "": the sum of the errors for which the module has no room */
    char database[NAME_SIZE];          /* see database_name_make_plain(). "": the login had not found it yet */
    char routine[NAME_SIZE];           /* the function of PostgreSQL that has raised it */
    char text[CLIENT_ERROR_TEXT_SIZE]; /* PostgreSQL's message without its values, or the meaning of the SQLSTATE */
};

struct client_errors {
    uint32_t count;
    struct client_error list[CLIENT_ERRORS_MAX]; /* the most frequent first */
};

#endif
