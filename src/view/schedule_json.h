/* schedule_json.h - scheduled jobs, as the status and the requests show them: docs/reference/status.md. */
#ifndef RAFTMGR_VIEW_SCHEDULE_JSON_H
#define RAFTMGR_VIEW_SCHEDULE_JSON_H

#include <jansson.h>

#include "core/log/cluster.h"

json_t *schedule_json(const struct cluster *cluster, const struct job *jobs, uint32_t count, int64_t wall_us);

#endif
