/*
 * streamer.c - pg_receivewal, through the slot BACKUP_SLOT of any writable server. See archives.h.
 *
 * It begins with the segment in which its folder ends, and goes through each row of the server's history from there,
 * also those of zero length. It fetches the history file of each timeline that it comes to, and no other. The faults of
 * the members' network do not hinder it, so it may get further than the next primary.
 */
#include "world.h"

bool streamer_is_connected(const struct host *host)
{
    const struct streamer *streamer = &host->world->archives.streamer;

    return streamer->connected && streamer->host == host->index && streamer->run == host->server.run;
}

void streamer_set_up(struct host *primary)
{
    struct streamer *streamer = &primary->world->archives.streamer;

    *streamer = (struct streamer){ .timeline = wal_timeline(primary->world, primary->server.wal),
                                   .at = segment_of(primary->server.wal.end) };
    disk_make_slot(primary, BACKUP_SLOT)->from = streamer->at;
}

/* Takes the complete segments of its timeline before `end`. False: the server has removed the next one. */
static bool streamer_take(struct host *host, uint64_t end)
{
    struct world *world = host->world;
    struct streamer *streamer = &world->archives.streamer;
    struct folder *folder = &world->archives.folders[STREAMED];

    if (streamer->timeline > 1)
        folder_enter(folder, streamer->timeline, 0)->there = true;
    for (; streamer->at + SEGMENT_BYTES <= end; streamer->at += SEGMENT_BYTES) {
        const struct file wanted = file_of_segment(world, host->server.wal, streamer->at);
        const struct file *file = folder_find(&disk_of(host)->pg_wal, wanted.timeline, wanted.at);
        if (!file || !file->there)
            return false;
        *folder_enter(folder, wanted.timeline, wanted.at) = wanted;
    }
    return true;
}

/* False: it ends with an error. */
static bool streamer_stream(struct host *host)
{
    struct world *world = host->world;
    struct streamer *streamer = &world->archives.streamer;
    uint32_t newest = wal_timeline(world, host->server.wal);
    struct history history;

    wal_history(world, host->server.wal, &history);
    for (uint32_t i = 0; i < history.count; i++) {
        if (history.rows[i].timeline.no != streamer->timeline)
            continue;
        if (history.rows[i].end.at <= streamer->at)
            return false;
        /* It has streamed another timeline of this number. The server has no such segment. */
        if (i > 0 && streamer->at < segment_of(history.rows[i - 1].end.at))
            return false;
        streamer->lacks = !streamer_take(host, history.rows[i].end.at);
        if (streamer->lacks)
            return false;
        streamer->timeline = i + 1 < history.count ? history.rows[i + 1].timeline.no : newest;
        if (!histories_has(&host->server, streamer->timeline))
            check_fail(world, "G8", "n%u lacks the history file of timeline %u", host->index + 1, streamer->timeline);
    }
    if (streamer->timeline != newest || streamer->at > host->server.wal.end)
        return false;
    streamer->lacks = !streamer_take(host, host->server.wal.end);
    return !streamer->lacks;
}

/* A copy of the slot is young after a clone or rewind, and gives way on a disk that is too small. */
static void streamer_judge_slot(struct host *primary, const struct disk_slot *slot)
{
    struct archives *archives = &primary->world->archives;
    const struct disk *disk = disk_of(primary);
    uint64_t needed = archives->streamer.at;
    struct history history;

    /* What the program has beyond the end of its timeline is of no use. */
    wal_history(primary->world, primary->server.wal, &history);
    for (uint32_t i = 0; i < history.count; i++)
        if (history.rows[i].timeline.no == archives->streamer.timeline && history.rows[i].end.at < needed)
            needed = segment_of(history.rows[i].end.at);
    /* A checkpoint may have come between the look at pg_wal and the order that has placed the copy. And a rewind
     * brings the holes of its source's WAL. */
    bool late = slot && disk->copied && slot->from < primary->server.oldest && needed < primary->server.oldest;
    if (late || (!slot ? disk->copied : (disk->copied || disk->small) && segment_of(slot->from) > needed))
        archives->streamer.may_lack = true;
}

void streamer_tick(struct world *world)
{
    struct streamer *streamer = &world->archives.streamer;
    struct host *host = &world->hosts[streamer->host];
    struct host *primary = archives_primary(world);

    if (primary)
        streamer_judge_slot(primary, disk_find_slot(disk_of(primary), BACKUP_SLOT));
    if (!streamer_is_connected(host) || host->server.state != SERVER_PRIMARY)
        host = primary;
    streamer->connected = false;
    if (!host || host_frozen(host) || world->now_us < streamer->off_until_us)
        return;
    struct disk_slot *slot = disk_find_slot(disk_of(host), BACKUP_SLOT);
    streamer->lacks = !slot;
    if (!slot || !streamer_stream(host))
        return;
    streamer->connected = true;
    streamer->host = host->index;
    streamer->run = host->server.run;
    slot->from = host->server.wal.end;
}
