/*
 * init_source.h - `rmctl init --source` and `--archive`: the first host of a standby cluster.
 *
 * Such a host is prepared like one that joins, but no invitation names its role. By default the cluster gets a role and
 * a database of its own, so it shares neither a password nor the schema repmgr with its source.
 */
#ifndef RAFTMGR_CLI_SETUP_INIT_SOURCE_H
#define RAFTMGR_CLI_SETUP_INIT_SOURCE_H

#include "cli/host/servers.h"
#include "cli/setup/invitation.h"
#include "core/wal/source.h"

struct init_source {
    struct cli *cli;
    const struct host_server *server;
    const char *address;      /* of this host */
    struct invitation *login; /* gets the role, the database and the text of the password file */
    char tag[SOURCE_TAG_SIZE];
    char conninfo[CONNINFO_SIZE]; /* without a password; "": only an archive is followed */
    struct buf script;            /* the SQL for the source */
};

/* Chooses the tag and the role, and checks the source as far as that is possible yet. Changes nothing. */
int init_source_look(struct init_source *source, struct err *err);

/* Saves the SQL beside raftmgr.conf. */
int init_source_write(const struct init_source *source, struct err *err);

/* Prints the SQL on standard output, and the other steps as hints. */
void init_source_tell(const struct init_source *source, int32_t node_id);

#endif
