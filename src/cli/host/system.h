/*
 * system.h - the users, processes and services of this host, and its programs. rights/rights.h says what runs as root.
 */
#ifndef RAFTMGR_CLI_SYSTEM_H
#define RAFTMGR_CLI_SYSTEM_H

#include <sys/types.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/host_cluster.h"
#include "core/types.h"
#include "pg/connections/postmaster.h"

#define SYSTEM_UNITS "/etc/systemd/system"
#define SYSTEM_CONFIG_DIRECTORY HOST_CLUSTER_ROOT
#define SYSTEM_SERVICE_CONFIG SYSTEM_CONFIG_DIRECTORY "/raftmgr.conf" /* packaging/raftmgrd.service */

struct system_user {
    char name[NAME_SIZE];
    uid_t uid;
    gid_t gid;
};

/* Finds a user by name. ERR_NOT_FOUND. */
int system_find_user(const char *name, struct system_user *ret, struct err *err);

/* Finds the owner of a directory. ERR_REFUSED when root owns it. */
int system_find_owner(const char *directory, struct system_user *ret, struct err *err);

/* Runs "systemctl verb unit" (unit may be NULL). Does nothing where systemd is not the init system. ERR_COMMAND. */
int system_control(const char *verb, const char *unit, struct err *err);

/* Runs a program and waits. Its output goes to standard error. ERR_COMMAND when it cannot be run or fails. */
int system_run(const char *const *argv, struct err *err);

/* Returns its standard output, in *ret, which the caller releases. Its messages are dropped. NULL: it is too long. */
char *system_read(const char *const *argv, struct buf *ret);

bool system_has_systemd(void);
/* Writes a file into the unit's directory for drop-ins. */
int system_write_beside_unit(const char *unit, const char *name, const char *text, struct err *err);

/* The absolute path without links. Its end need not exist. */
struct path system_real_path(const char *path);
/* Where a link of /proc/PID leads, such as "cwd". "": that is not known. */
struct path system_process_link(pid_t pid, const char *name);
/* Reads the environment of a process, as in /proc/PID/environ. The caller releases *ret. False: it is not known. */
bool system_process_environment(pid_t pid, struct buf *ret);
/* Appends one of those two, "environ" or a link, as far as this process can find out by itself. */
bool system_process_read(pid_t pid, const char *name, struct buf *ret);
/* The process of postmaster.pid lives, and works in this directory. */
bool system_server_runs(const char *data_directory, struct postmaster_file *ret);

/* The unit that uses this configuration: "raftmgrd@NAME", or else "raftmgrd". */
struct path system_service(const char *config_path);
/* A unit of raftmgrd uses this configuration. A host may have other daemons, too. */
bool system_has_service(const char *config_path);

/* Has root run "systemctl verb" for the unit of the command's configuration. */
int system_control_daemon(const char *verb, struct err *err);
/* Root starts the service raftmgrd, if it is the one that uses this configuration. True: it runs now. */
bool system_start_daemon(const char *config_path);

#define SYSTEM_START_SIZE 400
/* The command by which a person starts raftmgrd with this file, for a hint. Returns ret. */
const char *system_start_command(const char *config_path, char ret[SYSTEM_START_SIZE]);
/* True when `rmctl ... register` of this user starts raftmgrd by itself. */
bool system_can_start_daemon(const char *config_path);

#endif
