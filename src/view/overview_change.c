/* overview_change.c - an upgrade or a restore in words, with the command that helps. See change.h. */
#include "view/change.h"

#include "base/moment.h"
#include "base/shell.h"
#include "base/text.h"
#include "core/log/generation.h"
#include "core/words/units.h"

static void change_name(const struct change_wish *wish, char text[TEXT_SIZE])
{
    if (wish->kind == CHANGE_UPGRADE)
        (void)text_print(text, TEXT_SIZE, "%s to PostgreSQL %" PRIu32,
                         wish->dry_run ? "the dry run of an upgrade" : "the upgrade", wish->major);
    else if (wish_is_drill(wish))
        (void)text_copy(text, TEXT_SIZE, "the restore test");
    else
        (void)text_print(text, TEXT_SIZE, "%s to %s", wish->dry_run ? "the dry run of a restore" : "the restore",
                         wish->target_kind == TARGET_LSN    ? lsn_to_text(wish->target_lsn).text
                         : wish->target_kind == TARGET_TIME ? moment_text(wish->target_us).text
                         : wish->target_kind == TARGET_NAME ? wish->target_name
                                                            : "the end of the WAL");
}

static const char *change_doing(const struct cluster *cluster)
{
    static const char *const texts[][2] = {
        [PHASE_CHECKING] = { "is checking the nodes" },
        [PHASE_FETCHING] = { NULL, "is recovering a separate copy" },
        [PHASE_MAKING] = { "is running pg_upgrade", "is ending the recovery of the copy" },
        [PHASE_BUILDING] = { "is upgrading the standbys", "is being copied to the other nodes" },
        [PHASE_STOPPING] = { "is stopping the primary", "is stopping the primary" },
        [PHASE_COMMITTED] = { "is committed", "is committed" },
        [PHASE_CANCELED] = { "was canceled", "was canceled" },
        [PHASE_REHEARSED] = { "has passed", "has passed" },
    };
    const struct change *change = &cluster->change;
    const struct member *maker = cluster_member(cluster, change->maker);

    if (change->phase == PHASE_FETCHING && change->wish.dry_run)
        return "is choosing the backup";
    if (change->phase == PHASE_CANCELED && wish_is_drill(&change->wish) &&
        strcmp(change->failure, cluster->drills.failure) == 0)
        return "has failed";
    if (change->phase == PHASE_HELD && maker && maker->part.work == PART_FAILED)
        return "has failed: run 'rmctl restore' with another --to, or --cancel";
    if (change->phase == PHASE_HELD && change_shortfall(change))
        return "has an incomplete copy: run 'rmctl restore' with --to again, --look, --cancel, or --commit "
               "--accept-incomplete";
    if (change_is_held(cluster))
        return change->wish.kind == CHANGE_UPGRADE ? "is held: run 'rmctl upgrade' with --look, --commit or --cancel"
                                                   : "is ready: run 'rmctl restore' with --look to query the copy, "
                                                     "--commit to replace the cluster's data with it, or --cancel";
    return texts[change->phase][change->wish.kind] ? texts[change->phase][change->wish.kind] : "is open";
}

const char *overview_change_text(const struct cluster *cluster, char ret_text[NOTE_SIZE])
{
    char name[TEXT_SIZE];

    change_name(&cluster->change.wish, name);
    (void)text_print(ret_text, NOTE_SIZE, "%s %s", name, change_doing(cluster));
    return ret_text;
}

const char *overview_generation_text(const struct cluster *cluster, char ret_text[NOTE_SIZE])
{
    char name[TEXT_SIZE];

    change_name(&cluster->generation.wish, name);
    (void)text_print(ret_text, NOTE_SIZE, "%s is committed", name);
    return ret_text;
}

bool overview_change_pauses(const struct cluster *cluster)
{
    const struct change *change = &cluster->change;

    return change->sealed || change->phase == PHASE_STOPPING ||
           (cluster->operation.kind == OPERATION_FAILOVER && token_is(change->token, cluster->token));
}

bool overview_archives(const struct overview *overview)
{
    for (uint32_t i = 0; i < overview->member_count; i++) {
        const struct overview_member *row = &overview->members[i];
        if (row->member == status_agreed_primary(overview->facts))
            return row->last && row->last->wal.archives;
    }
    return false;
}

void overview_add_change(struct overview *overview)
{
    const struct cluster *cluster = overview->cluster;
    const char *last = change_kind_name(cluster->generation.wish.kind);
    char text[NOTE_SIZE];
    bool kept = false, late = false;

    if (cluster->drills.failure[0] && !cluster_follows(cluster)) /* a standby cluster cannot repeat the test */
        notes_add(&overview->problems, PROBLEM_RESTORE_TEST_FAILED,
                  "the last restore test has failed, %s. Correct the cause. If WAL or a backup is missing or damaged, "
                  "take a new base backup. Then run \"rmctl restore --drill\"",
                  cluster->drills.failure);
    if (change_is_open(&cluster->change) && !overview_change_pauses(cluster))
        notes_add(&overview->notes, PROBLEM_CHANGE_OPEN, "%s", overview_change_text(cluster, text));
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        overview->notes.about = member->node_id;
        kept = kept || member->part.old == OLD_KEPT;
        late = late || member->part.data == DATA_LATE;
        if (member->part.data == DATA_LATE)
            notes_add(&overview->notes, PROBLEM_CHANGE_NODE_BEHIND, "%s: %s", member->name, why_text(WHY_CHANGE_LATE));
        if (member->part.data == DATA_LEFT)
            notes_add(&overview->notes, PROBLEM_CHANGE_NODE_BEHIND,
                      "%s: it has missed the %s, and is rebuilt when its raftmgrd runs", member->name, last);
    }
    overview->notes.about = 0;
    if (kept && !late && !change_is_open(&cluster->change))
        notes_add(&overview->notes, PROBLEM_CHANGE_UNFINISHED,
                  "the nodes still keep their data from before the %s, which uses disk space. Take a new backup, and "
                  "then run \"rmctl %s --finish\"",
                  last, shell_word(last).text);
}
