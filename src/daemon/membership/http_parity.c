/* http_parity.c - see http_parity.h. */
#include "daemon/membership/http_parity.h"

#include "daemon/common/event_log.h"

#define REPORTS_US 5000000 /* a running member connects and reports within this time */

static void http_parity_add_peers(const struct http_parity *parity, struct http_comparison *comparison, int64_t now_us)
{
    const struct cluster *cluster = manager_known_cluster(parity->manager);
    int64_t age_us = 0;

    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++) {
        if (member->node_id == comparison->settings->node_id)
            continue;
        const struct report *report = manager_report_of(parity->manager, member, now_us, &age_us);
        comparison->peers[comparison->peer_count++] =
            (struct http_peer){ member->name, member->kind == NODE_WITNESS, report ? report->common.http : 0 };
    }
}

struct http_verdict http_parity_turn(struct http_parity *parity, int64_t now_us)
{
    struct identity *identity = parity->identity;

    if (parity->current_since_us == 0 && manager_snapshot(parity->manager).node->hello)
        parity->current_since_us = now_us;
    struct http_comparison comparison = {
        .settings = identity->settings,
        .is_new = identity->http_is_new,
        .is_current = parity->current_since_us != 0,
        .has_waited = parity->current_since_us != 0 && now_us - parity->current_since_us >= REPORTS_US,
    };
    http_parity_add_peers(parity, &comparison, now_us);
    const struct http_verdict verdict = http_protection_judge(&comparison);

    if (identity->http_is_new && !verdict.is_new) {
        struct identity next = *identity;
        next.http_is_new = false;
        (void)identity_try_save(identity, &next, now_us);
    }
    if (verdict.problem[0] && !manager_problem_text(parity->manager, SOURCE_HTTP_NEW)[0])
        event_log(EVENT_CONFIG_NOTICE, "text=%s", log_quoted(verdict.problem).text);
    manager_problem(parity->manager, SOURCE_HTTP_NEW, verdict.problem);
    manager_problem(parity->manager, SOURCE_HTTP_DIFFERS, verdict.note);
    return verdict;
}
