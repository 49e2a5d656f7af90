/* other_server.h - rmctl asks a server itself, before an operator gives its node up, or before it is restarted. */
#ifndef RAFTMGR_PG_OTHER_SERVER_H
#define RAFTMGR_PG_OTHER_SERVER_H

#include "core/settings/settings.h"

enum other_server {
    OTHER_SERVER_SILENT,
    OTHER_SERVER_ANSWERS, /* it is a standby, or refuses the login */
    OTHER_SERVER_WRITES,
};

/* Blocks for some seconds at most. settings: of this node, for its password and certificates. */
enum other_server other_server_ask(const struct settings *settings, const char *conninfo);
/* It is sure that no client, standby or subscription has a session there. */
bool other_server_is_unused(const struct settings *settings, const char *conninfo);

#endif
