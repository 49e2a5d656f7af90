/* rows.h - the rows in which the module counts errors and failures. They lie in shared memory. */
#ifndef RAFTMGR_FENCE_ROWS_H
#define RAFTMGR_FENCE_ROWS_H

#include <postgres.h>

#include <stdatomic.h>

#define FENCE_ROUTINE_SIZE 48
#define FENCE_FORMAT_SIZE 128
#define FENCE_PROCESS_ROWS 32 /* more than PostgreSQL has kinds of processes */
#define FENCE_LOGIN_ROWS 251  /* a prime */

/* One kind of error in one database. Only the process that begins the row writes the fields that are not atomic. */
struct fence_error_row {
    _Atomic uint64 key;
    _Atomic int64 last_at_us;
    _Atomic int64 count;
    _Atomic int64 first_s; /* wall clock */
    _Atomic int64 last_s;
    int code;
    int os_error;
    bool at_login;
    bool unprovoked;
    char database[NAMEDATALEN];
    char routine[FENCE_ROUTINE_SIZE];
    char format[FENCE_FORMAT_SIZE];
};

/* Failures without a success in between. A success sets the count to 0. */
struct fence_streak {
    _Atomic int64 count;
    _Atomic int64 faults; /* those that no client can have caused */
    _Atomic int64 first_us, last_us;
    _Atomic int64 first_s; /* wall clock */
    int code;
    int os_error;
    char format[FENCE_FORMAT_SIZE];
};

struct fence_process_row {
    struct fence_streak streak;
    char name[NAMEDATALEN];
};

/* A role that has logged in to a database. */
struct fence_login_row {
    _Atomic uint64 key;
    _Atomic int64 passed_us; /* the last success, */
    _Atomic int method;      /* and its method of authentication */
    _Atomic int waiting;     /* see waiting_logins.c */
    struct fence_streak streak;
    char role[NAMEDATALEN];
    char database[NAMEDATALEN];
};

#endif
