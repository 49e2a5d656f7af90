/* switchover_text.c - the conditions of a switchover (core/operate/conditions.h), in words. */
#include "control/switchover.h"

#include "base/text.h"
#include "view/notes.h"

#define LINE_SIZE (2 * (size_t)TEXT_SIZE)

/* For the conditions that need no figures or names. */
static const struct {
    const char *met, *failed;
} plain[CONDITION_KINDS] = {
    [CONDITION_LEADER] = { "the Raft group has a leader", "no Raft leader is known" },
    [CONDITION_NO_OPERATION] = { "no other operation is in progress", NULL },
    [CONDITION_NO_PAUSE] = { NULL, "failover is paused: run \"rmctl unpause\"" },
    [CONDITION_ACTIVE] = { NULL, "there is no active primary" },
    [CONDITION_WRITES] = { "its server accepts connections and writes", NULL },
    [CONDITION_LEASE] = { "its lease is valid", "the primary holds no valid lease" },
    [CONDITION_GUARD] = { "its guard is armed", "the primary's guard is not armed" },
    [CONDITION_TARGET] = { NULL, "no standby could become primary: \"rmctl status\" says why" },
    [CONDITION_STANDBY] = { "its server is a standby and accepts connections", NULL },
    [CONDITION_STREAMS] = { "it streams from the primary, through its slot", "it does not stream from the primary" },
    [CONDITION_DIRECTORY] = { "its data directory is the one that the cluster knows", NULL },
    [CONDITION_FOLLOWERS] = { "no node has failed to connect to it for replication", NULL },
};

static void say_of_cluster(const struct cluster *cluster, const struct condition *condition, char *line)
{
    const struct member *next = cluster_member(cluster, cluster->operation.to);

    if (condition->kind == CONDITION_MAJORITY)
        (void)text_print(line, LINE_SIZE, "%" PRIu64 " of %" PRIu32 " voters are reachable, %" PRIu32 " needed",
                         condition->figure, cluster_voters(cluster), cluster_majority(cluster));
    else if (condition->kind == CONDITION_NO_OPERATION)
        (void)text_print(line, LINE_SIZE, "a %s%s%s is in progress: look at \"rmctl status\"",
                         cluster->operation.kind == OPERATION_SWITCHOVER ? "switchover" : "failover",
                         next ? " to " : "", next ? next->name : "");
    else if (cluster->pause == PAUSE_OFF)
        (void)text_copy(line, LINE_SIZE, "failover is not paused");
    else
        (void)text_copy(line, LINE_SIZE, "failover is paused: the pause ends for the switchover");
}

static void say_of_node(const struct condition *condition, char *line)
{
    enum verdict verdict = member_may_be_primary(condition->member);
    char name[TEXT_SIZE];

    (void)text_print(name, sizeof name, "node \"%s\" (ID: %d)", condition->member->name, condition->member->node_id);
    if (condition->kind == CONDITION_ACTIVE)
        (void)text_print(line, LINE_SIZE, "%s is the active primary", name);
    else if (condition->kind == CONDITION_REACHABLE)
        (void)text_print(line, LINE_SIZE, "the daemon of %s is %sreachable", name, condition->met ? "" : "not ");
    else if (condition->met)
        (void)text_print(line, LINE_SIZE, "%s is a registered standby", name);
    else
        (void)text_print(line, LINE_SIZE, "%s cannot become primary: %s%s", name,
                         verdict == VERDICT_DELAYED ? "" : "it ", verdict_text(verdict));
}

static void say_condition(const struct cluster *cluster, const struct condition *condition, char *line)
{
    const struct report *report = condition->report;
    bool receives = condition->kind == CONDITION_RECEIVED;

    switch (condition->kind) {
    case CONDITION_ACTIVE:
    case CONDITION_REACHABLE:
    case CONDITION_ELIGIBLE:
        say_of_node(condition, line);
        break;
    case CONDITION_WRITES:
    case CONDITION_STANDBY:
        (void)text_print(line, LINE_SIZE, "its server has a problem: %s",
                         report->problems.count && report->problems.list[0].kind != PROBLEM_KIND_NOTE
                             ? report->problems.list[0].text
                             : report->waiting);
        break;
    case CONDITION_TIMELINE:
        (void)text_print(line, LINE_SIZE, "it is on timeline %" PRIu32 ", the primary on timeline %" PRIu32,
                         report->timeline.no, cluster->primary.timeline.no);
        break;
    case CONDITION_RECEIVED:
    case CONDITION_REPLAYED:
        if (!condition->met && condition->figure == 0) /* the primary has not named the end of its WAL */
            (void)text_print(line, LINE_SIZE, "its lag in %s is not known", receives ? "receiving" : "replaying");
        else
            (void)text_print(line, LINE_SIZE, "it is %" PRIu64 " bytes behind in %s (at most %u)", condition->figure,
                             receives ? "receiving" : "replaying",
                             receives ? CONDITION_RECEIVE_BYTES_MAX : CONDITION_REPLAY_BYTES_MAX);
        break;
    case CONDITION_DIRECTORY:
        (void)text_copy(line, LINE_SIZE, verdict_text(VERDICT_DIRECTORY));
        break;
    case CONDITION_FIT:
        (void)text_print(line, LINE_SIZE, "node \"%s\" %s, so it may give wrong results", condition->member->name,
                         fitness_find_bar(report)->phrase);
        break;
    case CONDITION_NO_PROBLEM:
        (void)text_copy(line, LINE_SIZE, condition->problem->text);
        break;
    case CONDITION_FOLLOWERS:
        (void)text_print(line, LINE_SIZE, "%s %s", condition->member->name, condition->problem->text);
        break;
    default:
        say_of_cluster(cluster, condition, line);
    }
}

void switchover_tell_conditions(struct request *request, const struct conditions *conditions)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;

    for (uint32_t i = 0; i < conditions->count; i++) {
        const struct condition *condition = &conditions->list[i];
        const char *text = condition->met ? plain[condition->kind].met : plain[condition->kind].failed;
        char line[LINE_SIZE] = "", named[NOTE_SIZE];
        if (!text) {
            say_condition(cluster, condition, line);
            text = condition->member ? notes_name_node(line, condition->member->name, named) : line;
        }
        if (condition->met)
            request_tell_passed(request, text);
        else
            request_tell(request, "ERROR", "%s", text);
    }
}
