/* defaults.h - what raftmgr-proxy, its units and `rmctl proxy` agree on. */
#ifndef RAFTMGR_CORE_PROXY_DEFAULTS_H
#define RAFTMGR_CORE_PROXY_DEFAULTS_H

#include "base/base.h"

#define PROXY_HOST "127.0.0.1"
#define PROXY_WRITE_PORT 7432
#define PROXY_READ_PORT 7433
#define PROXY_PGBOUNCER_PORT 7434

#define PROXY_USER "raftmgr-proxy"
#define PROXY_CONFIG_DIRECTORY "/etc/raftmgr-proxy"
#define PROXY_STATE_DIRECTORY "/var/lib/raftmgr-proxy" /* with a directory for each proxy, which has these files: */
#define PROXY_FILE_READY "ready"
#define PROXY_FILE_STATUS "status"

#endif
