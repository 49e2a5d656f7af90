/* server_time.h - how a server reads a time: by its zone, its names of zones, and its order of day and month. */
#ifndef RAFTMGR_PG_CONNECTIONS_SERVER_TIME_H
#define RAFTMGR_PG_CONNECTIONS_SERVER_TIME_H

#include "core/types.h"

struct server_time {
    char zone[NAME_SIZE]; /* its TimeZone; "": it does not answer */
    int64_t at_us;        /* 0: the text is no time for it */
};

/* Blocks. passfile "": libpq's default. */
struct server_time server_time_ask(const char *conninfo, const char *passfile, const char *text);

#endif
