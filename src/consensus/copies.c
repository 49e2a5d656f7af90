/* copies.c - entries on their way to an untrusted member, and back. See trust.h. */
#include "base/memory.h"
#include "consensus/envelope.h"
#include "consensus/private.h"
#include "consensus/wire.h"

#define HAND_EVERY_MS 50
#define PLACE_BYTES 32
#define LETTERS_MAX 128 /* for a member that reads slowly: libraft's queue has no end */

/* A message with bytes of its own, which live until it is sent. */
struct letter {
    struct raft_io_send request; /* must be first: libraft returns its address */
    struct raft_io_send *theirs; /* NULL: libraft has not asked for it */
    raft_io_send_cb done;
    unsigned *waiting; /* counts it */
    struct buf bytes;
    struct raft_entry entries[];
};

static struct letter *letter_new(unsigned count, struct raft_io_send *theirs, raft_io_send_cb done)
{
    struct letter *letter = memory_new(sizeof *letter + count * sizeof letter->entries[0]);

    letter->theirs = theirs;
    letter->done = done;
    buf_init(&letter->bytes, CONSENSUS_SNAPSHOT_BYTES_MAX);
    return letter;
}

static void letter_sent(struct raft_io_send *request, int status)
{
    struct letter *letter = (struct letter *)request;

    --*letter->waiting;
    if (letter->theirs)
        letter->done(letter->theirs, status);
    buf_release(&letter->bytes);
    free(letter);
}

/* The entries have their lengths, and their bytes follow each other. */
static void copies_point_at(struct raft_entry *entries, unsigned count, uint8_t *bytes)
{
    size_t at = 0;

    for (unsigned i = 0; i < count; at += entries[i++].buf.len) {
        entries[i].buf.base = bytes + at;
        entries[i].batch = bytes;
    }
}

static void letter_send(struct consensus *consensus, struct letter *letter, struct raft_message message)
{
    letter->waiting = &consensus->untrusted.letters[message.server_id % ARRAY_LEN(consensus->untrusted.letters)];
    int failed = ++*letter->waiting > LETTERS_MAX || letter->bytes.failed ? RAFT_CANCELED : 0;

    if (!failed && message.type == RAFT_INSTALL_SNAPSHOT) {
        message.install_snapshot.data = (struct raft_buffer){ letter->bytes.bytes, letter->bytes.length };
    } else if (!failed) {
        message.append_entries.entries = letter->entries;
        copies_point_at(letter->entries, message.append_entries.n_entries, letter->bytes.bytes);
    }
    if (!failed)
        failed = consensus->io_of_uv.send(&consensus->io, &letter->request, &message, letter_sent);
    if (failed)
        letter_sent(&letter->request, failed);
}

static raft_term copies_term_before(const struct raft_append_entries *append, unsigned at)
{
    return at > 0 ? append->entries[at - 1].term : append->prev_log_term;
}

/* The index and the term before it name the whole log up to there. So a copy fits into no other place. */
static struct cursor copies_describe_place(const struct raft_append_entries *append, unsigned at, struct buf *place)
{
    buf_init(place, PLACE_BYTES);
    buf_put_u64(place, append->prev_log_index + 1 + at);
    buf_put_u64(place, append->entries[at].term);
    buf_put_u64(place, copies_term_before(append, at));
    buf_put_u64(place, append->entries[at].type);
    assert(!place->failed);
    return cursor_of(place->bytes, place->length);
}

/* -- on the leader ------------------------------------------------------------------------------------------------ */

static bool copies_put_blanked(const struct consensus_trust *trust, const struct raft_entry *entry, struct buf *to)
{
    AUTO(buf) blanked = { .max = CONSENSUS_PROPOSAL_BYTES_MAX };
    const uint8_t *command = NULL;
    size_t length = 0;

    if (entry->type != RAFT_COMMAND) {
        buf_put(to, entry->buf.base, entry->buf.len);
        return true;
    }
    if (entry_decode(entry->buf.base, entry->buf.len, &command, &length, NULL) < 0 ||
        (length > 0 && !trust->blank(command, length, false, &blanked)) || blanked.failed)
        return false;
    uint8_t *wrapped = memory_new(entry_size(blanked.length));
    entry_encode(wrapped, blanked.bytes, blanked.length);
    buf_put(to, wrapped, entry_size(blanked.length));
    free(wrapped);
    return true;
}

static bool copies_put_entry(const struct consensus_trust *trust, const struct raft_append_entries *append, unsigned at,
                             struct letter *letter)
{
    const struct raft_entry *entry = &append->entries[at];
    size_t before = letter->bytes.length;
    AUTO(buf) place = { 0 };
    AUTO(buf) copy = { .max = CONSENSUS_PROPOSAL_BYTES_MAX };

    trust->encrypt(trust->ctx, copies_describe_place(append, at, &place), cursor_of(entry->buf.base, entry->buf.len),
                   &copy);
    if (copy.failed || !copies_put_blanked(trust, entry, &letter->bytes))
        return false;
    wire_put_copy(&letter->bytes, copy.bytes, copy.length);
    letter->entries[at] = *entry;
    letter->entries[at].buf.len = letter->bytes.length - before;
    return true;
}

static bool copies_put_snapshot(const struct consensus_trust *trust, const struct raft_buffer *data, struct buf *to)
{
    AUTO(buf) state = { .max = CONSENSUS_STATE_BYTES_MAX };
    AUTO(buf) blanked = { .max = CONSENSUS_STATE_BYTES_MAX };

    return snapshot_decode(&state, data->base, data->len, NULL) == 0 &&
           trust->blank(state.bytes, state.length, true, &blanked) && !blanked.failed &&
           snapshot_encode(to, blanked.bytes, blanked.length, NULL) == 0;
}

int copies_send(struct consensus *consensus, struct raft_io_send *request, const struct raft_message *message,
                raft_io_send_cb done)
{
    const struct consensus_trust *trust = &consensus->callbacks.trust;
    unsigned count = message->type == RAFT_APPEND_ENTRIES ? message->append_entries.n_entries : 0;
    struct letter *letter = letter_new(count, request, done);
    bool whole = message->type == RAFT_APPEND_ENTRIES ||
                 copies_put_snapshot(trust, &message->install_snapshot.data, &letter->bytes);

    for (unsigned i = 0; i < count && whole; i++)
        whole = copies_put_entry(trust, &message->append_entries, i, letter);
    letter->bytes.failed = letter->bytes.failed || !whole;
    letter_send(consensus, letter, *message);
    return 0;
}

/* -- on the untrusted member -------------------------------------------------------------------------------------- */

/* Raft's order of two logs: negative if the one with this end is behind this member's, and 0 if they are the same. */
static int copies_compare_end(struct raft *raft, raft_term term, raft_index index)
{
    raft_index last = raft_last_index(raft);
    raft_term own = guard_term_at(raft, last);

    return term != own ? (term > own) - (term < own) : (index > last) - (index < last);
}

void copies_keep(struct consensus *consensus, raft_index first, const struct raft_entry *entries, size_t count)
{
    struct untrusted *untrusted = &consensus->untrusted;

    for (size_t i = 0; i < count; i++) {
        const struct raft_buffer *bytes = &entries[i].buf;
        if (wire_find_copy(entries[i].type, cursor_of(bytes->base, bytes->len), NULL) == bytes->len)
            continue;
        if (!untrusted->kept)
            untrusted->kept = memory_new(COPIES_KEPT * sizeof *untrusted->kept);
        struct kept_entry *kept = &untrusted->kept[(first + i) % COPIES_KEPT];
        free(kept->entry.buf.base);
        *kept = (struct kept_entry){ first + i, entries[i] };
        kept->entry.buf.base = memcpy(memory_new(bytes->len), bytes->base, bytes->len);
    }
}

void copies_release(struct consensus *consensus)
{
    for (size_t i = 0; i < COPIES_KEPT && consensus->untrusted.kept; i++)
        free(consensus->untrusted.kept[i].entry.buf.base);
    free(consensus->untrusted.kept);
}

/* NULL: it is not kept, or the log has another one there by now. */
static const struct raft_entry *copies_find_kept(const struct consensus *consensus, raft_index index)
{
    const struct kept_entry *kept = consensus->untrusted.kept ? &consensus->untrusted.kept[index % COPIES_KEPT] : NULL;

    if (!kept || index == 0 || kept->index != index || kept->entry.term != guard_term_at(&consensus->raft, index))
        return NULL;
    return guard_term_at(&consensus->raft, index - 1) != 0 ? &kept->entry : NULL;
}

void copies_hand_back(struct consensus *consensus, const struct raft_message *request)
{
    const struct raft_request_vote *vote = &request->request_vote;
    struct raft *raft = &consensus->raft;
    bool behind = copies_compare_end(raft, vote->last_log_term, vote->last_log_index) < 0;
    raft_index last = raft_last_index(raft);
    raft_index before = last;

    if ((!behind && vote->term >= raft->current_term + vote->pre_vote) ||
        uv_now(consensus->loop) < consensus->untrusted.hand_at)
        return;
    consensus->untrusted.hand_at = uv_now(consensus->loop) + HAND_EVERY_MS;
    while (behind && copies_find_kept(consensus, before) &&
           (before != vote->last_log_index || guard_term_at(raft, before) != vote->last_log_term))
        before--;
    struct raft_message message = *request;
    message.type = RAFT_APPEND_ENTRIES;
    message.append_entries = (struct raft_append_entries){ .term = raft->current_term,
                                                           .prev_log_index = before,
                                                           .prev_log_term = guard_term_at(raft, before),
                                                           .leader_commit = HANDED_BACK,
                                                           .n_entries = (unsigned)(last - before) };
    struct letter *letter = letter_new(message.append_entries.n_entries, NULL, NULL);
    for (unsigned i = 0; i < message.append_entries.n_entries; i++) {
        letter->entries[i] = consensus->untrusted.kept[(before + 1 + i) % COPIES_KEPT].entry;
        buf_put(&letter->bytes, letter->entries[i].buf.base, letter->entries[i].buf.len);
    }
    letter_send(consensus, letter, message);
}

/* -- on the candidate --------------------------------------------------------------------------------------------- */

/* Appends the entries from `first` on, as their leader had them. False: one of them is not proven. */
static bool copies_decrypt(const struct consensus_trust *trust, const struct raft_message *message, unsigned first,
                           struct raft_entry *ret_entries, struct buf *to)
{
    const struct raft_append_entries *append = &message->append_entries;

    for (unsigned at = first; at < append->n_entries; at++) {
        const struct raft_entry *entry = &append->entries[at];
        enum consensus_copy found = CONSENSUS_COPY_FORGED;
        size_t before = to->length;
        struct cursor copy;
        AUTO(buf) place = { 0 };
        if (wire_find_copy(entry->type, cursor_of(entry->buf.base, entry->buf.len), &copy) < entry->buf.len)
            found = trust->decrypt(trust->ctx, copies_describe_place(append, at, &place), copy, to);
        if (found == CONSENSUS_COPY_FORGED)
            trust->refused(trust->ctx, message->server_id, "a forged or repeated entry");
        if (found != CONSENSUS_COPY_TRUE)
            return false;
        ret_entries[at - first] =
            (struct raft_entry){ .term = entry->term, .type = entry->type, .buf.len = to->length - before };
    }
    return true;
}

static void *copies_for_libraft(const void *bytes, size_t length)
{
    void *memory = raft_malloc(length);

    assert(memory && bytes);
    return memcpy(memory, bytes, length);
}

struct raft_append_entries copies_take(struct consensus *consensus, const struct raft_message *message)
{
    const struct raft_append_entries *append = &message->append_entries;
    struct raft *raft = &consensus->raft;
    struct raft_entry entries[WIRE_ENTRIES_MAX];
    AUTO(buf) bytes = { .max = CONSENSUS_SNAPSHOT_BYTES_MAX };
    raft_index before = append->prev_log_index;
    unsigned first = 0;

    for (; first < append->n_entries; first++, before++)
        if (before >= raft->commit_index && guard_term_at(raft, before + 1) != append->entries[first].term)
            break;
    unsigned count = append->n_entries - first;
    if (count == 0 || !copies_decrypt(&consensus->callbacks.trust, message, first, entries, &bytes) ||
        raft->state != RAFT_CANDIDATE || guard_term_at(raft, before) != copies_term_before(append, first) ||
        copies_compare_end(raft, append->entries[append->n_entries - 1].term, before + count) <= 0)
        return (struct raft_append_entries){ 0 };
    copies_point_at(entries, count, copies_for_libraft(bytes.bytes, bytes.length));
    return (struct raft_append_entries){ .prev_log_index = before,
                                         .prev_log_term = copies_term_before(append, first),
                                         .entries = copies_for_libraft(entries, count * sizeof entries[0]),
                                         .n_entries = count };
}
