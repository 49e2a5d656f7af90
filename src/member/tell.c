/* tell.c - what the log says of commands and reasons: that which happens now, and no routine. */
#include "member/parts.h"

#include "base/text.h"
#include "core/log/apply.h"
#include "core/node/facts/confirmed.h"

static void tell_replay(struct manager *manager)
{
    const struct cluster *cluster = &manager->cluster;
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);
    bool settled = primary && cluster->operation.kind == OPERATION_NONE;

    manager_event(manager, EVENT_RAFT_REPLAYED,
                  "node=%d commands=%" PRIu64 " token=%" PRIu64 " version=%" PRIu64
                  " msg=\"%s has caught up with the cluster: %s%s\"",
                  manager->node.node_id, manager->replayed, cluster->token.no, cluster->version,
                  manager->config.self.name, settled ? primary->name : "",
                  settled                    ? " is the primary"
                  : cluster_follows(cluster) ? "it follows a source"
                                             : "the primary is being replaced");
}

void manager_tell_command(struct manager *manager, const struct applied_entry *applied, bool took_part,
                          uint64_t record_count)
{
    const struct command *command = &applied->command;
    struct records records = records_since(&manager->cluster, record_count);
    char text[TEXT_SIZE + 128] = "";

    if (!took_part) {
        manager->replayed++;
        manager_event(manager, EVENT_COMMAND_REPLAYED, "command=%s version=%" PRIu64, command_name(command->kind),
                      manager->cluster.version);
        if (manager->node.hello)
            tell_replay(manager);
        return;
    }
    if (applied->result != APPLY_OK) {
        manager_event(manager, applied->result == APPLY_UNSOUND ? EVENT_COMMAND_UNSOUND : EVENT_COMMAND_REFUSED,
                      "command=%s by=%" PRIu64 " reason=%s", command_name(command->kind), command->raft_id,
                      log_quoted(applied->reason).text);
        return;
    }
    size_t used = 0;
    for (const struct record *record; (record = records_take_oldest(&records));)
        used += text_print(text + used, sizeof text - used, "%s%s", used && record->text[0] ? "; " : "",
                           record_words(record).text);
    const struct member *ordered =
        command->kind == COMMAND_REINIT ? cluster_member(&manager->cluster, command->reinit.node_id) : NULL;
    if (!used && ordered && ordered->reinit.task == REINIT_CLEANUP)
        used = text_print(text, sizeof text, "%s %s old data", ordered->name,
                          reinit_is_open(&ordered->reinit)      ? "removes"
                          : ordered->reinit.step == REINIT_DONE ? "has removed"
                                                                : "could not remove");
    manager_event(manager, EVENT_COMMAND_APPLIED,
                  "command=%s by=%" PRIu64 " about=%d token=%" PRIu64 " version=%" PRIu64 "%s%s",
                  command_name(command->kind), command->raft_id, command_about(command), manager->cluster.token.no,
                  manager->cluster.version, used ? " msg=" : "", used ? log_quoted(text).text : "");
}

/* Slots move every few seconds on a busy server. */
void manager_tell_why(struct manager *manager)
{
    const struct node_plan *plan = &manager->node_plan;
    bool routine = (plan->why == WHY_PRIMARY_SLOTS || plan->why == WHY_STANDBY_SLOTS) && !plan->waiting[0];
    /* While the past is read, the state does not have the cluster or this member yet. */
    bool past = (plan->why == WHY_NOT_FOUNDED || plan->why == WHY_NOT_ADMITTED) && !manager->node.hello &&
                cluster_member_by_raft(manager_known_cluster(manager), manager->node.raft_id);

    if (plan->keeps_commits && !confirmed_are_missed(&manager->node))
        manager_event(manager, EVENT_PG_COMMITS_LOST, "node=%d timeline=%" PRIu32 " end=%" PRIX64,
                      manager->node.node_id, manager->node.pg.timeline.no, manager->node.pg.end.at);
    if (plan->why == manager->told_why || routine || past)
        return;
    manager->told_why = plan->why;
    manager_event(manager, EVENT_NODE_WHY, "node=%d why=%s token=%" PRIu64 " text=%s", manager->node.node_id,
                  why_name(plan->why), manager->cluster.token.no, log_quoted(plan->waiting).text);
}

void manager_tell_outage(struct manager *manager, int64_t now_us)
{
    const struct outage *outage = &manager->outage;
    char steps[TEXT_SIZE] = "";

    if (!manager->node.hello || !outage_observe(&manager->outage, &manager->cluster, manager->lead.peers, now_us))
        return;
    for (int step = 0; step < OUTAGE_STEPS; step++)
        text_add(steps, sizeof steps, " ", "%s=%" PRId64, outage_steps[step].name, outage->step_us[step] / 1000);
    manager_event(manager, EVENT_OUTAGE_ENDED, "node=%d token=%" PRIu64 " ms=%" PRId64 " %s", manager->node.node_id,
                  outage->token.no, outage_total_us(outage) / 1000, steps);
}
