/* check_change.c - the checkers GEN, SEAL, COPIES and BACK, and what LIVE expects of a change. See check.h. */
#include "core/log/generation.h"
#include "world.h"

static bool wal_is(const struct world *world, struct wal left, struct wal right)
{
    return wal_holds(world, left, right) && wal_holds(world, right, left);
}

bool check_is_current(const struct world *world, struct wal wal)
{
    if (world->changes.made == 0 || world->changes.undone)
        return true;
    const struct image *image = change_image(world, world->changes.made);
    while (wal.branch >= (int32_t)image->first_branch)
        wal = (struct wal){ world->branches[wal.branch].parent, world->branches[wal.branch].fork };
    return wal.branch >= 0 && wal_holds(world, image->content.wal, wal);
}

bool check_carries(const struct world *world, struct wal holder, struct wal commit)
{
    for (uint32_t i = world->changes.image_count; i-- > 0 && !wal_holds(world, holder, commit);) {
        const struct image *image = &world->changes.images[i];
        if (image->kind == CHANGE_UPGRADE && wal_holds(world, holder, image->content.wal))
            holder = image->sealed;
    }
    return wal_holds(world, holder, commit);
}

/* -- COMMIT ------------------------------------------------------------------------------------------------------- */

static void check_copies(struct world *world, const struct generation *generation)
{
    for (const struct host *host = world->hosts; host < world->hosts + world->profile.data; host++) {
        const struct member *member = cluster_member(&world->check.reference, host->node_id);
        const struct candidate *candidate = &host->worker.candidate;
        bool late = generation->wish.kind == CHANGE_UPGRADE && member && member->replication.apply_delay_ms != 0;
        if (world->changes.copies >> host->index & 1 && !late &&
            (candidate->made != generation->made.id || !candidate->synced))
            check_fail(world, "COPIES",
                       "the %s is committed, and n%u has no durable candidate, though nobody left it out",
                       change_kind_name(generation->wish.kind), host->index + 1);
    }
}

/* Notes who has the last commit that a restore gives up. */
static void check_note_keepers(struct world *world)
{
    struct changes *changes = &world->changes;

    changes->last = (struct wal){ 0 };
    for (uint32_t i = 0; i < world->branch_count; i++)
        if (world->branches[i].acked != 0)
            changes->last = (struct wal){ (int32_t)i, world->branches[i].acked };
    for (const struct host *host = world->hosts; host < world->hosts + world->profile.data; host++)
        if (changes->last.end != 0 && host->joined &&
            cluster_member_by_raft(&world->check.reference, host->raft.raft_id) &&
            wal_holds(world, host->server.wal, changes->last))
            changes->keepers |= 1U << host->index;
}

/* From now on the base is the one acknowledged commit, so G3 cares for it. */
void check_generation(struct world *world)
{
    struct changes *changes = &world->changes;
    uint64_t made = world->check.reference.generation.made.id;

    /* `rmctl standby promote` commits the rest of its node's log, and an operator's FINISH may be in there. */
    for (uint32_t i = 0; i < world->check.reference.member_count; i++)
        if (world->check.reference.members[i].part.old == OLD_TO_REMOVE)
            changes->keepers &= ~(1U << (world->check.reference.members[i].node_id - 1));
    if (made == changes->made)
        return;
    changes->made = made;
    changes->undone = false;
    changes->keepers = 0;
    struct image *image = made != 0 ? &changes->images[made - 1] : NULL;
    if (image && image->kind == CHANGE_RESTORE && image->first_branch == 0)
        check_note_keepers(world);
    for (struct branch *branch = world->branches; branch < world->branches + world->branch_count; branch++)
        branch->acked = branch->shown = branch->shown_orderly = branch->lost_with_disks = 0;
    if (!image || image->first_branch != 0)
        return; /* a new epoch has gone back to it */
    image->first_branch = world->branch_count;
    world->branches[image->content.wal.branch].acked = image->content.wal.end;
    world->overrides.said_count = 0;
    memset(world->check.told_lsn, 0, sizeof world->check.told_lsn);
}

static void check_note_wish(struct world *world, const struct command_change *wanted)
{
    const struct cluster *reference = &world->check.reference;
    struct changes *changes = &world->changes;

    if (wanted->step == CHANGE_OPEN && reference->change.at == reference->version) {
        changes->copies = 0;
        for (const struct member *member = reference->members; member < reference->members + reference->member_count;
             member++)
            changes->copies |= (uint32_t)(member->kind == NODE_DATA && member->registered) << (member->node_id - 1);
    }
    for (uint32_t i = 0; i < wanted->without_count; i++)
        changes->copies &= ~(1U << (wanted->without[i] - 1));
    for (uint32_t i = 0; i < world->profile.data; i++)
        if (!world->hosts[i].joined || !cluster_member_by_raft(reference, world->hosts[i].raft.raft_id))
            changes->copies &= ~(1U << i);
    if (wanted->step == CHANGE_FINISH)
        changes->keepers = 0;
}

/* Only an operator who has read and confirmed it may undo a restore. */
static void check_note_survivor(struct host *host)
{
    if (host->undoes_restore && host->kept.branch >= 0 && !check_is_current(host->world, host->kept))
        host->world->changes.undone = true;
}

/* An override undoes a restore only if its own failover elects data from before it. A restored node may win instead. */
static void check_note_elected(struct host *host)
{
    struct world *world = host->world;
    const struct meant *word = override_under(world, world->check.reference.token.no);
    struct wal wal = host_wal(host);

    if (word && word->undoes_restore && wal.branch >= 0 && !check_is_current(world, wal))
        world->changes.undone = true;
}

void check_change_committed(struct world *world, const struct command *command)
{
    const struct generation *generation = &world->check.reference.generation;
    struct wal lost;

    if (command->kind == COMMAND_CHANGE)
        check_note_wish(world, &command->change);
    if (command->kind == COMMAND_BEGIN_ANEW)
        check_note_survivor(world_host(world, world->check.reference.primary.node_id));
    if (command->kind == COMMAND_ELECT)
        check_note_elected(world_host(world, world->check.reference.primary.node_id));
    if (generation->made.id == world->changes.made)
        return;
    const struct image *image = change_image(world, generation->made.id);
    check_copies(world, generation);
    if (image->kind == CHANGE_UPGRADE && !wal_holds_all_acked(world, image->sealed, &lost))
        check_fail(world, "SEAL", "the upgrade lacks the commit acknowledged at %" PRIu64 " of timeline %u", lost.end,
                   world->branches[lost.branch].timeline);
    check_generation(world);
}

/* -- the files of a host ------------------------------------------------------------------------------------------ */

void check_work(struct host *host)
{
    const struct worker *worker = &host->worker;
    enum work_task task = worker->order.task;
    bool links = worker->order.wish.kind == CHANGE_UPGRADE && (task == WORK_MAKE || task == WORK_BUILD);

    if ((links || task == WORK_SWITCH) && (!worker->owns || host->act.running))
        check_fail(host->world, "GEN", "n%u begins the task %s while raftmgrd uses the data directory", host->index + 1,
                   work_name(task));
}

void check_linked(struct host *host)
{
    const struct worker *worker = &host->worker;
    const struct image *image = change_image(host->world, worker->order.made.id);

    if (!wal_is(host->world, worker->candidate.linked, image->sealed))
        check_fail(host->world, "SEAL", "n%u builds at %" PRIu64 ", and the primary has stopped at %" PRIu64,
                   host->index + 1, worker->candidate.linked.end, image->sealed.end);
}

void check_switched(struct host *host)
{
    const struct candidate *candidate = &host->worker.candidate;
    struct wal now = host_wal_on_disk(host);

    if (host->worker.order.wish.kind == CHANGE_UPGRADE && now.branch >= 0 && host->server.system != SYSTEM_OTHER &&
        !wal_holds(host->world, candidate->linked, now) && host->server.lent == LENT_NO)
        check_fail(host->world, "GEN", "n%u takes a candidate whose files its old server has changed since",
                   host->index + 1);
}

void check_own_files(struct host *host)
{
    if (host->server.lent != LENT_NO || host->worker.switching || (host->worker.running && host->worker.owns))
        check_fail(host->world, "GEN", "n%u does %s with files that the worker has not given back", host->index + 1,
                   act_name(host->act.action.kind));
}

void check_old_start(struct host *host)
{
    const struct worker *worker = &host->worker;

    if (worker->old_starts && host->server.present &&
        host->server.wal.end > change_image(host->world, worker->made)->content.wal.end)
        check_fail(host->world, "GEN", "the old server of n%u starts on files that the new one has changed",
                   host->index + 1);
}

/* After a host thaws, its server may open for a moment under an older token. */
bool check_opens(struct host *host)
{
    struct world *world = host->world;

    if (check_is_current(world, host->server.wal)) {
        world->changes.data_gone = false;
        return true;
    }
    if (!check_is_excused(host) || host->server.conf.token.no >= world->check.reference.generation.token.no)
        check_fail(world, world->check.reference.generation.wish.kind == CHANGE_RESTORE ? "BACK" : "GEN",
                   "n%u is primary with WAL that the %s has given up", host->index + 1,
                   change_kind_name(world->check.reference.generation.wish.kind));
    return false;
}

void check_old_data(struct world *world)
{
    const struct changes *changes = &world->changes;

    for (const struct host *host = world->hosts; host < world->hosts + world->profile.data; host++)
        if (changes->keepers >> host->index & 1 && (wal_holds(world, host_wal_on_disk(host), changes->last) ||
                                                    wal_holds(world, host->worker.old, changes->last)))
            return;
    if (changes->keepers != 0)
        check_fail(world, "BACK", "no node has the data from before the restore, and nobody has finished it");
}

void check_forget_host(struct host *host)
{
    host->world->changes.copies &= ~(1U << host->index);
    host->world->changes.keepers &= ~(1U << host->index);
}

const char *check_change_undone(const struct host *host)
{
    const struct cluster *reference = &host->world->check.reference;
    const struct part *part = &cluster_member(reference, host->node_id)->part;

    if (change_is_open(&reference->change))
        return "an upgrade or a restore is open";
    if (part->data == DATA_LATE && stream_replay_held(host))
        return NULL;
    if (part->work != PART_NONE || part->data != DATA_PRESENT || part->old == OLD_TO_REMOVE ||
        reference->generation.chores)
        return "a task of an upgrade or a restore is not done";
    return host->worker.candidate.change != 0 || host->server.lent != LENT_NO ? "a candidate is left" : NULL;
}
