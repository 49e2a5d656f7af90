/* schedule_json.c - see schedule_json.h. */
#include "view/schedule_json.h"

#include "base/clock.h"
#include "view/json_put.h"

json_t *schedule_json(const struct cluster *cluster, const struct job *jobs, uint32_t count, int64_t wall_us)
{
    json_t *list = json_array();

    for (const struct job *job = jobs; job < jobs + count; job++) {
        json_t *part = json_object();
        char text[JOB_TEXT_SIZE];
        json_put_text(part, "work", job->kind == JOB_SWITCHOVER ? "switchover" : "restart");
        json_put_number(part, "node_id", job->node_id);
        json_put_text(part, "location", job->location[0] ? job->location : NULL);
        json_put_text(part, "text", job_text(cluster, job, text));
        (void)text_copy(text, sizeof text, clock_wall_text(job->at_us).text);
        json_put_text(part, "at", text);
        json_put_number(part, "in_ms", job->at_us > wall_us ? (job->at_us - wall_us) / 1000 : 0);
        json_put_flag(part, "running", job->runner != 0);
        (void)json_array_append_new(list, part);
    }
    return list;
}
