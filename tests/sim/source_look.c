/* source_look.c - answers a node's question about the source, as src/worker/source does. See source.h. */
#include "world.h"

static bool look_reaches_source(const struct host *host)
{
    return net_open(host->world, host->index, SOURCE_INDEX, TRAFFIC_WAL);
}

void source_begin_look(void *ctx, const struct source_question *question)
{
    struct host *host = ctx;
    struct follower_fake *follower = &host->world->source.followers[host->index];

    follower->question = *question;
    world_put(host, AT_SOURCE_SAW, look_reaches_source(host) ? world_chance(host->world, 5 * MS, 80 * MS) : 2 * SEC,
              ++follower->look_no, 0);
}

static void look_compare(const struct host *host, const struct source_question *question, struct source_look *look)
{
    const struct world *world = host->world;
    const struct server *source = &world->hosts[SOURCE_INDEX].server;
    const struct fork fork = source_find_fork(question, look);
    const enum opening opening = fork.diverged ? source_opening(world, source->wal, fork.at.at) : AFTER_RESTART;

    look->recovered_to_target = opening == AFTER_TARGET && world->plant != PLANT_RESTORE_PASSES;
    look->forks_at_segment = opening == AFTER_BACKUP && world->plant != PLANT_RESTORE_PASSES;
    if (!question->compares || fork.at.at == 0 || source->wal.end < fork.at.at)
        return;
    look->lacks_wal = fork.at.at < source->oldest;
    if (look->lacks_wal || host->server.wal.branch < 0)
        look->match = MATCH_UNKNOWN;
    else if (wal_common(world, source->wal, host->server.wal) >= fork.at.at || world->plant == PLANT_SOURCE_UNCOMPARED)
        look->match = MATCH_SAME;
    else
        look->match = MATCH_DIFFERENT;
}

static void look_prepare(struct server *source, const struct source_question *question, const struct source_look *look)
{
    const enum source_state state = source_judge(question, look);
    const bool will_stream = question->compares && !look->lacks_wal &&
                             (state == FOLLOW_STREAMING || (state == FOLLOW_DIVERGED && look->primary));

    if (question->prepares_copy && look->primary)
        source->control_timeline = look->end.timeline.no;
    for (uint32_t i = 0; i < source->slot_count; i++)
        if (strcmp(source->slots[i], question->slot) == 0)
            return;
    if (question->slot[0] && (will_stream || question->prepares_copy))
        (void)text_copy(source->slots[source->slot_count++], NAME_SIZE, question->slot);
}

static void look_describe(const struct host *source, struct source_look *look)
{
    const struct world *world = source->world;
    const struct server *server = &source->server;

    look->answer = ANSWER_GIVEN;
    (void)text_copy(look->host, sizeof look->host, source->conninfo);
    (void)text_copy(look->conninfo, sizeof look->conninfo, source->conninfo);
    look->system_identifier = server->system;
    look->primary = server->state == SERVER_PRIMARY;
    look->end = (struct wal_point){ { wal_timeline(world, server->wal) }, { server->wal.end } };
    wal_history(world, server->wal, &look->history);
    look->uptime_ms = (uint64_t)((world->now_us - world->source.started_us) / MS);
    look->checkpointed = server->control_timeline == look->end.timeline.no;
    look->can_rewind = true;
}

void source_end_look(struct host *host, const struct moment *moment)
{
    struct follower_fake *follower = &host->world->source.followers[host->index];
    struct host *source = &host->world->hosts[SOURCE_INDEX];
    struct source_look look = { 0 };

    if (moment->a != follower->look_no)
        return;
    if (look_reaches_source(host) &&
        (source->server.state == SERVER_PRIMARY || source->server.state == SERVER_STANDBY)) {
        look_describe(source, &look);
        look.replayed.at = host->server.state == SERVER_STANDBY ? host->server.replayed : 0;
        look_compare(host, &follower->question, &look);
        look_prepare(&source->server, &follower->question, &look);
        follower->shown = source->server.wal;
    }
    world_trace(host, "source: a look from %" PRIu64 " finds %s%s", follower->question.end.lsn.at,
                source_state_name(source_judge(&follower->question, &look)),
                follower->question.compares ? " by comparison" : "");
    manager_looked_at_source(&host->manager, &look, clock_of(host));
    host_turn(host);
}
