/* proxy_json.h - the proxies that follow this node, as the status shows them: docs/reference/status.md. */
#ifndef RAFTMGR_VIEW_PROXY_JSON_H
#define RAFTMGR_VIEW_PROXY_JSON_H

#include <jansson.h>

#include "view/status.h"

json_t *proxy_json(const struct status_facts *facts);

#endif
