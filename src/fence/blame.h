/* blame.h - decides whose fault an error is. blame.c says how. */
#ifndef RAFTMGR_FENCE_BLAME_H
#define RAFTMGR_FENCE_BLAME_H

#include <postgres.h>

/* No text is NULL. The last three may contain what a client has sent, and must not be kept. */
struct fence_error {
    int level;
    int code;
    int os_error;
    const char *file, *function, *format, *message, *detail, *context;
    bool at_login;
    bool names_files;   /* it comes from a statement such as LOAD, in which the client names a file or a locale */
    bool changes_files; /* its transaction or statement may have created, emptied or dropped a relation */
};

bool fence_blames_server(const struct fence_error *error);
/* Returns whether a file that this error calls short or missing may be so with sound data. */
bool fence_may_be_provoked(const struct fence_error *error);
/* The same as fence_blames_server() for autovacuum, outside the functions of users. vacuums: it is no ANALYZE. */
bool fence_blames_autovacuum(const struct fence_error *error, bool vacuums);
/* Returns whether an authenticated login has failed for an option that its client or its role has chosen. */
bool fence_blames_options(const struct fence_error *error);

#endif
