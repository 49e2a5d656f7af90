/* status_nagios.c - see status_nagios.h. */
#include "cli/show/status_nagios.h"

#include "base/host_cluster.h"
#include "base/text.h"
#include "cli/control.h"
#include "core/hindrance.h"
#include "core/log/member.h"
#include "core/update_words.h"

enum verdict_level {
    LEVEL_WELL,
    LEVEL_AT_RISK,  /* nothing needs repair, but failover is paused, or one more failure is not survivable */
    LEVEL_TROUBLED, /* clients can commit, but there is a problem or an operation in progress */
    LEVEL_CRITICAL, /* new clients cannot commit or run triggers, commits are lost, or this node cannot tell */
};

/* The first problem that the status names, with its node; "": there is none. */
static void first_problem(const struct status *status, char *text, size_t size)
{
    (void)text_copy(text, size, status->problems.at[0]);
    EACH (member, status->members)
        if (!text[0] && member->problems.count)
            (void)text_print(text, size, "%s: %s", member->node_name, member->problems.at[0]);
    EACH (member, status->members)
        if (!text[0] && !member->reachable)
            (void)text_print(text, size, "%s does not answer", member->node_name);
}

/* Judges a cluster that accepts writes, and continues the sentence in `text`. */
static enum verdict_level verdict_of_writable(const struct status *status, char *text, size_t size)
{
    const struct status_survivable *survivable = &status->survivable;
    char problem[TEXT_SIZE];

    first_problem(status, problem, sizeof problem);
    if (status->paused)
        text_add(text, size, ", ", "but failover is paused");
    else if (!survivable->one_more_failure)
        text_add(text, size, ", ", "but does not survive one more failure: %s", survivable->why);
    else if (problem[0])
        text_add(text, size, ", ", "but needs repair: %s", problem);
    else if (status->operation.given)
        text_add(text, size, ", ", "but a %s is in progress", status->operation.kind);
    else
        text_add(text, size, ", ", "and one more failure is survivable");
    bool at_risk = status->paused || !survivable->one_more_failure;
    if (at_risk && problem[0])
        text_add(text, size, ". ", "It also needs repair: %s", problem);
    if (problem[0] || status->operation.given)
        return LEVEL_TROUBLED;
    return at_risk ? LEVEL_AT_RISK : LEVEL_WELL;
}

static enum verdict_level verdict_of(const struct status *status, char *text, size_t size)
{
    const char *primary = status->primary.node_name;

    if (!status->cluster.given) {
        (void)text_print(text, size, "this node is not part of a cluster (%s)", status->state);
        return LEVEL_CRITICAL;
    }
    EACH (member, status->members)
        if (member->problems.count && strstr(member->problems.at[0], COMMITS_LOST)) {
            (void)text_print(text, size, "%s %s", member->node_name, member->problems.at[0]);
            return LEVEL_CRITICAL;
        }
    if (!status->has_writable) {
        (void)text_copy(text, size, "this node does not know whether the cluster accepts writes");
        return LEVEL_CRITICAL;
    }
    if (!status->writable || status->hindrance[0]) {
        (void)text_print(text, size, "%s%s%s",
                         status->writable ? "clients still commit on " : "the cluster accepts no writes",
                         status->writable ? primary : "",
                         hindrance_verdict(status->hindrance, status->writable, status->compatibility));
        return LEVEL_CRITICAL;
    }
    (void)text_print(text, size, "the cluster accepts writes on %s", primary);
    if (!status_member_by_id(status, status->primary.node_id)->cannot_load)
        return verdict_of_writable(status, text, size);
    text_add(text, size, ". ", LIBRARIES_FAIL " \"rmctl status\" shows the next step", primary);
    return LEVEL_CRITICAL;
}

static int verdict_exit(const struct status *status, enum verdict_level tolerated)
{
    char text[4 * TEXT_SIZE];

    return verdict_of(status, text, sizeof text) <= tolerated ? 0 : err_exit_status(ERR_NODE_STATUS);
}

int status_exit(const struct status *status)
{
    return verdict_exit(status, LEVEL_AT_RISK);
}

int status_exit_survivable(const struct status *status)
{
    return verdict_exit(status, LEVEL_WELL);
}

/* A daemon that does not answer is CRITICAL, since its host has no part in a failover. */
enum check_status status_nagios(const struct status *status, const struct err *err, FILE *out)
{
    enum check_status result;
    char text[4 * TEXT_SIZE];
    char metrics[64] = "";
    size_t reachable = 0;

    if (status->given) {
        enum verdict_level level = verdict_of(status, text, sizeof text);
        result = level == LEVEL_WELL ? CHECK_OK : level == LEVEL_CRITICAL ? CHECK_CRITICAL : CHECK_WARNING;
    } else {
        result = check_daemon_is_down(err) ? CHECK_CRITICAL : CHECK_UNKNOWN;
        (void)text_copy(text, sizeof text, err->text);
    }
    for (size_t i = 0; i < status->members.count; i++)
        reachable += status->members.at[i].reachable;
    if (status->given)
        (void)snprintf(metrics, sizeof metrics, "members=%zu reachable=%zu", status->members.count, reachable);
    host_cluster_advise_in(text, sizeof text);
    check_nagios_line("RAFTMGR", result, text, metrics, out);
    return result;
}
