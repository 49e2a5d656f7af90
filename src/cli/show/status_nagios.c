/*
 * status_nagios.c - the whole cluster as one line for Nagios. See status_nagios.h.
 *
 * CRITICAL: the cluster accepts no writes, or this daemon cannot say. WARNING: it does, but the next failure may end
 * that, or something needs repair. A daemon that does not answer is CRITICAL, since its host has no part in a failover.
 */
#include "cli/show/status_nagios.h"

#include "base/text.h"
#include "cli/control.h"

/* The first problem that the status names, with its node; "": there is none. */
static void first_problem(const json_t *status, char *text, size_t size)
{
    const json_t *members = json_object_get(status, "members");
    const char *first = json_string_value(json_array_get(json_object_get(status, "problems"), 0));

    (void)text_copy(text, size, first ? first : "");
    for (size_t i = 0; i < json_array_size(members) && !first; i++) {
        const json_t *member = json_array_get(members, i);
        first = json_string_value(json_array_get(json_object_get(member, "problems"), 0));
        if (first)
            (void)text_print(text, size, "%s: %s", result_text(member, "node_name"), first);
    }
}

static enum check_status nagios_judge_status(const json_t *status, char *text, size_t size)
{
    const json_t *survivable = json_object_get(status, "survivable");
    const char *primary = result_text(json_object_get(status, "primary"), "node_name");

    if (!result_has(status, "cluster")) {
        (void)text_print(text, size, "this node is not part of a cluster (%s)", result_text(status, "state"));
        return CHECK_CRITICAL;
    }
    if (!result_true(status, "writable")) {
        (void)text_print(text, size, "%s",
                         result_has(status, "writable") ? "the cluster accepts no writes"
                                                        : "this node does not know whether the cluster accepts writes");
        return CHECK_CRITICAL;
    }
    (void)text_print(text, size, "the cluster accepts writes on %s", primary);
    if (result_true(status, "paused"))
        (void)text_append(text, size, ", but failover is paused");
    else if (!result_true(survivable, "one_more_failure")) {
        (void)text_append(text, size, ", but does not survive one more failure: ");
        (void)text_append(text, size, result_text(survivable, "why"));
    } else {
        char problem[TEXT_SIZE];
        first_problem(status, problem, sizeof problem);
        (void)text_append(text, size, problem[0] ? ", but needs repair: " : ", and one more failure is survivable");
        (void)text_append(text, size, problem);
        return problem[0] ? CHECK_WARNING : CHECK_OK;
    }
    return CHECK_WARNING;
}

enum check_status status_nagios(const json_t *status, const struct err *err, FILE *out)
{
    const json_t *members = json_object_get(status, "members");
    enum check_status result;
    char text[4 * TEXT_SIZE];
    char metrics[64] = "";
    size_t reachable = 0;

    if (status) {
        result = nagios_judge_status(status, text, sizeof text);
    } else {
        result = check_daemon_is_down(err) ? CHECK_CRITICAL : CHECK_UNKNOWN;
        (void)text_copy(text, sizeof text, err->text);
    }
    for (size_t i = 0; i < json_array_size(members); i++)
        reachable += result_true(json_array_get(members, i), "reachable");
    if (status)
        (void)snprintf(metrics, sizeof metrics, "members=%zu reachable=%zu", json_array_size(members), reachable);
    check_nagios_line("RAFTMGR", result, text, metrics, out);
    return result;
}
