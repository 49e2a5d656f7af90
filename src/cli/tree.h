/* tree.h - what the two files with rmctl's commands share. */
#ifndef RAFTMGR_CLI_TREE_H
#define RAFTMGR_CLI_TREE_H

#include "cli/command.h"

#define END { .name = NULL }

#define TEXTS(...) ((const struct option_text[]){ __VA_ARGS__, { .text = NULL } })

/* tree_repmgr.c */
extern const struct command primary_commands[];
extern const struct command standby_commands[];
extern const struct command service_commands[];
extern const struct command daemon_commands[];
extern const struct command witness_commands[];
extern const struct command node_commands[];
extern const struct command cluster_commands[];

#endif
