/* following.c - see following.h. */
#include "member/following.h"

#include "core/node/facts/source_watch.h"
#include "core/node/observe/observe.h"
#include "member/parts.h"

uint64_t manager_try_source(struct manager *manager, const struct source_link *link, const struct pg_status *pg)
{
    struct source_trial *trial = &manager->looks.trial;

    source_make_question(pg, link, &trial->question);
    if (manager->cluster.cluster_id != 0)
        trial->question.system_identifier = manager->cluster.system_identifier;
    trial->done = false;
    manager->looks.running = LOOKS_FOR_TRIAL;
    trial->question.cluster_id = manager->cluster.cluster_id;
    return ++trial->no;
}

void manager_reserve_slots(struct manager *manager)
{
    const struct cluster *cluster = &manager->cluster;
    uint32_t count = 0;

    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++)
        if (member->kind == NODE_DATA && member->registered && !member->being_removed)
            manager->looks.trial.question.reserves[count++] = member->node_id;
}

const struct source_trial *manager_source_trial(const struct manager *manager)
{
    return &manager->looks.trial;
}

void manager_looked_at_source(struct manager *manager, const struct source_look *look, int64_t now_us)
{
    struct source_looks *looks = &manager->looks;

    if (looks->running == LOOKS_FOR_TRIAL) {
        looks->trial.look = *look;
        looks->trial.done = true;
    } else if (cluster_follows(&manager->cluster)) {
        source_observe_look(&manager->node, &manager->cluster, &looks->inquiry, look, now_us);
    }
    looks->running = LOOKS_NOT;
}

static void following_read_last_record(struct manager *manager)
{
    const struct pg_status *pg = &manager->node.pg;
    struct source_memory *memory = &manager->node.source;

    if (!manager->ports.find_record ||
        (manager->looks.read_at_us == pg->at_us && memory->last.end.lsn.at == pg->end.at))
        return;
    manager->looks.read_at_us = pg->at_us;
    memory->last.end = (struct wal_point){ pg->timeline, pg->end };
    const struct wal_lookup found = manager->ports.find_record(manager->ports.ctx, memory->last.end);
    memory->last.checkpoint.at = found.record.end.at == pg->end.at ? found.shutdown.at : 0;
}

void manager_watch_source(struct manager *manager, int64_t now_us)
{
    const struct cluster *cluster = &manager->cluster;
    struct source_looks *looks = &manager->looks;

    if (!cluster_follows(cluster) && manager->node.source.observed)
        manager->node.source = (struct source_memory){ 0 };
    if (manager->node.kind != NODE_DATA || !(cluster_follows(cluster) || cluster_demotes(cluster)))
        return;
    following_read_last_record(manager);
    if (!cluster_follows(cluster))
        return;
    source_observe(&manager->node, now_us);
    const bool busy = looks->running == LOOKS_FOR_TRIAL ||
                      (looks->running == LOOKS_FOR_NODE && token_is(looks->inquiry.token, cluster->token));
    if (busy || !manager->ports.look_at_source || !source_inquire(&manager->node, cluster, now_us, &looks->inquiry))
        return;
    looks->running = LOOKS_FOR_NODE;
    manager->ports.look_at_source(manager->ports.ctx, &looks->inquiry.question);
}
