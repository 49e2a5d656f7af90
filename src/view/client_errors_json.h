/* client_errors_json.h - the errors of this node's clients, for the status object. */
#ifndef RAFTMGR_VIEW_CLIENT_ERRORS_JSON_H
#define RAFTMGR_VIEW_CLIENT_ERRORS_JSON_H

#include <jansson.h>

#include "core/problems/client_errors.h"

/* Returns NULL if `errors` is NULL, because they are not counted. */
json_t *client_errors_json(const struct client_errors *errors);

#endif
