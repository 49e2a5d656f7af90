/*
 * fence_module.h - the fence inside the database (src/fence), as raftmgrd sees it: where its library is, how a server
 * gets it, and why a running server lacks it.
 */
#ifndef RAFTMGR_PG_FILES_FENCE_MODULE_H
#define RAFTMGR_PG_FILES_FENCE_MODULE_H

#include <sys/types.h>
#include <time.h>

#include "base/err.h"
#include "core/server/instance.h"
#include "pg/files/config.h"

#define FENCE_MODULE_SETTING "shared_preload_libraries"
#define FENCE_MODULE_ABSENT "RAFTMGR_FENCE_ABSENT=1" /* in the environment of a server that had no library to load */
#define FENCE_MODULE_ARGUMENT_SIZE (4 * PATH_SIZE)

/* Finds the library for this major version: beside this program, or in ../lib/raftmgr. Size PATH_SIZE. ERR_NOT_FOUND.
 */
int fence_module_find(unsigned major, char *ret_path, struct err *err);

/* The argument of -c that loads the operator's libraries and then this one. ERR_TOO_BIG. */
int fence_module_argument(const char *libraries, const char *path, char ret[FENCE_MODULE_ARGUMENT_SIZE],
                          struct err *err);

/* A server has ended at its start with this error, and the library is the cause. */
bool fence_module_is_named(const char *error);

/* Notes why the server is being started without the library, also for later daemons. "": there is no such reason. */
void fence_module_note_error(const struct pg_config *config, const char *error);

/* The result of a search for the library. */
struct installed_fence {
    unsigned major; /* of the data directory; 0: not known */
    bool found;
    bool is_current;         /* it is of this release */
    struct timespec changed; /* so that the same file is read only once */
};

/* What is known of the installed library and of the server's start. */
struct fence_library {
    struct installed_fence installed;
    struct fence_search *search; /* a background job, which the owner drops at its end */
    int64_t searched_us;
    pid_t postmaster; /* the one that was_left_out is about */
    bool was_left_out;
};

/* Updates `installed`. The library may be on a slow disk, so an earlier result stays until a search has ended. */
void fence_module_search(const struct pg_config *config, struct fence_library *known);

/* Compares the running server with the setting. ret_problem says why a restart would not help; "": it would. */
enum module_state fence_module_judge(const struct pg_config *config, const struct installed_fence *installed,
                                     bool in_force, char ret_problem[TEXT_SIZE]);

/* Returns whether a restart would load the module of this release. If it surely would not, ret_problem says why. */
bool fence_module_can_renew(const struct installed_fence *installed, char ret_problem[TEXT_SIZE]);

/*
 * Returns whether this server was started without an attempt to load the module: by hand, with fence_module = off, or
 * before the library was installed. If an attempt has not made the module active, a restart may not either.
 */
bool fence_module_was_left_out(pid_t postmaster, struct fence_library *known);

/* Returns whether the module keeps the server from listening on TCP now, because the lease is overdue. */
bool fence_module_port_is_closed(const struct pg_config *config);

/* Tells the module which role is exempt, before that role logs in, and asks it to open a closed port. Accepts NULL. */
void fence_module_announce_login(const struct pg_config *config, const char *role);

/* Reads what the module says of answers to clients. "": it lacks that setting. */
enum module_output fence_module_parse_output(const char *text);

/* Reads what the module says of a connection that it has refused. pid 0: there is none. */
void fence_module_parse_refused(const char *text, struct walsender_status *ret);

/* Whether the installed module can keep clients out after a start in place (FENCE_AGENT_ONLY_SETTING). */
bool fence_module_can_close(unsigned major);

#endif
