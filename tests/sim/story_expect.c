/* story_expect.c - what may be expected in a story: one row a sentence, one function each. */
#include "story.h"

#include "log.h"

#define STALLED_US (300 * MS) /* clients commit many times a second */

typedef bool (*expectation)(struct story *story, struct host *const nodes[]);

static bool expect_primary(struct story *story, struct host *const nodes[])
{
    const struct cluster *reference = &story->world->check.reference;

    return reference->primary.node_id == nodes[0]->node_id && reference->primary.phase == PRIMARY_ACTIVE &&
           reference->operation.kind == OPERATION_NONE && server_writable(nodes[0]) &&
           server_listening(nodes[0]) == LISTENING_YES;
}

static bool expect_elected(struct story *story, struct host *const nodes[])
{
    const struct cluster *reference = &story->world->check.reference;

    return reference->primary.node_id == nodes[0]->node_id && reference->primary.phase == PRIMARY_ELECTED &&
           !cluster_fenced(reference);
}

static bool expect_no_primary(struct story *story, struct host *const nodes[])
{
    (void)nodes;
    for (uint32_t i = 0; i < story->profile.data; i++)
        if (server_writable(&story->world->hosts[i]))
            return false;
    return true;
}

static bool expect_streams(struct story *story, struct host *const nodes[])
{
    const struct server *server = &nodes[0]->server;

    (void)story;
    return server->state == SERVER_STANDBY && server->receiver.running && server->receiver.from == nodes[1]->index;
}

static bool expect_commits(struct story *story, struct host *const nodes[])
{
    (void)nodes;
    return story->world->now_us - story->world->check.last_ack_us < STALLED_US;
}

static bool expect_no_commits(struct story *story, struct host *const nodes[])
{
    return !expect_commits(story, nodes);
}

static bool expect_stale(struct story *story, struct host *const nodes[])
{
    int64_t read_us = nodes[0]->server.stale_read_us;

    return read_us != 0 && story->world->now_us - read_us < STALLED_US;
}

static bool expect_not_stale(struct story *story, struct host *const nodes[])
{
    return !expect_stale(story, nodes);
}

static bool expect_commit_unapplied(struct story *story, struct host *const nodes[])
{
    static struct cluster logged; /* large */

    (void)story;
    log_read(nodes[0], &logged);
    return logged.generation.no > nodes[0]->manager.cluster.generation.no;
}

static bool expect_complete(struct story *story, struct host *const nodes[])
{
    char why[128];

    (void)nodes;
    return check_at_rest(story->world, why, sizeof why);
}

static const struct {
    const char *sentence;
    expectation holds;
} expectations[] = {
    { "NODE is the primary", expect_primary },
    { "there is no primary", expect_no_primary },
    { "NODE streams from NODE", expect_streams },
    { "clients can commit", expect_commits },
    { "clients cannot commit", expect_no_commits },
    { "the cluster is complete", expect_complete },
    { "NODE is elected", expect_elected },
    { "NODE answers stale reads", expect_stale },
    { "NODE answers no stale read", expect_not_stale },
    { "pg_upgrade runs on NODE", expect_pg_upgrade },
    { "the restore waits for the operator", expect_held },
    { "NODE has logged the commit, and not applied it", expect_commit_unapplied },
    { "NODE streams with the new version", expect_new_major },
};

bool story_holds(struct story *story, const char *text, bool *ret_holds)
{
    struct host *nodes[SENTENCE_NODES_MAX] = { NULL };

    for (size_t i = 0; i < ARRAY_LEN(expectations); i++)
        if (sentence_is(story->world, expectations[i].sentence, text, nodes)) {
            *ret_holds = expectations[i].holds(story, nodes);
            return true;
        }
    (void)story_fail(story, "nothing of that kind can be expected. These sentences are known:");
    for (size_t i = 0; i < ARRAY_LEN(expectations); i++)
        printf("      %s\n", expectations[i].sentence);
    return false;
}
