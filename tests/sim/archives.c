/* archives.c - what a seed draws for the archives, their faults, and their operator. See archives.h. */
#include "core/words/units.h"
#include "world.h"

#define FETCH_ROOM_BYTES (6 * SEGMENT_BYTES)
#define FILLED_BYTES (12 * SEGMENT_BYTES) /* other files leave WAL so much room at least */

void archives_draw(struct world *world)
{
    static const uint64_t small_segments[] = { 20, 28, 40 };
    struct archives *archives = &world->archives;
    struct rand *rand = &archives->rand;

    archives->on = profile_has(world, FAMILY_ARCHIVES, false);
    if (!archives->on)
        return;
    *archives = (struct archives){ .on = true };
    rand_seed(rand, world->seed * 0x9e3779b97f4a7c15U + 53);
    archives->strict = rand_below(rand, 3) != 0;
    archives->tears = rand_below(rand, 2) != 0;
    archives->readable = rand_below(rand, 3) != 0;
    archives->copy_us = rand_between(rand, 50 * MS, 700 * MS);
    for (uint32_t i = 0; i < HOSTS_MAX; i++) {
        struct disk *disk = &archives->disks[i];
        disk->known.branch = -1;
        disk->small = profile_has(world, FAMILY_SMALL_DISKS, false) && rand_below(rand, 4) != 0;
        disk->total_bytes = SEGMENT_BYTES * (disk->small ? small_segments[rand_below(rand, 3)] : 100000);
    }
}

struct host *archives_primary(struct world *world)
{
    struct host *host = world->check.present >= 0 ? &world->hosts[world->check.present] : NULL;

    return host && host->up && host->server.state == SERVER_PRIMARY ? host : NULL;
}

/* -- faults ------------------------------------------------------------------------------------------------------- */

static int64_t archives_draw_end(struct world *world, int64_t longest_us)
{
    int64_t until_us = world->now_us + rand_between(&world->archives.rand, SEC, longest_us);

    return until_us < world->heal_us ? until_us : world->heal_us;
}

/* The archive is down, the program does not run, or other files take all room on a disk, and stay. */
static void archives_fault(struct world *world)
{
    struct archives *archives = &world->archives;
    uint64_t draw = rand_below(&archives->rand, 150);
    struct host *host = &world->hosts[rand_below(&archives->rand, world->profile.data)];
    struct disk *disk = disk_of(host);

    if (draw == 0) {
        archives->down_until_us = archives_draw_end(world, 25 * SEC);
        world_trace(host, "the archive is down");
    } else if (draw == 1) {
        archives->streamer.off_until_us = archives_draw_end(world, 25 * SEC);
        world_trace(host, "the program that streams WAL ends");
    } else if (draw == 2 && disk->small &&
               disk->total_bytes - disk->other_bytes - disk_free_bytes(disk) >= FILLED_BYTES) {
        disk->other_bytes += disk_free_bytes(disk);
        world_trace(host, "other files fill the disk");
    }
}

/* -- the operator ------------------------------------------------------------------------------------------------- */

static void archives_back_up(struct host *primary, enum archive_kind kind)
{
    world_trace(primary, "operator: a base backup for the %s archive", kind == PUSHED ? "pushed" : "streamed");
    primary->world->archives.backups[kind] = primary->server.wal;
    if (kind == STREAMED)
        streamer_set_up(primary);
}

/* What follows these words of a command that status advises for the host; NULL: it advises none such. */
static const char *archives_read(const struct host *host, const char *words)
{
    const struct problems *problems = &host->manager.report.problems;

    for (uint32_t i = 0; i < problems->count; i++)
        if (strstr(problems->list[i].text, words))
            return strstr(problems->list[i].text, words) + strlen(words);
    return NULL;
}

static void archives_move_out(struct host *primary, const char *text)
{
    char name[WAL_NAME_SIZE];

    (void)snprintf(name, sizeof name, "%.*s", (int)strspn(text, "0123456789ABCDEF"), text);
    if (strlen(name) < WAL_NAME_SIZE - 1)
        (void)text_append(name, sizeof name, ".history");
    struct file *file = folder_find_name(&primary->world->archives.folders[PUSHED], name);
    const struct file *own = folder_find_name(&disk_of(primary)->pg_wal, name);
    const struct file *copies = &primary->world->archives.archivers[primary->index].copies;
    /* Status is a second behind: the archive may have taken the file just now. */
    if (!file || !file->there || !own || !own->there || own->notes[NOTE_DONE] ||
        (copies->there && copies->timeline == file->timeline && copies->at == file->at))
        return;
    world_trace(primary, "operator: moves %s out of the archive", name);
    *file = (struct file){ file->timeline, file->at, .there = false };
}

static void archives_confirm(struct host *primary, const char *text)
{
    struct world *world = primary->world;
    char position[LSN_TEXT_SIZE];
    struct lsn begin = { 0 };

    (void)snprintf(position, sizeof position, "%.*s", (int)strcspn(text, "\""), text);
    if (!lsn_from_text(position, &begin))
        check_fail(world, "ADVICE", "status reports the position %s", position);
    if (begin.at > primary->server.wal.end || archive_is_unclaimed(&primary->manager.node.pg))
        return;
    if (world->plant != PLANT_CLONE_IS_BACKUP) {
        check_excuse(primary, GAP_NEW_BACKUP);
        archives_back_up(primary, PUSHED);
    }
    (void)manager_confirm_backup(&primary->manager, begin, NULL);
}

/* A running standby has the first segment of the gap, and the primary has room. No operator is needed then (G8.5). */
static bool archives_can_fill_gap(struct host *primary)
{
    struct world *world = primary->world;
    const struct archive_mark *mark = &primary->manager.node.pg.wal.archive.mark;

    if (mark->gap_to.at == 0 || disk_free_bytes(disk_of(primary)) < FETCH_ROOM_BYTES)
        return false;
    const struct file wanted = file_of_segment(world, primary->server.wal, mark->gap_from.at);
    for (uint32_t i = 0; i < world->profile.data; i++) {
        struct host *host = &world->hosts[i];
        const struct file *file = folder_find(&disk_of(host)->pg_wal, wanted.timeline, wanted.at);
        if (host->up && host->server.state == SERVER_STANDBY && file && file->there)
            return true;
    }
    return false;
}

static void archives_mend_pushed(struct host *primary)
{
    struct world *world = primary->world;
    const char *failing = problems_named(&primary->manager.report.problems, PROBLEM_ARCHIVING_FAILS)
                              ? primary->manager.node.pg.wal.archive.failed
                              : NULL;
    const char *confirm = archives_read(primary, "rmctl archive confirm-backup ");

    /* This server has torn the file itself, as it would without raftmgr. */
    if (failing && world->now_us >= world->archives.down_until_us &&
        wal_file_timeline(failing).no == primary->manager.node.pg.timeline.no)
        archives_move_out(primary, failing);
    if (archives_read(primary, "--take-out ") && world->plant != PLANT_CLONE_IS_BACKUP)
        archives_move_out(primary, archives_read(primary, "--take-out "));
    else if (confirm && !archives_can_fill_gap(primary))
        archives_confirm(primary, confirm);
}

static void archives_mend_streamed(struct host *primary)
{
    struct world *world = primary->world;
    struct streamer *streamer = &world->archives.streamer;
    struct folder *folder = &world->archives.folders[STREAMED];
    const char *from = archives_read(primary, "--resume ");
    const char *empty = from ? strchr(from, ':') + 1 : NULL;
    char name[WAL_NAME_SIZE];
    struct lsn at = { 0 };

    /* Only these gaps may need `rmctl archive repair` (G8.4). */
    if ((world->check.epoch != 0 || world->archives.unbridged) &&
        problems_named(&primary->manager.report.problems, PROBLEM_ARCHIVE_LACKS_TIMELINE))
        for (uint32_t timeline = 2; timeline < wal_timeline(world, primary->server.wal); timeline++)
            folder_enter(folder, timeline, 0)->there = true;
    if (streamer->connected || world->now_us < streamer->off_until_us) {
        streamer->may_lack = streamer->may_lack && !streamer->connected;
    } else if (streamer->may_lack && (streamer->lacks || from)) {
        check_excuse(primary, GAP_NEW_BACKUP);
        archives_back_up(primary, STREAMED);
    } else if (from && empty && wal_file_position(empty, SEGMENT_BYTES, &at)) {
        world_trace(primary, "operator: has the program begin with %.24s", empty);
        for (uint32_t i = 0; i < folder->count; i++) {
            file_name(&folder->files[i], name);
            folder->files[i].there =
                folder->files[i].there && (folder->files[i].at == 0 || strncmp(name, from, WAL_NAME_SIZE - 1) < 0);
        }
        streamer->timeline = wal_file_timeline(empty).no;
        streamer->at = at.at;
    }
}

/* Status shows no slot that a failover would lose, and each standby has written the mark down. */
static bool archives_are_shared(struct world *world)
{
    for (uint32_t i = 0; i < world->profile.data; i++) {
        struct disk *disk = disk_of(&world->hosts[i]);
        if (!disk_find_slot(disk, BACKUP_SLOT) || disk->record.mark.timeline.no == 0)
            return false;
    }
    return true;
}

/* A backup counts once the archives are set up. One of a primary whose last WAL was lost is taken again. */
static void archives_operate(struct host *primary)
{
    struct world *world = primary->world;
    struct archives *archives = &world->archives;

    if (archives->backups[STREAMED].end == 0) {
        if (!archives->streamer.connected)
            streamer_set_up(primary);
        if (!archives_are_shared(world))
            return;
    }
    for (enum archive_kind kind = 0; kind < ARCHIVE_KINDS; kind++)
        if (archives->backups[kind].end == 0 || !wal_holds(world, primary->server.wal, archives->backups[kind]))
            archives_back_up(primary, kind);
    archives_mend_pushed(primary);
    archives_mend_streamed(primary);
}

void archives_moment(struct world *world)
{
    struct archives *archives = &world->archives;
    struct host *primary = archives_primary(world);

    if (!world->healed && archives->backups[PUSHED].end != 0)
        archives_fault(world);
    for (uint32_t i = 0; i < world->profile.data; i++) {
        if (!world->hosts[i].up)
            continue;
        disk_tick(&world->hosts[i]);
        archiver_tick(&world->hosts[i]);
    }
    if (archives->streamer.at != 0)
        streamer_tick(world);
    if (primary && primary->daemon_up && !host_frozen(primary) && world->now_us >= primary->paused_until_us &&
        world->now_us >= archives->operator_at_us && manager_serves_writes(&primary->manager, clock_of(primary))) {
        archives_operate(primary);
        bool busy = !world->healed && archives->backups[PUSHED].end != 0;
        archives->operator_at_us = world->now_us + rand_between(&archives->rand, 200 * MS, busy ? 10 * SEC : SEC / 2);
    }
    agenda_put(&world->agenda, (struct moment){ .kind = AT_ARCHIVES, .at_us = world->now_us + ARCHIVES_TICK_US });
}
