/* debian.h - the PostgreSQL servers of a Debian host, which postgresql-common calls clusters. */
#ifndef RAFTMGR_CLI_DEBIAN_H
#define RAFTMGR_CLI_DEBIAN_H

#include <sys/types.h>

#include "base/err.h"
#include "base/text.h"
#include "core/types.h"

struct debian_server {
    char version[16];     /* "15" */
    char name[NAME_SIZE]; /* "main" */
    char owner[NAME_SIZE];
    char data_directory[PATH_SIZE];
    char config_directory[PATH_SIZE];
    char hba_file[PATH_SIZE];
    int port;
    bool runs;
    uid_t reader; /* as whom root runs Debian's programs for this server; 0: as itself */
};

/* Calls found() for each server. Its hba_file is only the usual one. */
void debian_list_servers(void (*found)(void *context, const struct debian_server *server), void *context);

/* Finds the server with this data directory, or, if that is NULL, the only one. ERR_NOT_FOUND, ERR_USAGE. */
int debian_find_server(const char *data_directory, struct debian_server *ret, struct err *err);

/* Reads one line of pg_lsclusters. False: it is not as expected. */
bool debian_read_line(const char *line, struct debian_server *ret);

/* Debian no longer starts the server with this configuration at a boot: start.conf. Does nothing for a directory that
 * is not Debian's. */
int debian_keep_from_starting(const char *config_directory, struct err *err);
/* Debian starts the server at a boot again, if the function above has changed that. */
int debian_let_start(const char *config_directory, struct err *err);

/* The name of Debian's unit for this server. */
struct label debian_unit(const struct debian_server *server);
/* Runs "pg_ctlcluster VERSION NAME action" without systemd. Never as root, since it obeys the owner's configuration. */
int debian_control(const struct debian_server *server, const char *action, struct err *err);

#endif
