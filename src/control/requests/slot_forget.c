/* slot_forget.c - ends the report about a logical slot that was lost, or whose consumer may be ahead. */
#include "control/request.h"

struct slot_forget {
    char name[NAME_SIZE];
    bool dry_run;
    bool proposed;
};

static const struct argument slot_forget_arguments[] = {
    { ARGUMENT(slot_forget, name, TEXT) },
    { ARGUMENT(slot_forget, dry_run, FLAG) },
    { .name = NULL },
};

/* Returns whether status reports this slot. The log does not list a copy that an earlier release has left behind. */
static bool slot_forget_is_reported(const struct request *request, const struct cluster *cluster, const char *name)
{
    const struct listed_slot *listed = slot_list_find(&cluster->slots, name);

    if (listed)
        return listed->fate == FATE_LOST || listed->ahead;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = request_report(request, cluster->members[i].node_id);
        const struct reported_slot *slot = report ? slots_find_reported(&report->wal, name) : NULL;
        if (slot && slot->logical && problems_named(&report->problems, PROBLEM_SLOT_ON_STANDBY))
            return true;
    }
    return false;
}

static void slot_forget_step(struct request *request)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    struct slot_forget *task = request->task;
    struct command command = { .kind = COMMAND_FORGET_SLOT, .forget_slot.version = cluster->slots.version };

    if (!request_knows_cluster(request))
        return;
    if (!slot_forget_is_reported(request, cluster, task->name)) {
        request_answer(request, json_pack("{s:b}", "changed", task->proposed));
        return;
    }
    (void)text_copy(command.forget_slot.name, sizeof command.forget_slot.name, task->name);
    if (task->dry_run) {
        if (request_try(request, &command))
            request_answer(request, json_pack("{s:b}", "changed", 1));
        return;
    }
    task->proposed = true;
    request_wait(request, "the change to be committed");
    (void)request_propose(request, &command);
}

const struct request_kind requests_slot_forget[] = {
    { .name = "slot_forget",
      .needs_primary = true,
      .timeout_ms = REQUEST_QUICK_MS,
      .arguments = slot_forget_arguments,
      .task_size = sizeof(struct slot_forget),
      .step = slot_forget_step },
    { .name = NULL },
};
