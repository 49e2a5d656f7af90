/* story_commits.c - which acknowledged commits a new primary has: the checkers say whether it may lack any. */
#include "story.h"

void story_note_commits(struct story *story)
{
    const struct world *world = story->world;
    struct story_commits *commits = &story->commits;

    for (uint32_t i = 0; i < world->branch_count; i++) {
        uint64_t acked = world->branches[i].acked;
        if (acked > commits->acked[i]) {
            assert(commits->count < STORY_COMMITS_MAX);
            commits->ends[commits->count++] = (struct wal){ (int32_t)i, acked };
        }
        commits->acked[i] = acked;
    }
}

uint32_t story_lost_commits(struct story *story, const struct host *host)
{
    struct story_commits *commits = &story->commits;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < commits->count; i++)
        if (check_carries(story->world, host->server.wal, commits->ends[i]))
            commits->ends[kept++] = commits->ends[i];
    uint32_t lost = commits->count - kept;
    commits->count = kept;
    return lost;
}
