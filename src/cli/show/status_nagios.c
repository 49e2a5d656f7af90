/* status_nagios.c - see status_nagios.h. */
#include "cli/show/status_nagios.h"

#include <ctype.h>

#include "base/host_cluster.h"
#include "base/text.h"
#include "cli/control.h"
#include "cli/show/status_headline.h"
#include "core/words/update_words.h"

/* Continues the sentence about a cluster that accepts writes, or follows its source. */
static void nagios_add_outlook(const struct status *status, char *text, size_t size)
{
    const struct status_survivable *survivable = &status->survivable;
    char problem[TEXT_SIZE];

    status_first_problem(status, problem, sizeof problem);
    if (status->paused)
        text_add(text, size, ", ", "but failover is paused");
    else if (!survivable->one_more_failure)
        text_add(text, size, ", ", "but does not survive one more failure: %s", survivable->why);
    else if (problem[0])
        text_add(text, size, ", ", "but needs repair: %s", problem);
    else if (status->operation.given)
        text_add(text, size, ", ", "but a %s is in progress", status->operation.kind);
    else
        text_add(text, size, ", ", "and one more failure is survivable%s%s", survivable->caveat[0] ? ", but " : "",
                 survivable->caveat);
    bool at_risk = status->paused || !survivable->one_more_failure;
    if (at_risk && problem[0])
        text_add(text, size, ". ", "It also needs repair: %s", problem);
}

static void nagios_add_cause(const struct status *status, char *text, size_t size)
{
    char problem[TEXT_SIZE];

    status_first_problem(status, problem, sizeof problem);
    if (problem[0])
        text_add(text, size, ". ", "%s", problem);
}

/* Nagios shows only one line, so it has to name the reason for the level too. */
static void nagios_describe(const struct status *status, const struct headline *headline, char *text, size_t size)
{
    if (status_critical_problem(status, text, size))
        return;
    (void)text_print(text, size, "%c%s", tolower((unsigned char)headline->text[0]), headline->text + 1);
    if (!status->cluster.given)
        (void)text_print(text, size, "this node is not part of a cluster (%s)", status->state);
    else if (headline->tone == TONE_GOOD && status_primary_member(status)->cannot_load)
        text_add(text, size, ". ", LIBRARIES_FAIL " \"rmctl status\" shows the next step", status->primary.node_name);
    else if (headline->tone == TONE_GOOD)
        nagios_add_outlook(status, text, size);
    else if (headline->kind == HEADLINE_STANDBY)
        nagios_add_cause(status, text, size);
}

/* Nagios takes "U" for a value that is not known. */
static void nagios_add_lag(const struct status_source *source, char *metrics, size_t size)
{
    const struct label bytes = label_of("%" PRId64 "B", source->lag_bytes);
    const struct label seconds = label_of("%.3fs", (double)source->lag_ms / 1000);

    text_add(metrics, size, " ", "source_lag_bytes=%s source_lag=%s", source->has_lag_bytes ? bytes.text : "U",
             source->has_lag_ms ? seconds.text : "U");
}

static int verdict_exit(const struct status *status, enum headline_level tolerated)
{
    return status_headline(status).level <= tolerated ? 0 : err_exit_status(ERR_NODE_STATUS);
}

int status_exit(const struct status *status)
{
    return verdict_exit(status, LEVEL_AT_RISK);
}

int status_exit_survivable(const struct status *status)
{
    return verdict_exit(status, LEVEL_WELL);
}

int status_exit_before_reboot(const struct status *status)
{
    return status_headline_without_restarts(status).level == LEVEL_WELL ? 0 : err_exit_status(ERR_NODE_STATUS);
}

/* A daemon that does not answer is CRITICAL, since its host has no part in a failover. */
enum check_status status_nagios(const struct status *status, const struct err *err, FILE *out)
{
    enum check_status result;
    char text[4 * TEXT_SIZE];
    char metrics[TEXT_SIZE] = "";
    size_t reachable = 0;

    if (status->given) {
        const struct headline headline = status_headline(status);
        const enum headline_level level = headline.level;
        nagios_describe(status, &headline, text, sizeof text);
        result = level == LEVEL_WELL ? CHECK_OK : level == LEVEL_CRITICAL ? CHECK_CRITICAL : CHECK_WARNING;
    } else {
        result = check_daemon_is_down(err) ? CHECK_CRITICAL : CHECK_UNKNOWN;
        (void)text_copy(text, sizeof text, err->text);
    }
    for (size_t i = 0; i < status->members.count; i++)
        reachable += status->members.at[i].reachable;
    if (status->given)
        (void)snprintf(metrics, sizeof metrics, "members=%zu reachable=%zu", status->members.count, reachable);
    if (status->source.given)
        nagios_add_lag(&status->source, metrics, sizeof metrics);
    host_cluster_advise_in(text, sizeof text);
    check_nagios_line("RAFTMGR", result, text, metrics, out);
    return result;
}
