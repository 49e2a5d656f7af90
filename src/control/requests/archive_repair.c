/* archive_repair.c - which timeline numbers a streamed archive lacks, and an operator's word that it has them now. */
#include "base/text.h"
#include "control/request.h"
#include "core/wal/skipped.h"

struct archive_repair {
    int32_t repaired;           /* up to this number; 0: nothing changes */
    char advice[NAME_SIZE * 2]; /* options of the command; "": it asks about skipped timelines */
};

static const struct argument archive_repair_arguments[] = {
    { ARGUMENT(archive_repair, repaired, NUMBER) },
    { ARGUMENT(archive_repair, advice, TEXT) },
    { .name = NULL },
};

static void archive_repair_propose(struct request *request, const struct cluster *cluster, int32_t repaired)
{
    struct command command = {
        .kind = COMMAND_PARAMETER,
        .parameter = { .row.name = SKIPPED_REPAIRED_PARAMETER, .version = cluster->shared.version },
    };

    (void)text_print(command.parameter.row.value, sizeof command.parameter.row.value, "%" PRId32, repaired);
    request_wait(request, "the repair to be committed");
    (void)request_propose(request, &command);
}

/* The history of the primary, as its file has it. */
static json_t *archive_repair_history(const struct report *primary)
{
    char history[HISTORY_MAX * 48] = "";

    for (uint32_t i = 0; primary && i < primary->history.count; i++) {
        const struct history_row *row = &primary->history.rows[i];
        text_add(history, sizeof history, "", "%" PRIu32 "\t%" PRIX64 "/%" PRIX64 "\trepaired\n", row->timeline.no,
                 row->end.at >> 32, row->end.at & UINT32_MAX);
    }
    return json_string(history);
}

/* Whether a member's problem names these options. `whole`: the history lacks none of its older rows. */
static void archive_repair_check_advice(struct request *request, const struct cluster *cluster, const char *advice)
{
    const struct report *primary = request_report(request, cluster->primary.node_id);
    bool named = false;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = request_report(request, cluster->members[i].node_id);
        for (uint32_t j = 0; report && j < report->problems.count; j++)
            named = named || report->problems.list[j].repair == problem_digest(advice);
    }
    request_answer(request,
                   json_pack("{s:b, s:o, s:I, s:b}", "named", named, "history", archive_repair_history(primary),
                             "timeline", (json_int_t)(primary ? primary->timeline.no : 0), "whole",
                             primary && primary->history.count < HISTORY_MAX));
}

static void archive_repair_step(struct request *request)
{
    const struct archive_repair *repair = request->task;

    if (!request_knows_cluster(request))
        return;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    const struct node_view *node = manager_snapshot(request->control->manager).node;
    bool own = cluster->primary.node_id == node->node_id;
    if (repair->advice[0]) {
        archive_repair_check_advice(request, cluster, repair->advice);
    } else if (repair->repaired < 0 || (uint32_t)repair->repaired >= cluster->primary.timeline.no) {
        request_refuse(request, ERR_REFUSED, NULL, "the cluster has not skipped timeline %" PRId32, repair->repaired);
    } else if ((uint32_t)repair->repaired > skipped_repaired(cluster).no) {
        archive_repair_propose(request, cluster, repair->repaired);
    } else if (!own && !node->primary) {
        request_wait(request, "a report of the primary");
    } else {
        struct timeline last = own ? skipped_last(cluster, &node->pg.history, node->pg.timeline)
                                   : skipped_last(cluster, &node->primary->history, node->primary->timeline);
        request_answer(request, json_pack("{s:I, s:I}", "skipped", (json_int_t)last.no, "repaired",
                                          (json_int_t)skipped_repaired(cluster).no));
    }
}

const struct request_kind requests_archive_repair[] = {
    { .name = "archive_repair",
      .needs_primary = true,
      .timeout_ms = REQUEST_QUICK_MS,
      .arguments = archive_repair_arguments,
      .task_size = sizeof(struct archive_repair),
      .step = archive_repair_step },
    { .name = NULL },
};
