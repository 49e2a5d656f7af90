/* switchover_warmth.c - a switchover waits until its target has the primary's hot pages. See switchover.h. */
#include "control/switchover.h"

#include "core/words/units.h"
#include "member/warmth.h"

#define PROGRESS_US 2000000
#define OUTDATED_US 500000

static struct label warmth_describe(const struct warm_report *warm)
{
    return label_of("%" PRIu32 "%% of the primary's hot pages in memory, and %s left to read", warm->percent,
                    bytes_text((int64_t)(warm->due_mb * WARM_MB)).text);
}

void switchover_tell_warmth(struct request *request, const struct member *to)
{
    const struct report *target = request_report(request, to->node_id);

    if (target && warmth_is_cold(&target->warm))
        request_tell(request, "NOTICE", "the switchover would wait for node \"%s\", which has %s", to->name,
                     warmth_describe(&target->warm).text);
}

bool switchover_awaits_warmth(struct request *request, struct switchover_warmth *warmth, int32_t to_id, int32_t limit_s)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    const struct member *to = cluster_member(cluster, to_id);
    const struct report *primary = request_report(request, cluster->primary.node_id);
    const struct report *target = request_report(request, to_id);

    warmth->waited = warmth->wait.begun_us != 0 && request->now_us - warmth->wait.begun_us > OUTDATED_US;
    /* Clients of a primary with a fault gain more by leaving it at once. */
    if (!to || !primary || !target || primary->trouble != TROUBLE_NONE || primary->service.hindered != 0 ||
        assessment_loses_packets(manager_snapshot(request->control->manager).members, cluster->primary.node_id))
        return false;
    const enum warm_verdict verdict =
        warmth_judge(&warmth->wait, &primary->warm, &target->warm, limit_s * INT64_C(1000000), request->now_us);
    if (verdict == WARM_LATE)
        request_tell(request, "WARNING", "node \"%s\" has only %s, so queries may be slow at first", to->name,
                     warmth_describe(&target->warm).text);
    if (verdict == WARM_GO || verdict == WARM_LATE)
        return false;
    if (manager_await_warmth(request->control->manager, to, request->now_us))
        request->control->wake(request->control->ctx);
    /* The list of a primary with very many files takes seconds. */
    const bool tells = verdict == WARM_WAIT || request->now_us - warmth->wait.begun_us > PROGRESS_US;
    if (tells && !warmth->told)
        request_tell(request, "NOTICE",
                     "waiting up to %" PRId32 " s for node \"%s\" to warm its cache, while clients go on working;"
                     " --warm-timeout=0 skips this wait",
                     limit_s, to->name);
    if (verdict == WARM_WAIT && (!warmth->told || request->now_us - request->told_us >= PROGRESS_US))
        request_tell(request, "INFO", "node \"%s\" has %s", to->name, warmth_describe(&target->warm).text);
    warmth->told = warmth->told || tells;
    request_wait(request, "node \"%s\" to warm its cache", to->name);
    request->begun_us = request->now_us; /* this wait has a limit of its own */
    return true;
}
