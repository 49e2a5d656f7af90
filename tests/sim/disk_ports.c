/* disk_ports.c - the manager's ports for WAL, on a fake disk. See disk.h and core/wal/wal_ports.h. */
#include "world.h"

static void port_look(void *ctx, const char *name, struct wal_file *ret_file)
{
    struct host *host = ctx;
    const struct file *file = folder_find_name(&disk_of(host)->pg_wal, name);

    *ret_file = (struct wal_file){ .size = file && file->there ? (int64_t)SEGMENT_BYTES : -1 };
    (void)text_copy(ret_file->name, sizeof ret_file->name, name);
    if (file)
        memcpy(ret_file->notes, file->notes, sizeof file->notes);
    if (host->world->plant == PLANT_MARK_RUNS_AHEAD && ret_file->notes[NOTE_READY]) {
        ret_file->notes[NOTE_READY] = false;
        ret_file->notes[NOTE_DONE] = true;
    }
}

static bool port_each(void *ctx, enum wal_list list, wal_visit_fn visit, void *visit_ctx)
{
    struct disk *disk = disk_of(ctx);
    const struct folder *folder = list == LIST_SPARES ? &disk->spares : &disk->pg_wal;
    char name[WAL_NAME_SIZE];

    for (uint32_t i = 0; i < folder->count; i++) {
        const struct file file = folder->files[i];
        for (enum archive_note note = NOTE_NONE; note < NOTE_KINDS; note++) {
            if (list == LIST_NOTES ? note == NOTE_DONE || !file.notes[note]
                                   : note != NOTE_NONE || !file.there || file.at == 0)
                continue;
            file_name(&file, name);
            visit(visit_ctx, name, note);
        }
    }
    return true;
}

static struct file *enter_name(struct folder *folder, const char *name)
{
    struct lsn at = { 0 };

    (void)wal_file_position(name, SEGMENT_BYTES, &at);
    return folder_enter(folder, wal_file_timeline(name).no, at.at);
}

static int port_note(void *ctx, const char *name, enum archive_note from, enum archive_note to, struct err *err)
{
    struct file *file = enter_name(&disk_of(ctx)->pg_wal, name);

    if (from != NOTE_NONE && !file->notes[from])
        return err_set(err, ERR_NOT_FOUND, "no such note");
    file->notes[from] = false;
    file->notes[to] = to != NOTE_NONE;
    return 0;
}

static int port_sync(void *ctx, struct err *err)
{
    (void)ctx;
    (void)err;
    return 0;
}

static void recall_histories(struct host *host, uint32_t first)
{
    struct disk *disk = disk_of(host);

    for (uint32_t timeline = first; timeline < wal_timeline(host->world, host->server.wal); timeline++) {
        struct file *file = folder_enter(&disk->pg_wal, timeline, 0);
        file->notes[NOTE_DONE] = file->notes[NOTE_DONE] && file->there;
        file->there = true;
        histories_add(&host->server, timeline);
    }
}

static int port_file(void *ctx, const char *name, enum wal_deed deed, struct err *err)
{
    struct host *host = ctx;
    struct disk *disk = disk_of(host);
    bool of_spares = deed == DEED_PUT_BACK || deed == DEED_DROP_SPARE;
    struct file *file = folder_find_name(of_spares ? &disk->spares : &disk->pg_wal, name);

    if (deed == DEED_RECALL) {
        recall_histories(host, wal_file_timeline(name).no);
        return 0;
    }
    if (!file || !file->there || deed == DEED_UNPARTIAL ||
        (deed == DEED_REMOVE && host->world->plant == PLANT_NO_ROOM_MADE))
        return err_set(err, ERR_NOT_FOUND, "no such file");
    if (deed == DEED_SPARE || deed == DEED_PUT_BACK) {
        struct file *copy = enter_name(of_spares ? &disk->pg_wal : &disk->spares, name);
        copy->content = file->content;
        copy->there = true;
        return 0;
    }
    if (deed == DEED_REMOVE)
        restore_check_removal(host, file);
    file->there = false;
    return 0;
}

static int port_save(void *ctx, const struct archive_record *record, struct err *err)
{
    (void)err;
    disk_of(ctx)->record = *record;
    return 0;
}

static void port_wake_archiver(void *ctx)
{
    archiver_wake(ctx);
}

static enum archiver_answer port_ask_archiver(void *ctx, struct archiver_counts *ret_counts)
{
    const struct host *host = ctx;

    *ret_counts = host->world->archives.archivers[host->index].counts;
    return host->server.state == SERVER_PRIMARY && !server_mute(host) ? ARCHIVER_ANSWERED : ARCHIVER_SILENT;
}

static enum archive_proof port_compare(void *ctx, const char *name)
{
    struct host *host = ctx;
    struct archives *archives = &host->world->archives;
    const struct file *own = folder_find_name(&disk_of(host)->pg_wal, name);

    if (host->world->plant == PLANT_REFUSED_IS_THERE)
        return PROOF_EQUAL;
    return archives->readable && host->world->now_us >= archives->down_until_us && own && archiver_has(host->world, own)
               ? PROOF_EQUAL
               : PROOF_NONE;
}

static void port_rest(void *ctx)
{
    (void)ctx;
}

struct wal_ports disk_ports(struct host *host, struct archive_record *ret_record)
{
    if (!host->world->archives.on || !host->data)
        return (struct wal_ports){ 0 };
    *ret_record = disk_of(host)->record;
    return (struct wal_ports){
        .ctx = host,
        .look = port_look,
        .each = port_each,
        .note = port_note,
        .sync = port_sync,
        .file = port_file,
        .save = port_save,
        .wake_archiver = port_wake_archiver,
        .ask_archiver = port_ask_archiver,
        .compare = port_compare,
        .rest = port_rest,
    };
}
