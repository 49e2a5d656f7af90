/* init_checksums.h - turns data checksums on for the first server of a cluster. Its clones inherit them. */
#ifndef RAFTMGR_CLI_INIT_CHECKSUMS_H
#define RAFTMGR_CLI_INIT_CHECKSUMS_H

#include "cli/host/servers.h"
#include "pg/actions/prepare.h"

/* Decides from the options and the server's size, or asks. ERR_REFUSED: nobody has answered. Changes nothing. */
int init_checksums_choose(struct cli *cli, const struct host_server *server, const struct prepare_facts *facts,
                          bool *ret_enable, struct err *err);
/* Stops the server, runs pg_checksums, and starts the server again, even if that has failed. */
int init_checksums_enable(const struct host_server *server, struct err *err);

#endif
