/*
 * path_user.h - finds the user who can change what a path names, so that a program started by root can become that
 * user.
 *
 * Checking the files themselves would not protect root, because that user can replace them after the check. But nobody
 * else can change a path whose every step belongs to root, and the search ends at the first step that does not.
 */
#ifndef RAFTMGR_BASE_PATH_USER_H
#define RAFTMGR_BASE_PATH_USER_H

#include <sys/types.h>

#include "base/err.h"

/*
 * Returns the first owner other than root on the way to this path, or 0. It follows root's links. A path that does not
 * exist is judged by the directories that do.
 */
uid_t path_user_find(const char *path);

/*
 * Returns the owner of what this path names, or 0 if that is root or nothing. If a user's link leads out of that user's
 * directories, it returns that user instead, who could otherwise choose the result.
 */
uid_t path_user_owner(const char *path);

/*
 * Returns the first such user for a configuration file and for the files that it includes. Only root's files are
 * opened. If a group may write to one of root's steps, the result is the user with the group's name, or else nobody.
 */
uid_t path_user_of_config(const char *path);

/* Whether nobody but root can change what this path names. */
bool path_user_is_only_root(const char *path);

/* Whether this is no account of a service. That includes nobody, who stands for a group of writers above. */
bool path_user_is_person(uid_t user);

/*
 * Gives up the controlling terminal, a terminal as the standard input, and all inherited descriptors above standard
 * error. Otherwise a program of another user could type commands into root's shell (TIOCSTI). Ctrl-C still reaches this
 * process.
 */
void path_user_leave_terminal(void);

#endif
