/* copies_json.h - the clones, rewinds and base backups in progress, and the orders for members, in the status. */
#ifndef RAFTMGR_VIEW_COPIES_JSON_H
#define RAFTMGR_VIEW_COPIES_JSON_H

#include <jansson.h>

#include "view/overview.h"

json_t *copies_json(const struct overview *overview);
/* The member's newest order; NULL: it has had none. */
json_t *copies_json_order(const struct member *member);

#endif
