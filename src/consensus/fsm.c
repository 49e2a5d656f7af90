/* fsm.c - passes agreed entries and snapshots between libraft and the daemon. */
#include "base/memory.h"
#include "consensus/envelope.h"
#include "consensus/private.h"
#include "consensus/wire.h"

struct unapplied { /* a copy of a command in the log */
    struct unapplied *next;
    raft_index index;
    raft_term term;
    size_t length;
    uint8_t bytes[];
};

/* Stops this member. As in consensus_down(), only the first reason is kept. */
static void fsm_report_unreadable(struct consensus *consensus, const char *what, const struct err *err)
{
    consensus->outdated = consensus->outdated || (!consensus->down && err->code == ERR_STALE);
    consensus_down(consensus, "could not %s: %s", what, err->text);
}

static int fsm_decode(const struct raft_buffer *entry, const uint8_t **ret_bytes, size_t *ret_length, struct err *err)
{
    size_t size = wire_find_copy(RAFT_COMMAND, cursor_of(entry->base, entry->len), NULL);

    return entry_decode(entry->base, size, ret_bytes, ret_length, err);
}

/* Always returns 0: after an error libraft would offer the same entry for ever. An unreadable entry stops this
 * member. */
static int fsm_apply(struct raft_fsm *fsm, const struct raft_buffer *entry, void **ret_result)
{
    struct consensus *consensus = fsm->data;
    const uint8_t *bytes = NULL;
    size_t length = 0;
    struct err err;

    *ret_result = NULL;
    if (consensus->down)
        return 0;
    int failed = fsm_decode(entry, &bytes, &length, &err);
    if (!failed && length > 0)
        failed = consensus->callbacks.apply(consensus->callbacks.ctx, bytes, length, &err);
    if (failed)
        fsm_report_unreadable(consensus, "apply the log", &err);
    return 0;
}

/* Copies the snapshot into one buffer, which libraft frees with raft_free. */
static int fsm_copy_snapshot(const struct buf *snapshot, struct raft_buffer *ret_buffers[], unsigned *ret_count)
{
    struct raft_buffer *buffer = raft_malloc(sizeof *buffer);

    if (!buffer)
        return RAFT_NOMEM;
    buffer->base = raft_malloc(snapshot->length);
    buffer->len = snapshot->length;
    if (!buffer->base) {
        raft_free(buffer);
        return RAFT_NOMEM;
    }
    memcpy(buffer->base, snapshot->bytes, snapshot->length);
    *ret_buffers = buffer;
    *ret_count = 1;
    return 0;
}

/*
 * libraft notes that a configuration is committed only after the step in which it has applied that entry. A snapshot of
 * the same step would contain the previous configuration. After a restart from it, the newer one would stay uncommitted
 * for ever, and this member could change no member as the leader.
 */
static bool fsm_configuration_lags(const struct raft *raft)
{
    return raft->configuration_uncommitted_index > raft->trail.snapshot.index &&
           raft->configuration_uncommitted_index <= raft->last_applied;
}

/* On failure libraft asks again after the next entry. */
static int fsm_take_snapshot(struct raft_fsm *fsm, struct raft_buffer *ret_buffers[], unsigned *ret_count)
{
    struct consensus *consensus = fsm->data;
    AUTO(buf) state = { .max = CONSENSUS_STATE_BYTES_MAX };
    AUTO(buf) snapshot = { .max = CONSENSUS_SNAPSHOT_BYTES_MAX };

    if (fsm_configuration_lags(&consensus->raft))
        return RAFT_BUSY;
    if (consensus->down || consensus->callbacks.snapshot(consensus->callbacks.ctx, &state) < 0 || state.failed)
        return RAFT_BUSY;
    if (snapshot_encode(&snapshot, state.bytes, state.length, NULL))
        return RAFT_BUSY;
    return fsm_copy_snapshot(&snapshot, ret_buffers, ret_count);
}

static int fsm_restore(struct raft_fsm *fsm, struct raft_buffer *buffer)
{
    struct consensus *consensus = fsm->data;
    struct err err;
    AUTO(buf) state = { .max = CONSENSUS_STATE_BYTES_MAX };

    int failed = snapshot_decode(&state, buffer->base, buffer->len, &err);
    if (!failed)
        failed = consensus->callbacks.restore(consensus->callbacks.ctx, state.bytes, state.length, &err);
    if (failed) {
        fsm_report_unreadable(consensus, "restore a snapshot", &err);
        return RAFT_MALFORMED;
    }
    raft_free(buffer->base);
    return 0;
}

void fsm_release(struct consensus *consensus, raft_index last)
{
    while (consensus->unapplied && consensus->unapplied->index <= last) {
        struct unapplied *oldest = consensus->unapplied;
        consensus->unapplied = oldest->next;
        free(oldest);
    }
}

void fsm_keep(struct consensus *consensus, raft_index first, const struct raft_entry *entries, size_t count)
{
    struct unapplied **end = &consensus->unapplied;
    const uint8_t *bytes = NULL;
    size_t length = 0;

    fsm_release(consensus, consensus->raft.last_applied);
    while (*end && (*end)->index < first)
        end = &(*end)->next;
    while (*end) {
        struct unapplied *replaced = *end;
        *end = replaced->next;
        free(replaced);
    }
    for (size_t i = 0; i < count; i++) {
        bool command = entries[i].type == RAFT_COMMAND && fsm_decode(&entries[i].buf, &bytes, &length, NULL) == 0;
        if (!command || length == 0)
            continue;
        *end = memory_new(sizeof **end + length);
        **end = (struct unapplied){ .index = first + i, .term = entries[i].term, .length = length };
        memcpy((*end)->bytes, bytes, length);
        end = &(*end)->next;
    }
}

/* A snapshot or a failed write may have taken an entry out of the log. */
void consensus_read_unapplied(const struct consensus *consensus,
                              void (*each)(void *ctx, const uint8_t *bytes, size_t length), void *ctx)
{
    for (const struct unapplied *entry = consensus->unapplied; entry; entry = entry->next)
        if (entry->index > consensus->raft.last_applied && entry->term == guard_term_at(&consensus->raft, entry->index))
            each(ctx, entry->bytes, entry->length);
}

static void fsm_tell_snapshot(struct consensus *consensus, const struct raft_buffer *buffer)
{
    AUTO(buf) state = { .max = CONSENSUS_STATE_BYTES_MAX };

    if (snapshot_decode(&state, buffer->base, buffer->len, NULL) == 0)
        consensus->callbacks.logged(consensus->callbacks.ctx, state.bytes, state.length, true);
}

/* libraft frees nothing after a load that has failed. Neighbouring entries share one batch. */
static void fsm_free_loaded(struct raft_snapshot *snapshot, struct raft_entry *entries, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (i + 1 == count || entries[i].batch != entries[i + 1].batch)
            raft_free(entries[i].batch);
    raft_free(entries);
    if (!snapshot)
        return;
    raft_configuration_close(&snapshot->configuration);
    for (unsigned i = 0; i < snapshot->n_bufs; i++)
        raft_free(snapshot->bufs[i].base);
    raft_free(snapshot->bufs);
    raft_free(snapshot);
}

/* What cannot be read is passed over here: it stops this member when it is applied. */
static int fsm_load(struct raft_io *io, raft_term *term, raft_id *voted_for, struct raft_snapshot **snapshot,
                    raft_index *start_index, struct raft_entry *entries[], size_t *n_entries)
{
    struct consensus *consensus = (struct consensus *)(void *)((char *)io - offsetof(struct consensus, io));
    const uint8_t *bytes = NULL;
    size_t length = 0;

    int failed = consensus->io_of_uv.load(io, term, voted_for, snapshot, start_index, entries, n_entries);
    if (failed)
        return failed;
    raft_index last = *start_index + *n_entries - 1;
    if (!committed_is_held(consensus, *snapshot && (*snapshot)->index > last ? (*snapshot)->index : last)) {
        fsm_free_loaded(*snapshot, *entries, *n_entries);
        (void)snprintf(io->errmsg, sizeof io->errmsg, "it ends at entry %llu, but had reached entry %" PRIu64, last,
                       consensus->committed.index);
        return RAFT_CORRUPT;
    }
    /* Without a snapshot, a log begins with the members in entry 1. libraft would abort on any other one. */
    if (!*snapshot && *n_entries > 0 && (*start_index != 1 || (*entries)[0].type != RAFT_CHANGE)) {
        fsm_free_loaded(NULL, *entries, *n_entries);
        (void)snprintf(io->errmsg, sizeof io->errmsg, "its first entries are missing");
        return RAFT_CORRUPT;
    }
    copies_keep(consensus, *start_index, *entries, *n_entries);
    fsm_keep(consensus, *start_index, *entries, *n_entries);
    if (!consensus->callbacks.logged)
        return 0;
    if (*snapshot && (*snapshot)->n_bufs == 1)
        fsm_tell_snapshot(consensus, &(*snapshot)->bufs[0]);
    for (size_t i = 0; i < *n_entries; i++) {
        const struct raft_entry *entry = &(*entries)[i];
        /* The log keeps some entries that the snapshot includes. */
        if (*snapshot && *start_index + i <= (*snapshot)->index)
            continue;
        if (entry->type == RAFT_COMMAND && fsm_decode(&entry->buf, &bytes, &length, NULL) == 0 && length > 0)
            consensus->callbacks.logged(consensus->callbacks.ctx, bytes, length, false);
    }
    return 0;
}

void fsm_init(struct consensus *consensus)
{
    consensus->fsm = (struct raft_fsm){
        .version = 1, .data = consensus, .apply = fsm_apply, .snapshot = fsm_take_snapshot, .restore = fsm_restore
    };
}

void fsm_io(struct consensus *consensus)
{
    consensus->io.load = fsm_load;
}
