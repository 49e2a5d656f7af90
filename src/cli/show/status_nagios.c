/*
 * status_nagios.c - the whole cluster as one line for Nagios. See status_nagios.h.
 *
 * CRITICAL: the cluster accepts no writes, its primary's daemon cannot write its files, or this daemon cannot say. Also
 * when commits are lost.
 * WARNING: it does, but the next failure may end that, or something needs repair. A daemon that does not answer is
 * CRITICAL, since its host has no part in a failover.
 */
#include "cli/show/status_nagios.h"

#include "base/host_cluster.h"
#include "base/text.h"
#include "cli/control.h"
#include "core/hindrance.h"
#include "core/log/member.h"

/* The first problem that the status names, with its node; "": there is none. */
static void first_problem(const struct status *status, char *text, size_t size)
{
    (void)text_copy(text, size, status->problems.at[0]);
    EACH (member, status->members)
        if (!text[0] && member->problems.count)
            (void)text_print(text, size, "%s: %s", member->node_name, member->problems.at[0]);
}

static enum check_status nagios_judge_status(const struct status *status, char *text, size_t size)
{
    const struct status_survivable *survivable = &status->survivable;
    const char *primary = status->primary.node_name;

    if (!status->cluster.given) {
        (void)text_print(text, size, "this node is not part of a cluster (%s)", status->state);
        return CHECK_CRITICAL;
    }
    EACH (member, status->members)
        if (member->problems.count && strstr(member->problems.at[0], COMMITS_LOST)) {
            (void)text_print(text, size, "%s %s", member->node_name, member->problems.at[0]);
            return CHECK_CRITICAL;
        }
    if (!status->has_writable) {
        (void)text_copy(text, size, "this node does not know whether the cluster accepts writes");
        return CHECK_CRITICAL;
    }
    if (!status->writable || status->hindrance[0]) {
        (void)text_print(text, size, "%s%s%s",
                         status->writable ? "clients still commit on " : "the cluster accepts no writes",
                         status->writable ? primary : "", hindrance_verdict(status->hindrance, status->writable));
        return CHECK_CRITICAL;
    }
    (void)text_print(text, size, "the cluster accepts writes on %s", primary);
    if (status->paused)
        (void)text_append(text, size, ", but failover is paused");
    else if (!survivable->one_more_failure) {
        (void)text_append(text, size, ", but does not survive one more failure: ");
        (void)text_append(text, size, survivable->why);
    } else {
        char problem[TEXT_SIZE];
        first_problem(status, problem, sizeof problem);
        (void)text_append(text, size, problem[0] ? ", but needs repair: " : ", and one more failure is survivable");
        (void)text_append(text, size, problem);
        return problem[0] ? CHECK_WARNING : CHECK_OK;
    }
    return CHECK_WARNING;
}

enum check_status status_nagios(const struct status *status, const struct err *err, FILE *out)
{
    enum check_status result;
    char text[4 * TEXT_SIZE];
    char metrics[64] = "";
    size_t reachable = 0;

    if (status->given) {
        result = nagios_judge_status(status, text, sizeof text);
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
