/* candidates_json.h - the possible next primaries in the status. */
#ifndef RAFTMGR_VIEW_CANDIDATES_JSON_H
#define RAFTMGR_VIEW_CANDIDATES_JSON_H

#include <jansson.h>

#include "view/overview.h"

json_t *candidates_json(const struct overview *overview);

#endif
