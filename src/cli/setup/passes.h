/* passes.h - what the commands about invitations and the secret share. The daemon never learns the secrets that they
 * make. */
#ifndef RAFTMGR_CLI_SETUP_PASSES_H
#define RAFTMGR_CLI_SETUP_PASSES_H

#include "base/key.h"
#include "base/secret.h"
#include "cli/control.h"

/* Loads the settings of a node with a secret. Root becomes the user of raftmgrd, who owns the files. */
int passes_begin(struct cli *cli, struct err *err);
/* A new random secret with this beginning. */
void passes_make_secret(const char *prefix, char ret_secret[SECRET_TEXT_MAX]);
/* The arguments `key` and `answer` of a request: what the members may know of the secret. */
json_t *passes_arguments(const char *secret);
/* The daemon says that the cluster has another secret than this one. */
bool passes_is_outdated(const struct cli *cli, const char *secret);

#endif
