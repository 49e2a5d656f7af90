/* source_problems.c - what a node of a standby cluster tells the operator about its source. */
#include "base/shell.h"
#include "core/node/facts/source_watch.h"
#include "core/problems/source_warnings.h"
#include "core/words/units.h"
#include "member/following.h"
#include "member/parts.h"

#define ARCHIVE_QUIET_US INT64_C(600000000)

/* A clone needs a server, so a cluster that follows an archive is rebuilt from a backup instead. */
static void source_advise_rebuild(const struct manager *manager, struct problems *problems, enum problem_name name,
                                  const char *text)
{
    const struct member *self = cluster_member(&manager->cluster, manager->node.node_id);

    if (manager->cluster.following.link.archive[0])
        problems_add(problems, name, "%s. Restore it from a newer backup", text);
    else
        problems_advise(problems, name, advice_anywhere("rmctl node reinit %s", shell_word(self->name).text),
                        "%s. To set its data aside and copy the source, run", text);
}

static void source_list_divergence(const struct manager *manager, struct problems *problems)
{
    const struct source_memory *memory = &manager->node.source;
    const struct lsn fork = source_find_fork(&memory->inquiry.question, &memory->look).at;
    char text[TEXT_SIZE];

    (void)text_print(text, sizeof text, "keeps %s of WAL after %s that the source's timeline %" PRIu32 " lacks",
                     bytes_text((int64_t)(memory->inquiry.question.end.lsn.at - fork.at)).text, lsn_to_text(fork).text,
                     memory->look.end.timeline.no);
    if (memory->failed_rewinds > 0 && !memory->rewind_unreached) {
        text_add(text, sizeof text, ", ", "and its rewind has failed: see the log of raftmgrd");
        source_advise_rebuild(manager, problems, PROBLEM_SOURCE_DIFFERENT, text);
        return;
    }
    if (source_allows_rewind(&manager->node)) {
        problems_advise(
            problems, PROBLEM_SOURCE_DIVERGED, advice_anywhere("rmctl cluster follow --rewind"),
            "%s: the source was restored or has failed over, or both sides have written. To give that WAL up, run",
            text);
        return;
    }
    const char *obstacle = memory->look.lacks_wal        ? "WAL that the source has removed"
                           : memory->look.adds_checksums ? "data checksums on this node, because the source has them"
                                                         : "wal_log_hints at the source";
    text_add(text, sizeof text, ", ", "and a rewind would need %s",
             memory->look.primary ? obstacle : "the source's primary");
    source_advise_rebuild(manager, problems, PROBLEM_SOURCE_DIFFERENT, text);
}

/* Says so if the node follows, but nothing shows that it has what the source's primary writes. */
static void source_list_doubts(const struct source_memory *memory, struct problems *problems)
{
    const struct source_look *look = &memory->look;
    const int64_t quiet_us = memory->looked_at_us - memory->moved_us;

    if (memory->inquiry.question.link.archive[0]) {
        if (!look->has_more && quiet_us >= ARCHIVE_QUIET_US)
            problems_add(problems, PROBLEM_SOURCE_ARCHIVE_QUIET,
                         "has found no new WAL in the archive for more than ten minutes. Unless the source is idle, "
                         "check its archiver");
    } else if (!look->primary && look->incomplete) {
        problems_add(problems, PROBLEM_SOURCE_NO_PRIMARY,
                     "follows the standby %s, because no primary of the source answers. The lag is unknown",
                     look->host);
    } else if (!look->primary) {
        problems_add(problems, PROBLEM_SOURCE_IS_STANDBY,
                     "follows the standby %s, so the lag behind the source's primary is unknown", look->host);
    }
}

static void source_list_state(const struct manager *manager, struct problems *problems)
{
    const struct source_look *look = &manager->node.source.look;

    switch (manager->node_plan.source) {
    case FOLLOW_STREAMING:
    case FOLLOW_ARCHIVE:
        source_list_doubts(&manager->node.source, problems);
        break;
    case FOLLOW_HELD:
        break;
    case FOLLOW_STARTING:
        if (manager->node.pg.replay_delayed && !manager->node.pg.receiver)
            problems_add(problems, PROBLEM_SOURCE_DELAYED,
                         "connects to the source only when its recovery_min_apply_delay lets it replay the WAL that it "
                         "has. Until then the source has to keep the WAL for it");
        else
            problems_add(problems, PROBLEM_SOURCE_CONNECTING,
                         "does not follow the source yet: it starts, replays its own WAL, or connects");
        break;
    case FOLLOW_REPAIRING:
        problems_add(problems, PROBLEM_SOURCE_CONNECTING,
                     "is being rewound or cloned, or waits until another node has a consistent copy");
        break;
    case FOLLOW_UNREACHED:
        problems_add(problems, PROBLEM_SOURCE_UNREACHABLE, "cannot reach the source: %s", look->error);
        break;
    case FOLLOW_REFUSED:
        problems_add(problems, PROBLEM_SOURCE_REFUSES, "cannot use the source: %s", look->error);
        break;
    case FOLLOW_NO_PRIMARY:
        problems_add(problems, PROBLEM_SOURCE_NO_PRIMARY,
                     "finds no current primary at the source, and no standby there with newer WAL");
        break;
    case FOLLOW_OTHER_SYSTEM:
        problems_add(problems, PROBLEM_SOURCE_OTHER_SYSTEM,
                     "keeps its data, because the source (%s) is another PostgreSQL system: its "
                     "identifier is %" PRIu64 ", and not %" PRIu64,
                     look->host, look->system_identifier, manager->cluster.system_identifier);
        break;
    case FOLLOW_DIVERGED:
        source_list_divergence(manager, problems);
        break;
    case FOLLOW_DIFFERENT:
        source_advise_rebuild(manager, problems, PROBLEM_SOURCE_DIFFERENT,
                              "keeps its data, because the source has other WAL or less on the same timeline, as after "
                              "a restore from a snapshot");
        break;
    case FOLLOW_WAL_GONE:
        source_advise_rebuild(manager, problems, PROBLEM_SOURCE_WAL_GONE,
                              look->later.at != 0 ? look->error : "needs WAL that the source no longer has");
        break;
    case FOLLOW_UNCOMPARED:
        source_advise_rebuild(manager, problems, PROBLEM_SOURCE_WAL_GONE,
                              "has no WAL file in common with the source, so the two cannot be compared");
        break;
    case FOLLOW_STALLED:
        problems_add(problems, PROBLEM_SOURCE_STALLED,
                     "reaches the source, but PostgreSQL takes no WAL from it: see the server's log");
        break;
    case FOLLOW_UNUSABLE:
        if (manager->node.pg.volumes == VOLUMES_COMPLETE)
            source_advise_rebuild(manager, problems, PROBLEM_FOLLOWER_UNUSABLE,
                                  "its data is missing or damaged, or its server was promoted by hand");
        break;
    }
}

void manager_list_source_problems(const struct manager *manager, struct problems *problems)
{
    const struct node_view *node = &manager->node;

    if (!cluster_follows(&manager->cluster) || node->kind != NODE_DATA || !node->hello || node->removed)
        return;
    source_list_state(manager, problems);
    source_list_warnings(&node->source.look, problems);
    if (node->source.look.idle_slot[0] && manager->node_plan.source != FOLLOW_STARTING)
        problems_add(problems, PROBLEM_SOURCE_SLOT_IDLE,
                     "an unused slot holds back VACUUM on %s. Unless its node follows again soon, run \"SELECT "
                     "pg_drop_replication_slot('%s')\" there",
                     node->source.look.host, node->source.look.idle_slot);
    if (node->source.look.stray.no != 0)
        problems_add(problems, PROBLEM_SOURCE_STRAY_TIMELINE,
                     "ignores timeline %" PRIu32
                     " of the archive, which forks before the end of its WAL. If the source "
                     "has moved to that timeline, this node needs a newer backup",
                     node->source.look.stray.no);
}
