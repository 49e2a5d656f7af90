/* other_server.h - rmctl asks the server of a node whose daemon is silent, before an operator gives that node up. */
#ifndef RAFTMGR_PG_OTHER_SERVER_H
#define RAFTMGR_PG_OTHER_SERVER_H

#include "core/settings.h"

enum other_server {
    OTHER_SERVER_SILENT,
    OTHER_SERVER_ANSWERS, /* it is a standby, or refuses the login */
    OTHER_SERVER_WRITES,
};

/* Blocks for some seconds at most. settings: of this node, for its password and certificates. */
enum other_server other_server_ask(const struct settings *settings, const char *conninfo);

#endif
