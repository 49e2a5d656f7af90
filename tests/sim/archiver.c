/* archiver.c - PostgreSQL's archiver on a primary, and the archive to which it pushes files. See archives.h. */
#include "world.h"

#define ATTEMPTS 3
#define SLEEP_US (60 * SEC) /* after these, unless it is woken */

static struct archiver *archiver_of(const struct host *host)
{
    return &host->world->archives.archivers[host->index];
}

bool archiver_has(struct world *world, const struct file *file)
{
    const struct file *copy = folder_find(&world->archives.folders[PUSHED], file->timeline, file->at);

    return copy && copy->there && !copy->torn && (file->at == 0 || wal_holds(world, copy->content, file->content));
}

void archiver_wake(struct host *host)
{
    struct archiver *archiver = archiver_of(host);

    if (!archiver->copies.there && archiver->attempts == 0)
        archiver->next_at_us = 0;
}

/* History files go first, and then the oldest name. */
static struct file *archiver_find_ready(struct folder *pg_wal)
{
    struct file *best = NULL;

    for (uint32_t i = 0; i < pg_wal->count; i++) {
        struct file *file = &pg_wal->files[i];
        if (!file->notes[NOTE_READY])
            continue;
        if (!best || ((file->at == 0) != (best->at == 0) ? file->at == 0
                      : file->timeline != best->timeline ? file->timeline < best->timeline
                                                         : file->at < best->at))
            best = file;
    }
    return best;
}

/* PostgreSQL removes a note whose file is gone, when it comes to it. */
static const struct file *archiver_choose(struct folder *pg_wal)
{
    struct file *file;

    while ((file = archiver_find_ready(pg_wal)) && !file->there)
        file->notes[NOTE_READY] = false;
    return file;
}

static void archiver_begin(struct host *host, struct archiver *archiver, const struct file *file)
{
    struct world *world = host->world;
    struct archives *archives = &world->archives;
    struct file *copy = folder_enter(&archives->folders[PUSHED], file->timeline, file->at);

    if (world->now_us < archives->down_until_us || (copy->there && (archives->strict || !archiver_has(world, file)))) {
        archiver->counts.failures++;
        file_name(file, archiver->counts.last_failed);
        archiver->attempts = (archiver->attempts + 1) % ATTEMPTS;
        archiver->next_at_us = world->now_us + (archiver->attempts ? SEC : SLEEP_US);
        return;
    }
    archiver->copies = *file;
    archiver->attempts = 0;
    archiver->written = copy->there;
    archiver->next_at_us = world->now_us + rand_between(&archives->rand, 0, archives->copy_us);
    if (archives->tears && !copy->there)
        copy->there = copy->torn = true;
}

static void archiver_go_on(struct host *host, struct archiver *archiver)
{
    const struct file *copies = &archiver->copies;

    if (!archiver->written) {
        *folder_enter(&host->world->archives.folders[PUSHED], copies->timeline, copies->at) =
            (struct file){ copies->timeline, copies->at, copies->content, .there = true };
        archiver->written = true;
        return;
    }
    struct file *file = folder_find(&disk_of(host)->pg_wal, copies->timeline, copies->at);
    if (file && file->notes[NOTE_READY]) {
        file->notes[NOTE_READY] = false;
        file->notes[NOTE_DONE] = true;
    }
    archiver->counts.archived++;
    file_name(copies, archiver->counts.last_archived);
    world_trace(host, "archiver: %s", archiver->counts.last_archived);
    archiver->copies.there = false;
}

void archiver_tick(struct host *host)
{
    struct archiver *archiver = archiver_of(host);

    if (archiver->run != host->server.run)
        *archiver = (struct archiver){ .run = host->server.run };
    if (host->server.state != SERVER_PRIMARY || host_frozen(host) || host->world->now_us < archiver->next_at_us)
        return;
    if (archiver->copies.there)
        archiver_go_on(host, archiver);
    const struct file *file = archiver->copies.there ? NULL : archiver_choose(&disk_of(host)->pg_wal);
    if (file)
        archiver_begin(host, archiver, file);
}
