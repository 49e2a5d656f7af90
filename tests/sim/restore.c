/* restore.c - the checkers G8 and ROOM: what a restore from each archive reaches, and what a disk gives up. */
#include "base/text.h"
#include "core/wal/wal_limit.h"
#include "world.h"

#define RESTORED_WITHIN_US (480 * SEC) /* each refused file needs rounds of offers, and there may be dozens */
#define FULL_FOR_US (60 * SEC)

static bool restore_has_history(struct folder *folder, uint32_t timeline)
{
    const struct file *file = folder_find(folder, timeline, 0);

    return file && file->there;
}

/*
 * For each segment PostgreSQL takes the file of the newest timeline of the target's history that had begun by its end.
 * It stops at a file that is missing or damaged, or that has other WAL.
 */
static uint64_t restore_replay(struct world *world, enum archive_kind kind, struct wal target)
{
    struct folder *folder = &world->archives.folders[kind];
    uint64_t at = segment_of(world->archives.backups[kind].end);

    for (; at + SEGMENT_BYTES <= target.end; at += SEGMENT_BYTES) {
        const struct file *file = folder_find(folder, file_of_segment(world, target, at).timeline, at);
        if (!file || !file->there || file->torn || !wal_holds(world, target, file->content))
            break;
    }
    return at;
}

/* recovery_target_timeline = latest: number by number above the backup's, until a history file is missing. */
static uint32_t restore_find_latest(struct world *world, enum archive_kind kind)
{
    struct archives *archives = &world->archives;
    uint32_t timeline = wal_timeline(world, archives->backups[kind]);

    while (restore_has_history(&archives->folders[kind], timeline + 1))
        timeline++;
    return timeline;
}

/* "": the restore has all of `wanted`. */
static void restore_try(struct host *primary, enum archive_kind kind, struct wal wanted, char ret_why[TEXT_SIZE])
{
    struct world *world = primary->world;
    uint32_t latest = restore_find_latest(world, kind);
    const struct file *history = folder_find(&world->archives.folders[kind], latest, 0);
    uint64_t reached = restore_replay(world, kind, primary->server.wal);

    ret_why[0] = '\0';
    if (!wal_holds(world, primary->server.wal, world->archives.backups[kind]) || world->archives.backups[kind].end == 0)
        (void)text_print(ret_why, TEXT_SIZE, "has no backup");
    else if (latest != wal_timeline(world, primary->server.wal))
        (void)text_print(ret_why, TEXT_SIZE, "takes timeline %u for the latest", latest);
    else if (history && history->torn && latest != wal_timeline(world, world->archives.backups[kind]))
        (void)text_print(ret_why, TEXT_SIZE, "cannot read the history of timeline %u", latest);
    else if (reached < wanted.end)
        (void)text_print(ret_why, TEXT_SIZE, "ends at %" PRIX64 ", before %" PRIX64, reached, wanted.end);
}

/* Lets a second pass. False: the time is over, or a checker has failed. */
static bool restore_wait(struct world *world, int64_t until_us)
{
    world->end_us += SEC;
    while (world_next(world, world->end_us))
        continue;
    return world->end_us < until_us && !world->check.failed;
}

/* For the trace of a run that has failed. */
static void restore_show(struct host *host)
{
    const struct disk *disk = disk_of(host);
    const struct folder *pg_wal = &disk->pg_wal;
    const struct archive_mark *mark = &host->manager.node.pg.wal.archive.mark;
    const struct problems *problems = &host->manager.report.problems;
    char name[WAL_NAME_SIZE];

    if (host->world->check.failed)
        return;
    world_trace(host, "archive: WAL from %" PRIX64 " to %" PRIX64 ", redo %" PRIX64 ", mark %" PRIX64,
                disk_oldest(disk), disk->known.end, disk->redo, mark->wal.at);
    world_trace(host, "archive: the disk has %" PRIu64 " segments, other files take %" PRIu64,
                disk->total_bytes / SEGMENT_BYTES, disk->other_bytes / SEGMENT_BYTES);
    for (uint32_t i = 0; i < disk->slot_count; i++)
        world_trace(host, "archive: slot %s at %" PRIX64, disk->slots[i].name, disk->slots[i].from);
    for (uint32_t i = 0; i < problems->count; i++)
        world_trace(host, "archive: status says: %s", problems->list[i].text);
    for (uint32_t i = 0; i < pg_wal->count; i++) {
        const bool *notes = pg_wal->files[i].notes;
        file_name(&pg_wal->files[i], name);
        if (pg_wal->files[i].there && !notes[NOTE_DONE])
            world_trace(host, "archive: %s: ready %d, queued %d, aside %d, doubted %d", name, notes[NOTE_READY],
                        notes[NOTE_QUEUED], notes[NOTE_ASIDE], notes[NOTE_DOUBTED]);
    }
}

/*
 * The model writes on a full disk, so WAL that waits for the archiver can be many times its size: the time counts only
 * while WAL does not get less, and the operator ends no doubt (G8.2). A node that waits for `rmctl node reinit` takes
 * no WAL, and keeps its own for the operator.
 */
static void restore_check_room(struct host *host)
{
    struct world *world = host->world;
    const struct disk *disk = &world->archives.disks[host->index];
    const struct archive_mark *mark = &host->manager.node.pg.wal.archive.mark;
    char doubted[NAME_SIZE] = "";
    uint64_t least_bytes = UINT64_MAX;
    int64_t until_us = 0;

    do {
        if (disk->full_since_us == 0 || (!world->profile.attended && rejoin_is_stranded(host)))
            return;
        if (disk_wal_bytes(disk) < least_bytes || strcmp(doubted, mark->doubted) < 0) {
            (void)text_copy(doubted, sizeof doubted, mark->doubted);
            least_bytes = disk_wal_bytes(disk);
            until_us = world->now_us + FULL_FOR_US;
        }
    } while (restore_wait(world, until_us));
    restore_show(host);
    check_fail(world, "ROOM", "the disk of n%u stays full", host->index + 1);
}

void restore_check_end(struct world *world)
{
    struct archives *archives = &world->archives;
    int64_t until_us = world->now_us + RESTORED_WITHIN_US;
    char why[TEXT_SIZE] = "has no primary";

    if (!archives->on || !archives_primary(world) || archives->backups[PUSHED].end == 0)
        return;
    struct wal wanted = archives_primary(world)->server.wal; /* by G3 that is each acknowledged commit */
    for (enum archive_kind kind = 0; kind < ARCHIVE_KINDS; kind++) {
        do {
            if (archives_primary(world))
                restore_try(archives_primary(world), kind, wanted, why);
        } while (why[0] && restore_wait(world, until_us));
        if (why[0] && archives_primary(world))
            restore_show(archives_primary(world));
        if (why[0])
            check_fail(world, "G8", "a restore from the %s archive %s", kind == PUSHED ? "pushed" : "streamed", why);
    }
    for (uint32_t i = 0; i < world->profile.data; i++)
        restore_check_room(&world->hosts[i]);
}

/* A new backup makes up for a gap. So no node may be the cause of one, unless a limit of G8 says so. */
void restore_check_removal(struct host *host, const struct file *file)
{
    struct world *world = host->world;
    struct disk *disk = disk_of(host);
    const struct archive_mark *mark = &host->manager.node.pg.wal.archive.mark;
    const struct file *spare = folder_find(&disk->spares, file->timeline, file->at);
    const struct host *primary = archives_primary(world);
    struct wal backup = world->archives.backups[PUSHED];

    if (backup.end == 0 || file->at < segment_of(backup.end) || archiver_has(world, file) || !primary ||
        !wal_holds(world, primary->server.wal, file->content) || (spare && spare->there))
        return;
    bool named = file->at >= mark->gap_from.at && file->at < mark->gap_to.at;
    bool young = (disk->copied || disk->wrote) && !disk_find_slot(disk, ARCHIVE_SLOT);
    /* A new primary's WAL has had a gap since it was a standby, which is named at the latest when it takes over. */
    bool had_gap = (named || ((disk->small || young) && mark->wal.at < disk_oldest(disk))) &&
                   mark->timeline.no != wal_timeline(world, host->server.wal);
    /* The slot follows the mark that was saved with it, and the spare copies have a limit (G8.1, G8.2). */
    bool passed = file->at >= disk->slot_mark.gap_from.at && file->at < disk->slot_mark.gap_to.at;
    uint64_t spares_to = archive_find_spares(&host->manager.node.pg).from.at + ARCHIVE_SPARES_MAX * SEGMENT_BYTES;
    bool beyond = wal_file_is_segment(mark->doubted) && file->at >= spares_to && file->at < mark->doubted_to.at;
    /* WAL that the primary lacks too may go only from a full disk, or before the node could know that (G8.5). */
    const struct file *theirs = folder_find(&world->archives.disks[primary->index].pg_wal, file->timeline, file->at);
    bool full = wal_limit_is_stuck(&host->manager.node.pg.wal.room);
    bool may_go = theirs && theirs->there ? passed || young || disk->small : full || (disk->small && !passed && !young);
    if (host == primary ? had_gap : beyond || may_go)
        return;
    restore_show(host);
    check_fail(world, "G8", "n%u removes the segment at %" PRIX64 " of timeline %u, which the archive lacks",
               host->index + 1, file->at, file->timeline);
}
