/* candidates_json.c - see candidates_json.h. */
#include "view/candidates_json.h"

#include "view/json_put.h"

json_t *candidates_json(const struct overview *overview)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < overview->candidate_count; i++) {
        const struct overview_candidate *row = &overview->candidates[i];
        json_t *part = json_object();
        json_put_number(part, "node_id", row->node_id);
        json_put_number(part, "rank", row->rank);
        json_put_text(part, "why", row->why);
        json_put_text(part, "cache", row->cache);
        json_put_number(part, "warm_percent", row->warm_percent);
        (void)json_array_append_new(list, part);
    }
    return list;
}
