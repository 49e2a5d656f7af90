/* units.h - the units of systemd that start a PostgreSQL server, other than Debian's. */
#ifndef RAFTMGR_CLI_UNITS_H
#define RAFTMGR_CLI_UNITS_H

#include <sys/types.h>

#include "base/buf.h"
#include "base/err.h"
#include "pg/files/package.h"

/* What a unit does not say is "" or 0. */
struct server_unit {
    char name[PACKAGE_UNIT_SIZE];
    char user[NAME_SIZE];
    char data_directory[PATH_SIZE];
    char bindir[PATH_SIZE];
    char runtime_directory[TEXT_SIZE]; /* which systemd makes for it below /run */
    int port;
    int main_pid;
    bool enabled, active;
};

/* The output of "systemctl show" for the services of this host, as system_read(). NULL: there is no systemd. */
char *units_show(struct buf *ret);
/* Reads the next service of that output. False: there is none. */
bool units_next(char **shown, struct server_unit *ret);

/*
 * The unit that runs the server of this directory, or would start it. Only a process or directory of `owner` counts,
 * because that user can make the path and postmaster.pid name any other.
 */
bool units_find(const char *data_directory, uid_t owner, struct server_unit *ret);

/* Whether the running server is in an active unit of the distribution. Size PACKAGE_UNIT_SIZE. */
bool units_find_around(const char *data_directory, uid_t owner, char *ret_name);

/* For root. Disables the unit, if it is enabled, and notes that for units_give_back(). */
int units_take(const struct server_unit *unit, const char *data_directory, struct err *err);
/* For root. Makes the unit of this directory, also Debian's, refuse a start or stop: see packaging/raftmgr-generator.
 */
int units_protect(const char *data_directory, uid_t owner, struct err *err);
/* Enables the units that were taken for this directory. Warns of one that stays disabled. */
void units_give_back(const char *data_directory, uid_t owner);

#endif
