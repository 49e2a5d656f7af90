/* losses.h - the option --accept, and the question what a switchover would lose. */
#ifndef RAFTMGR_CLI_LOSSES_H
#define RAFTMGR_CLI_LOSSES_H

#include "base/path.h"
#include "cli/control.h"

/* The values of all --accept options, with commas. */
struct path losses_given(const struct options *options);
/* Asks raftmgrd for the losses that are not accepted. The result has "losses" ("": none), "text" and "setting". */
int losses_ask(struct cli *cli, json_t **ret_result, struct err *err);

#endif
