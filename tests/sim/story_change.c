/* story_change.c - the sentences of a story about upgrades and restores. See story.h. */
#include "core/log/generation.h"
#include "story.h"

static bool story_ask(struct story *story, struct command_change wanted)
{
    struct host *through = operator_through(story->world, false);

    if (through && wanted.step != CHANGE_OPEN)
        wanted.wish.kind = through->manager.cluster.change.wish.kind;
    return through && changes_ask(through, wanted);
}

bool happen_upgraded(struct story *story, struct host *node)
{
    (void)node;
    return story_ask(story, (struct command_change){ .wish.major = FIRST_MAJOR + 1,
                                                     .maker = story->world->check.reference.primary.node_id });
}

bool happen_point_set(struct story *story, struct host *node)
{
    (void)node;
    return changes_set_point(story->world);
}

bool happen_restored(struct story *story, struct host *node)
{
    uint32_t count = story->world->changes.point_count;

    return count > 0 &&
           story_ask(story, (struct command_change){ .wish = changes_wish_point(count - 1), .maker = node->node_id });
}

bool happen_committed(struct story *story, struct host *node)
{
    (void)node;
    return story_ask(story, (struct command_change){ .step = CHANGE_GO });
}

bool happen_finished(struct story *story, struct host *node)
{
    (void)node;
    return story_ask(story, (struct command_change){ .step = CHANGE_FINISH });
}

bool happen_data_deleted(struct story *story, struct host *node)
{
    (void)node;
    changes_delete_data(story->world);
    return true;
}

bool expect_pg_upgrade(struct story *story, struct host *const nodes[])
{
    (void)story;
    return nodes[0]->server.lent != LENT_NO;
}

bool expect_held(struct story *story, struct host *const nodes[])
{
    (void)nodes;
    for (const struct host *host = story->world->hosts; host < story->world->hosts + story->profile.hosts; host++)
        if (!change_is_held(&host->manager.cluster))
            return false;
    return true;
}

bool expect_new_major(struct story *story, struct host *const nodes[])
{
    (void)story;
    return nodes[0]->server.major > FIRST_MAJOR && nodes[0]->server.receiver.running;
}
