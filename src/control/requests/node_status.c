/* node_status.c - the status, and the details of this node's server: for `rmctl node status` and `node check`. */
#include "control/request.h"

#include "core/server/server_details.h"
#include "core/wal/archive.h"
#include "view/json_put.h"
#include "view/status_json.h"

struct node_status {
    bool size;
};

static const struct argument node_status_arguments[] = {
    { ARGUMENT(node_status, size, FLAG) },
    { .name = NULL },
};

static json_t *node_status_slots(const struct server_details *details)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < details->slot_count; i++)
        (void)json_array_append_new(list,
                                    json_pack("{s:s, s:b, s:b}", "name", details->slots[i].name, "active",
                                              (int)details->slots[i].active, "copy", (int)details->slots[i].copy));
    return list;
}

/* archive_command may contain secrets: other users of this host do not see it. */
static json_t *node_status_server(const struct server_details *details, bool archive_gap, bool everyone)
{
    if (details->problem[0])
        return json_pack("{s:o}", "problem", json_make_text(details->problem));
    return json_pack(
        "{s:n, s:o, s:s, s:o, s:i, s:b, s:b, s:b, s:i, s:i, s:i, s:o, s:o, s:o}", "problem", "data_directory",
        json_make_text(details->data_directory), "archive_mode", details->archive_mode, "archive_command",
        everyone ? json_null() : json_make_text(details->archive_command), "archive_ready", (int)details->archive_ready,
        "archive_gap", (int)archive_gap, "fsync_off", (int)details->fsync_off, "full_page_writes_off",
        (int)details->full_page_writes_off, "walsenders", (int)details->walsenders, "walsenders_max",
        (int)details->walsenders_max, "slots_max", (int)details->slots_max, "replay_age_ms",
        details->replay_age_ms < 0 ? json_null() : json_integer(details->replay_age_ms), "size_bytes",
        details->size_bytes < 0 ? json_null() : json_integer(details->size_bytes), "slots", node_status_slots(details));
}

static void node_status_step(struct request *request)
{
    const struct control *control = request->control;
    const struct node_status *wanted = request->task;
    bool running = control->pg_status->state == PG_PRIMARY || control->pg_status->state == PG_STANDBY;
    const struct server_details *details =
        running ? control->server_details(control->ctx, wanted->size, request->now_us) : NULL;

    if (running && !details && !request_is_late(request)) {
        request_wait(request, "the answer of PostgreSQL");
        return;
    }
    bool damaged = archive_is_damaged(&manager_snapshot(control->manager).node->pg);
    const struct status_facts facts = request_facts(request);
    request_answer(request, json_pack("{s:o, s:o}", "status", status_json(&facts), "server",
                                      details ? node_status_server(details, damaged, request->everyone) : json_null()));
}

const struct request_kind requests_node_status[] = {
    { .name = "node_status",
      .timeout_ms = REQUEST_QUICK_MS,
      .only_looks = true,
      .shows_problems = true,
      .everyone = true,
      .arguments = node_status_arguments,
      .task_size = sizeof(struct node_status),
      .step = node_status_step },
    { .name = NULL },
};
