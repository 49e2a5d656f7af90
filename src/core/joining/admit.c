/* admit.c - see admit.h. */
#include "core/joining/admit.h"

#include "core/assess/writer.h"
#include "core/epoch.h"

#define COPY_PROOF_US INT64_C(2000000) /* the last reports of a daemon that has ended may arrive late */

static bool admit_is_server(const struct raft_status *raft, uint64_t raft_id)
{
    for (uint32_t i = 0; i < raft->server_count; i++)
        if (raft->servers[i].raft_id == raft_id)
            return true;
    return false;
}

struct admit_answer admit_peer(const struct cluster *cluster, const struct raft_status *raft, bool hears_leader,
                               const struct admit_call *call)
{
    uint64_t raft_id = call->caller.raft_id;

    if (call->self.cluster_id == 0)
        return (struct admit_answer){ .verdict = ADMIT_NO_CLUSTER };
    if (call->caller.cluster_id != call->self.cluster_id)
        return (struct admit_answer){ .verdict = ADMIT_OTHER_CLUSTER };
    /* BEGIN_ANEW removes the members of other epochs together, once it is applied. */
    if (epoch_prevails(call->self.epoch, call->caller.epoch)) {
        /* One that stays is the last good copy if the promotion fails. Until that has ended, it can still go on alone.
         */
        bool stays = left_stays(&cluster->left, raft_id);
        bool expelled = cluster->epoch == call->self.epoch && (!stays || cluster->operation.kind == OPERATION_NONE);
        return (struct admit_answer){ .verdict = ADMIT_EPOCH_BEHIND, .expelled = expelled, .stays = stays };
    }
    if (call->caller.epoch != call->self.epoch)
        return (struct admit_answer){ .verdict = ADMIT_EPOCH_AHEAD };
    if (cluster->cluster_id == 0 || cluster_member_by_raft(cluster, raft_id))
        return (struct admit_answer){ .verdict = ADMIT_WELCOME };
    /* Raft ids are given out once (R19), so one that is gone from the applied state never comes back. */
    if (raft_id <= cluster->raft_id_last)
        return (struct admit_answer){ .verdict = ADMIT_REMOVED, .expelled = !admit_is_server(raft, raft_id) };
    /* A member that lags may have to receive the log from a leader that it does not know yet. */
    bool may_lead = !raft->leader && !hears_leader;
    bool welcome = !call->stream || may_lead || admit_is_server(raft, raft_id);
    return (struct admit_answer){ .verdict = welcome ? ADMIT_WELCOME : ADMIT_NOT_KNOWN_YET };
}

bool admit_is_second_daemon(const struct cluster *cluster, const struct member *member, const struct peer_report *heard,
                            uint64_t start_no, const char *address)
{
    const struct report *report = assess_current(cluster, member, heard);

    /* A copy counts its starts on from the same number as the original. */
    return report && report->hello && !report->leaving &&
           (start_no != report->start_no || strcmp(address, member->address) != 0);
}

bool admit_observe_copy(struct admit_copy *copy, bool is_second, int64_t heard_at_us, int64_t now_us)
{
    if (copy->last_us == 0 || now_us - copy->last_us >= ADMIT_COPY_GONE_US)
        *copy = (struct admit_copy){ .since_us = now_us };
    copy->is_proved = copy->is_proved || (is_second && heard_at_us - copy->since_us >= COPY_PROOF_US);
    if (is_second || copy->is_proved)
        copy->last_us = now_us;
    return is_second || copy->is_proved;
}

/* Two daemons with one node id would replace each other again and again. */
static struct admit_entry admit_find_hold(const struct admit_desk *desk, int32_t node_id, uint64_t asker,
                                          int64_t now_us)
{
    struct admit_entry entry = { .verdict = JOINING_CROWDED };

    for (uint32_t i = 0; i < APPLICANTS_MAX; i++) {
        const struct admit_hold *hold = &desk->holds[i];
        bool held = hold->waits || (now_us < hold->until_us && cluster_member(desk->cluster, hold->node_id));
        if (!held && entry.verdict == JOINING_CROWDED)
            entry = (struct admit_entry){ .verdict = JOINING_GRANTED, .hold = i };
        if (!held || hold->node_id != node_id)
            continue;
        if (!hold->waits && hold->asker == asker)
            return (struct admit_entry){ .verdict = JOINING_GRANTED, .hold = i };
        entry.verdict = hold->waits ? JOINING_UNDER_WAY : JOINING_TWIN;
    }
    return entry;
}

struct admit_entry admit_join(const struct admit_desk *desk, const struct command_join *wanted,
                              struct admit_asker asker, int64_t now_us)
{
    struct admit_entry entry = admit_find_hold(desk, wanted->node_id, asker.id, now_us);

    if (asker.format_max < desk->cluster->format)
        return (struct admit_entry){ .verdict = JOINING_TOO_OLD };
    if (entry.verdict != JOINING_GRANTED)
        return entry;
    const bool awaited = cluster_readmits_in_failover(desk->cluster, cluster_member(desk->cluster, wanted->node_id)) &&
                         writer_has_stopped(desk->cluster, desk->members);
    if (wanted->force && !awaited && !leader_voters_settled(desk->cluster, desk->members))
        return (struct admit_entry){ .verdict = JOINING_UNSETTLED };
    for (uint32_t i = 0; i < desk->server_count; i++) {
        const struct member *other = cluster_member_by_raft(desk->cluster, desk->servers[i].raft_id);
        if (other && other->node_id != wanted->node_id &&
            strcmp(desk->servers[i].address, wanted->profile.address) == 0)
            return (struct admit_entry){ .verdict = JOINING_ADDRESS_TAKEN, .other = other->node_id };
    }
    return entry;
}
