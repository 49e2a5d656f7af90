/*
 * failures.h - the server's processes and logins that keep failing, whatever the cause.
 *
 * The fence module finds them (fence/streak.h). They are only shown. What a client could have caused is a note.
 */
#ifndef RAFTMGR_CORE_PROBLEMS_FAILURES_H
#define RAFTMGR_CORE_PROBLEMS_FAILURES_H

#include "core/problems/client_errors.h"

#define FAILURES_MAX 8

enum failure_kind {
    FAILURE_PROCESS,
    FAILURE_LOGINS,         /* through the server's fault */
    FAILURE_LOGINS_REFUSED, /* for any reason */
    FAILURE_LOGINS_WAIT,
};

struct server_failure {
    enum failure_kind kind;
    int64_t count;
    int64_t first_s;          /* wall clock of the server's host */
    char who[NAME_SIZE];      /* the process, or the role. "": no such login has succeeded before */
    char database[NAME_SIZE]; /* see database_name_make_plain() */
    char text[CLIENT_ERROR_TEXT_SIZE];
};

struct server_failures {
    uint32_t count;
    uint32_t unlisted;
    struct server_failure list[FAILURES_MAX]; /* the gravest first */
};

struct problems;

void failures_list_problems(const struct server_failures *failures, struct problems *problems);

#endif
