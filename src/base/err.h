/*
 * err.h - one error value for the whole program.
 *
 * A function that can fail returns 0 or a negative enum err_code and takes struct err *err last. The function that
 * finds the error sets it. Each caller above adds with err_wrap() what it was trying to do. Libraries never log;
 * daemon/ and cli/ log an error once.
 */
#ifndef RAFTMGR_ERR_H
#define RAFTMGR_ERR_H

#include "base/advice.h"

#define ERR_TEXT_MAX 1024

enum err_code {
    ERR_OK = 0,
#define ERR(name, status, text) ERR_##name,
#include "base/err.def"
#undef ERR
    ERR_COUNT
};

struct err {
    enum err_code code;
    char text[ERR_TEXT_MAX];
    struct advice advice; /* the next step, with which the text or its hint ends */
};

/* Fills *err (which may be NULL). Returns -code, which the caller can return as well. */
int err_set(struct err *err, enum err_code code, const char *format, ...) PRINTF_LIKE(3, 4);

/* The same, with the next step. The format ends with the word "run". */
int err_advise(struct err *err, enum err_code code, struct advice advice, const char *format, ...) PRINTF_LIKE(4, 5);

/* The same as err_set(), with ": " and the system's text appended. ENOSPC and EDQUOT become ERR_NO_SPACE. */
int err_set_errno(struct err *err, int number, const char *format, ...) PRINTF_LIKE(3, 4);

/* Returns whether this errno says that the host or the process lacks memory or descriptors, and nothing about a file.
 */
bool err_is_shortage(int number);

/* Puts "text: " before the text in *err. Keeps the code, and returns -err->code. */
int err_wrap(struct err *err, const char *format, ...) PRINTF_LIKE(2, 3);

/* The process exit status for a code (repmgr's numbering). */
int err_exit_status(enum err_code code);

/* The general text of a code. */
const char *err_text(enum err_code code);

#endif
