/* waits_json.h - the rows of the table of waits that apply now, as "waits" of the status object. */
#ifndef RAFTMGR_VIEW_WAITS_JSON_H
#define RAFTMGR_VIEW_WAITS_JSON_H

#include <jansson.h>

#include "view/status.h"

/* A new array: first what keeps clients from committing, then the standbys that cannot rejoin. */
json_t *waits_json(const struct status_facts *facts);

#endif
