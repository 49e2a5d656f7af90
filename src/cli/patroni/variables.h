/* variables.h - the variables that a process of a systemd unit will get at its next start. */
#ifndef RAFTMGR_CLI_PATRONI_VARIABLES_H
#define RAFTMGR_CLI_PATRONI_VARIABLES_H

#include "cli/patroni/move.h"

/* Adds the variables of an EnvironmentFile's text to an object. */
void variables_parse_file(const char *text, json_t *variables);
/* Does the same with a file. If this user cannot read it, `recorded` is added in its place, because the file may
 * override any value of the unit's Environment. `recorded` may be NULL. */
void variables_add_file(const char *path, json_t *recorded, json_t *variables);
/* Returns an object with the variables of a server that raftmgrd starts. */
json_t *variables_of_next_server(const struct move *move);
/* Returns an array of NAME=VALUE. It has the unit's present values in place of the recorded ones, which lack secrets.
 */
json_t *variables_of_next_patroni(const struct move *move);

#endif
