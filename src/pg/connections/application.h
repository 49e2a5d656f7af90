/*
 * application.h - the sessions of `rmctl rehearse`, which acts as a user's application.
 *
 * The calls block, because only then does libpq apply connect_timeout and try the next host as it does for an
 * application. No statement relies on the session of an earlier one, so they work through a pooler in transaction mode.
 */
#ifndef RAFTMGR_PG_CONNECTIONS_APPLICATION_H
#define RAFTMGR_PG_CONNECTIONS_APPLICATION_H

#include "base/err.h"
#include "base/path.h"
#include "base/text.h"

struct pg_conn;

struct application {
    const char *conninfo;
    bool gives_up;     /* it supplies the timeouts that the string lacks, so it does not wait for a lost host */
    struct path table; /* with its schema; "": it has none yet */
    struct pg_conn *connection;
};

/* The server that has acknowledged a commit. Behind a virtual IP, only its start and its timeline tell it from others.
 */
struct answering_server {
    char host[256];   /* of the connection string, with the port */
    char address[64]; /* as the server sees it, with the port; "": a Unix-domain socket */
    char started[32];
    uint32_t timeline;
};

enum commit_outcome {
    COMMIT_REFUSED, /* it was not sent, or the server has answered with an error */
    COMMIT_ACKNOWLEDGED,
    COMMIT_UNANSWERED, /* the row may be there or not */
};

/* What the connection string and libpq's environment variables say. */
struct application_options {
    struct path shown; /* the string without its secrets */
    bool has_connect_timeout, has_user_timeout, has_keepalives;
    bool may_reach_standby; /* it lists several hosts, and does not ask for the primary */
};

/* ERR_USAGE. The error quotes nothing, because a string that cannot be read may have its password anywhere. */
int application_read_options(const char *conninfo, struct application_options *ret, struct err *err);

/* Connects unless it is connected. */
int application_connect(struct application *application, struct err *err);
/* The socket of the connection, or -1. */
int application_socket(const struct application *application);
void application_disconnect(struct application *application);

/*
 * These need a connection, and end it after an error. The table has a new, random name. If `table` is set after a
 * failed creation, the answer was lost. ret_synchronous_commit gets the value of that parameter.
 */
int application_create_table(struct application *application, struct label *ret_synchronous_commit, struct err *err);
enum commit_outcome application_commit(struct application *application, uint64_t id,
                                       struct answering_server *ret_server, struct err *err);
/* Calls found() for each run of consecutive rows on a server that accepts writes. */
int application_list_rows(struct application *application, void (*found)(void *ctx, uint64_t first, uint64_t last),
                          void *ctx, struct err *err);
int application_drop_table(struct application *application, struct err *err);

#endif
