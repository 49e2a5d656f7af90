/* silences.c - see silences.h. */
#include "view/silences.h"

#include "base/shell.h"
#include "base/text.h"

#define NEAR_PERCENT 60

struct silence_record silences_find(const struct status_facts *facts)
{
    const struct cluster *cluster = status_cluster(facts);
    struct silence_record all = { 0 };

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = status_fresh(facts, &cluster->members[i]);
        /* Over a lossy link, a member measures the loss and not the primary. */
        if (!report || (report->node_id != cluster->primary.node_id &&
                        assessment_link_is_lossy(manager_snapshot(facts->manager).members, report->node_id,
                                                 cluster->primary.node_id) &&
                        report->silence.record.replaced.silent_ms == 0))
            continue;
        const struct silence_record *one = &report->silence.record;
        all.host_ms = one->host_ms > all.host_ms ? one->host_ms : all.host_ms;
        all.daemon_ms = one->daemon_ms > all.daemon_ms ? one->daemon_ms : all.daemon_ms;
        if (token_is(one->replaced.token, cluster->token) && one->replaced.silent_ms > all.replaced.silent_ms)
            all.replaced = one->replaced;
    }
    return all;
}

/* Half as much again, in whole seconds; 0: the setting has no such value. */
static uint32_t silences_find_value_s(const char *name, uint32_t silent_ms)
{
    uint64_t most_s = (uint64_t)settings_find(name)->max / 1000;
    uint64_t value_s = ((uint64_t)silent_ms * 3 / 2 + 999) / 1000;

    if (value_s <= most_s)
        return (uint32_t)value_s;
    return silent_ms < most_s * 1000 ? (uint32_t)most_s : 0;
}

static void silences_add_note(struct notes *notes, const char *what, uint32_t silent_ms, const char *name,
                              int64_t limit_us)
{
    uint32_t value_s = silences_find_value_s(name, silent_ms);
    const uint32_t calm_s = silent_ms / (10 * NEAR_PERCENT) + 1;
    struct advice advice = { .is_cut = false };

    if (silent_ms * INT64_C(1000) * 100 < limit_us * NEAR_PERCENT)
        return;
    if (value_s * INT64_C(1000000) < limit_us + 1000000 && value_s != 0)
        value_s = silences_find_value_s(name, (uint32_t)(limit_us / 1000));
    /* With a lower value the same silence would still be near the limit, and the note would stay. */
    if (value_s < calm_s && calm_s * INT64_C(1000) <= settings_find(name)->max)
        value_s = calm_s;
    if (value_s * INT64_C(1000000) > limit_us)
        advice = advice_anywhere("rmctl config set %s %" PRIu32 "s", shell_word(name).text, value_s);
    notes_advise(notes, PROBLEM_NEAR_TIMEOUT, advice,
                 "earlier, %s for %s, and then recovered. After %s (%s), a failover would have ended all sessions%s",
                 what, status_duration(silent_ms * INT64_C(1000)).text, name, status_duration(limit_us).text,
                 advice.command[0] ? ". To tolerate longer pauses, run" : "");
}

void silences_add_notes(const struct status_facts *facts, struct notes *notes)
{
    const struct cluster *cluster = status_cluster(facts);
    struct silence_record longest = silences_find(facts);

    if (assessment_loses_packets(manager_snapshot(facts->manager).members, cluster->primary.node_id))
        return; /* that explains the silences, and has a problem of its own */
    silences_add_note(notes, "the primary's host sent no heartbeat", longest.host_ms, "failure_timeout",
                      assess_current_us(cluster));
    silences_add_note(notes, "the primary's raftmgrd sent no heartbeat", longest.daemon_ms, "stall_timeout",
                      policy_stall_us(&cluster->policy));
}

const char *silences_find_remedy(const struct silent_primary *replaced, uint32_t *ret_value_s)
{
    const char *name = !replaced->stalled ? "failure_timeout" : replaced->graced ? "stall_timeout" : "lease_ttl";

    *ret_value_s = silences_find_value_s(name, replaced->silent_ms);
    return name;
}

void silences_explain(const struct cluster *cluster, const struct silent_primary *replaced, char ret_text[NOTE_SIZE])
{
    const struct member *member = cluster_member(cluster, replaced->node_id);
    uint32_t value_s = 0;
    const char *name = silences_find_remedy(replaced, &value_s);
    char remedy[96];

    if (value_s != 0)
        (void)text_print(remedy, sizeof remedy, "%s = %" PRIu32 "s", name, value_s);
    else
        (void)text_print(remedy, sizeof remedy, "No value of %s", name);
    (void)text_print(ret_text, NOTE_SIZE, "%s %s was only silent, for %s. %s would have waited for it%s.",
                     replaced->stalled ? "raftmgrd on" : "The host of", member ? member->name : "the old primary",
                     status_duration(replaced->silent_ms * INT64_C(1000)).text, remedy,
                     value_s != 0 && !replaced->stalled && !replaced->graced
                         ? ", with the fence module or as long a lease_ttl"
                         : "");
}
