/* servers.h - finds the PostgreSQL server that rmctl init is meant for, however it was installed. */
#ifndef RAFTMGR_CLI_SERVERS_H
#define RAFTMGR_CLI_SERVERS_H

#include "cli/command.h"
#include "cli/host/debian.h"
#include "cli/host/system.h"
#include "cli/host/units.h"

struct host_server {
    struct system_user owner;
    char data_directory[PATH_SIZE];   /* on a host that joins, it may be missing */
    char config_directory[PATH_SIZE]; /* "": the data directory */
    char bindir[PATH_SIZE];           /* "": Debian's */
    unsigned major;
    int port; /* 0: not known */
    bool runs, is_debian;
    bool is_named_by_root; /* and not by a server's configuration or process, so root may create the directory */
    struct postmaster_file postmaster; /* if it runs */
    struct debian_server debian;
    struct server_unit unit;
};

/* For root: the server of --pgdata, or else the only one that no other cluster has. Changes nothing. May fill
 * cli->hint. */
int servers_find(struct cli *cli, struct host_server *ret, struct err *err);
/* For the server's owner: adds what only PostgreSQL's programs know. */
int servers_ask_programs(struct cli *cli, struct host_server *server, struct err *err);

/* Runs "stop", "restart" or "reload" by what has started the server: Debian's tool, its unit, or pg_ctl. */
int servers_control(const struct host_server *server, const char *action, struct err *err);
typedef int servers_work_fn(const struct host_server *server, struct err *err);
/* Stops the server in that way, calls `work`, and starts the server again, whatever that has returned. */
int servers_run_while_stopped(const struct host_server *server, servers_work_fn *work, struct err *err);
/* Whether root has to do that, by the function after it. Root only asks systemd. */
bool servers_need_root(const struct host_server *server, const char *action);
int servers_control_as_root(const struct host_server *server, const char *action, struct err *err);
/* The command by which root starts it. */
struct advice servers_advise_start(const struct host_server *server);

/* This host's data will be replaced by a clone: it joins a cluster, or is the first of a standby cluster. */
static inline bool servers_get_clone(const struct cli *cli)
{
    return cli->options.join || cli->options.source || cli->options.archive;
}

#endif
