/* picture.c - the state of the cluster at the end of a run: the first thing to read after a failure. */
#include "world.h"

static const char *server_text(const struct server *server)
{
    static const char *const names[] = { "down", "starting", "standby", "primary", "stopping" };

    if (!server->present)
        return "none";
    return server->incomplete ? "unfinished" : names[server->state];
}

static void picture_host(const struct host *host)
{
    const struct manager *manager = &host->manager;
    const struct server *server = &host->server;

    printf("  %s %s%s life %" PRIu64 " version %" PRIu64 " token %" PRIu64 " %s%s", host->name, host->up ? "" : "off ",
           host->daemon_up ? "" : "no daemon", host->start_no, manager->cluster.version, manager->cluster.token.no,
           why_name(manager->node_plan.why), manager->lead.raft.leader ? " leads: " : "");
    if (manager->lead.raft.leader)
        printf("%s (%s)", why_name(manager->leader_plan.why), manager->leader_plan.waiting);
    if (host->data && !member_may_confirm(&manager->config.self))
        printf("\n     %s, delayed by %" PRIu32 " ms, upstream n%d",
               manager->config.self.replication.nosync ? "nosync" : "sync",
               manager->config.self.replication.apply_delay_ms, manager->config.self.replication.upstream);
    if (host->data)
        printf("\n     directory %" PRIx64 " pg %s timeline %u end %" PRIX64 " replayed %" PRIX64
               " upstream %d%s%s acting %s"
               " \"%s\"",
               host->directory.no, server_text(server), wal_timeline(host->world, server->wal), server->wal.end,
               server->replayed, server->upstream, server->receiver.running ? " receiving" : "",
               server->clean ? " clean" : "", act_name(manager->node.acting), manager->problems[SOURCE_ACTION]);
    const struct member *member = cluster_member(&host->world->check.reference, host->node_id);
    if (host->data && member && host->world->check.reference.change.at != 0)
        printf("\n     part: work %d data %d old %d; has generation %" PRIu64 ", candidate %" PRIu64 ", runs %s \"%s\"",
               member->part.work, member->part.data, member->part.old, host->worker.made, host->worker.candidate.made,
               host->worker.running ? work_name(host->worker.order.task) : "nothing", manager->node.work.failure);
    printf("\n");
}

void picture(const struct world *world)
{
    static const char *const operations[] = { "none", "failover", "switchover", "follow" };
    static const char *const phases[] = { "none", "elected", "active" };
    const struct cluster *cluster = &world->check.reference;
    const struct server *source = &world->hosts[SOURCE_INDEX].server;

    printf("  agreed: version %" PRIu64 " token %" PRIu64 ", primary n%d %s under %" PRIu64
           " on timeline %u of %u, operation"
           " %s from n%d to n%d, pause %d\n",
           cluster->version, cluster->token.no, cluster->primary.node_id, phases[cluster->primary.phase],
           cluster->primary.token.no, cluster->primary.timeline.no, cluster->timeline_max.no,
           operations[cluster->operation.kind], cluster->operation.from, cluster->operation.to, cluster->pause);
    if (cluster_follows(cluster))
        printf("  source: %s, timeline %u end %" PRIX64 "; hold %d, repairing n%d\n", server_text(source),
               wal_timeline(world, source->wal), source->wal.end, cluster->following.hold.on,
               cluster->following.repairing);
    if (cluster->change.at != 0)
        printf("  %s: phase %d%s, maker n%d, \"%s\"; generation %" PRIu64 "\n",
               change_kind_name(cluster->change.wish.kind), cluster->change.phase,
               cluster->change.sealed ? ", sealed" : "", cluster->change.maker, cluster->change.failure,
               cluster->generation.made.id);
    for (uint32_t i = 0; i < cluster->requirement_count; i++) {
        printf("  requirement %" PRIu64 ": %u of", cluster->requirements[i].version, cluster->requirements[i].k);
        for (uint32_t j = 0; j < cluster->requirements[i].count; j++)
            printf(" %" PRIx64, cluster->requirements[i].directories[j].no);
        printf("\n");
    }
    for (uint32_t i = 0; i < world->profile.hosts; i++)
        picture_host(&world->hosts[i]);
}
