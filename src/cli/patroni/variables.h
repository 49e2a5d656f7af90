/* variables.h - the variables that a process of a systemd unit will get at its next start. */
#ifndef RAFTMGR_CLI_PATRONI_VARIABLES_H
#define RAFTMGR_CLI_PATRONI_VARIABLES_H

#include "cli/patroni/move.h"

/* These add the variables of an EnvironmentFile's text, and those that a unit sets, to an object. A file
 * that this user may not read is left out. */
void variables_parse_file(const char *text, json_t *variables);
void variables_add_unit(const char *unit, json_t *variables);
/* Returns an object with the variables of a server that raftmgrd starts. */
json_t *variables_of_next_server(const struct move *move);
/* Returns an array of NAME=VALUE. It has the unit's present values in place of the recorded ones, which lack secrets.
 */
json_t *variables_of_next_patroni(const struct move *move);

#endif
