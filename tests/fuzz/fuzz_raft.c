/*
 * fuzz_raft.c - a Raft stream: the check of consensus/wire.h, with libraft's reader and decoder behind it.
 *
 * libraft is built without the sanitizers. So each of its blocks ends at a page that cannot be read, and they are
 * counted. An input is the place at which the bytes are cut in two, and the bytes.
 */
#include "fuzz.h"

#include <limits.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "consensus/private.h"
#include "consensus/wire.h"
#include "unit/raft_wire.h"

#define TURNS_MAX 10000

static size_t blocks;
static unsigned heard, refused;

/* -- libraft's memory -- */

static size_t round_up(size_t size, size_t step)
{
    return (size + step - 1) / step * step;
}

static void *heap_malloc(void *data, size_t size)
{
    size_t page = (size_t)getpagesize();
    size_t usable = round_up(round_up(size, sizeof size) + sizeof size, page);
    uint8_t *pages = mmap(NULL, usable + page, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    (void)data;
    assert(size <= CONSENSUS_SNAPSHOT_BYTES_MAX && pages != MAP_FAILED);
    (void)mprotect(pages + usable, page, PROT_NONE);
    uint8_t *block = pages + usable - round_up(size, sizeof size);
    memcpy(block - sizeof size, &size, sizeof size);
    blocks++;
    return block;
}

static size_t heap_size(const void *block)
{
    size_t size = 0;

    if (block)
        memcpy(&size, (const uint8_t *)block - sizeof size, sizeof size);
    return size;
}

static void heap_free(void *data, void *block)
{
    size_t page = (size_t)getpagesize();
    size_t size = round_up(heap_size(block), sizeof size);
    size_t usable = round_up(size + sizeof size, page);

    (void)data;
    if (!block)
        return;
    (void)munmap((uint8_t *)block + size - usable, usable + page);
    blocks--;
}

static void *heap_calloc(void *data, size_t count, size_t size)
{
    return heap_malloc(data, count * size);
}

static void *heap_realloc(void *data, void *block, size_t size)
{
    void *grown = heap_malloc(data, size);

    if (block)
        memcpy(grown, block, size < heap_size(block) ? size : heap_size(block));
    heap_free(data, block);
    return grown;
}

/* -- what the handlers of libraft rely on -- */

static void hear_members(struct raft_configuration *members)
{
    assert(members->n > 0 && members->n <= CONSENSUS_MEMBERS_MAX);
    for (unsigned i = 0; i < members->n; i++)
        assert(strlen(members->servers[i].address) < CONSENSUS_ADDRESS_MAX);
    raft_configuration_close(members);
}

static void hear_entries(const struct raft_append_entries *append)
{
    raft_term term = append->prev_log_term;
    size_t length = 0;

    assert((append->prev_log_index == 0) == (term == 0));
    for (const struct raft_entry *entry = append->entries;
         append->n_entries > 0 && entry < append->entries + append->n_entries; entry++) {
        struct raft_configuration members;
        assert(entry->term > 0 && entry->term >= term && entry->buf.base == (uint8_t *)entry->batch + length);
        term = entry->term;
        length += entry->buf.len;
        struct cursor copy = { 0 };
        size_t own = wire_find_copy(entry->type, cursor_of(entry->buf.base, entry->buf.len), &copy);
        assert(own + copy.length <= entry->buf.len);
        if (entry->type != RAFT_CHANGE)
            continue;
        int failed = raft_configuration_decode(&entry->buf, &members);
        assert(!failed);
        hear_members(&members);
    }
    assert(term <= append->term);
    if (append->n_entries == 0)
        return;
    assert(length == heap_size(append->entries[0].batch));
    raft_free(append->entries[0].batch);
    raft_free(append->entries);
}

static void hear(struct raft_io *io, struct raft_message *message)
{
    struct raft_install_snapshot *install = &message->install_snapshot;

    (void)io;
    assert(refused == 0);
    heard++;
    if (message->type == RAFT_APPEND_ENTRIES)
        hear_entries(&message->append_entries);
    if (message->type != RAFT_INSTALL_SNAPSHOT)
        return;
    assert(install->last_index > 0 && install->last_term > 0 && install->data.len > 0 &&
           install->data.len == heap_size(install->data.base));
    hear_members(&install->conf);
    raft_free(install->data.base);
}

/* -- the stream -- */

static void note_refusal(void *ctx, uint64_t id, const char *what)
{
    (void)ctx;
    assert(id == SENDER && what[0]);
    refused++;
}

static void ignore_tick(struct raft_io *io)
{
    (void)io;
}

/* libraft's I/O prepares two segments when it begins. Without entries, it never looks at its directory again. */
static void remove_segments(uv_loop_t *loop, const char *directory)
{
    char path[PATH_MAX];

    while (loop->active_reqs.count > 0)
        (void)uv_run(loop, UV_RUN_ONCE);
    for (int number = 1; number <= 2; number++) {
        (void)snprintf(path, sizeof path, "%s/open-%d", directory, number);
        (void)unlink(path);
    }
    int failed = rmdir(directory);
    assert(!failed);
}

/* Of a member, only the transport and libraft's I/O run. */
static struct consensus *open_receiver(void)
{
    static struct raft_heap heap;
    static uv_loop_t loop;
    static struct consensus consensus = { .loop = &loop, .id = 1, .callbacks.forged = note_refusal };
    char directory[] = "/tmp/raftmgr-fuzz-XXXXXX";

    if (consensus.accept_stream)
        return &consensus;
    heap = *raft_heap_get();
    heap.malloc = heap_malloc;
    heap.free = heap_free;
    heap.calloc = heap_calloc;
    heap.realloc = heap_realloc;
    raft_heap_set(&heap);
    transport_init(&consensus);
    bool failed = !mkdtemp(directory) || uv_loop_init(&loop) ||
                  raft_uv_init(&consensus.io, &loop, directory, &consensus.transport) ||
                  consensus.io.init(&consensus.io, consensus.id, "here") ||
                  consensus.io.start(&consensus.io, UINT_MAX, ignore_tick, hear);
    assert(!failed);
    remove_segments(&loop, directory);
    return &consensus;
}

static void run(const uint8_t *bytes, size_t length)
{
    struct consensus *consensus = open_receiver();
    size_t blocks_before = blocks;
    int fds[2];

    if (length-- == 0 || socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds) < 0)
        return;
    size_t cut = *bytes < length ? *bytes : length;
    heard = refused = 0;
    consensus_accept(consensus, SENDER, "there", fds[0]);
    (void)send(fds[1], bytes + 1, cut, MSG_NOSIGNAL);
    (void)uv_run(consensus->loop, UV_RUN_NOWAIT);
    (void)send(fds[1], bytes + 1 + cut, length - cut, MSG_NOSIGNAL);
    (void)close(fds[1]);
    for (unsigned turn = 0; blocks != blocks_before; turn++) {
        assert(turn < TURNS_MAX);
        (void)uv_run(consensus->loop, UV_RUN_NOWAIT);
    }
}

/* Each message alone, and all in a row. They have to reach the decoder. */
static void make_seeds(void)
{
    AUTO(buf) all = { .max = FUZZ_BYTES_MAX };

    buf_put_u8(&all, AT_CHANGE + 1);
    for (enum raft_message_type type = RAFT_APPEND_ENTRIES; type <= RAFT_TIMEOUT_NOW; type++) {
        size_t begin = all.length;
        put_message(&all, type);
        fuzz_seed_for(0, all.bytes + begin, all.length - begin);
    }
    PUT_WORDS(&all, RAFT_APPEND_ENTRIES, 64, SENDER_TERM, 0, 0, HANDED_BACK, 1);
    PUT_WORDS(&all, 1, RAFT_CHANGE | (uint64_t)(MEMBERS_BYTES + 16) << 32, 0);
    put_members(&all);
    wire_put_copy(&all, (const uint8_t *)"copy", 4);
    fuzz_seed(all.bytes, all.length);
    run(all.bytes, all.length);
    assert(heard == RAFT_TIMEOUT_NOW + 1 && refused == 0);
}

const struct fuzz_target target_raft = { make_seeds, run };
