/* config.h - the configuration file of raftmgr-proxy, which raftmgr-proxy(8) describes. */
#ifndef RAFTMGR_PROXY_CONFIG_H
#define RAFTMGR_PROXY_CONFIG_H

#include "base/err.h"
#include "core/proxy/news.h"

#define CONFIG_LISTENS_MAX 8

struct config_addresses {
    uint32_t count;
    char at[MEMBERS_MAX][ADDRESS_SIZE]; /* host:port, or the path of a Unix socket */
};

struct proxy_config {
    struct proxy_map invited; /* cluster_id 0: there is no invitation */
    uint32_t invitation_sum;
    struct config_addresses nodes, write_listen, read_listen;
    uint64_t wait_limit_ms;
    uint32_t max_sessions; /* of each address, at the servers; 0: any number */
    char name[NAME_SIZE];
    char state_directory[PATH_SIZE];
    struct config_addresses pgbouncer_listen; /* none: there is no PgBouncer */
    char pgbouncer_users[PATH_SIZE];
    char pgbouncer_include[PATH_SIZE];
};

/* ERR_CONFIG with the file and the line, or the errors of ini_load(). */
int config_load(const char *path, struct proxy_config *ret_config, struct err *err);

#endif
