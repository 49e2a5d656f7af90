/* round.c - one round on a standby: fetches the list, compares it with the page cache, and reads what is missing. */
#include "worker/warm/warm.h"

#include <signal.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/relay_socket.h"
#include "pg/connections/known_servers.h"
#include "pg/files/warm_order.h"
#include "worker/parcel_stream.h"
#include "worker/warm/host.h"
#include "worker/warm/pages.h"

#define READ_US INT64_C(60000000) /* after this, the list is too old */
#define TELL_US 500000
#define READERS_US 5000000
#define READER_RESTS_S 300
#define UNCACHED_MAX 3 /* so many files in a row show that reading does not fill the page cache */

struct warmer {
    struct warm_order order;
    struct relations relations;
    struct hot_list missing; /* the primary's list, and after the comparison what the page cache lacks of it */
    struct hot_list cached;  /* the rest, if it is refreshed */
    struct warm_count count;
    struct warm_quota quota;
    struct warm_round round;
    uint64_t data_bytes;
    uint32_t uncached;
    bool has_readers;
    bool lacks_memory;
    int64_t end_us, tell_us, readers_us;
};

static void warmer_tell(struct warmer *warmer, enum warm_state state)
{
    AUTO(buf) text = { .max = WARM_ORDER_BYTES_MAX };

    warmer->round.state = state;
    warm_round_write(&warmer->round, &text);
    (void)parcel_stream_write(STDOUT_FILENO, text.bytes, text.length, NULL);
}

static bool warmer_add_size(void *ctx, const struct relation_file *file)
{
    struct warmer *warmer = ctx;
    const int64_t bytes = file_size(relations_path(&warmer->relations, file).text);

    warmer->data_bytes += bytes > 0 ? (uint64_t)bytes : 0;
    return warmer->data_bytes < WARM_SMALL_BYTES;
}

/* --- the list --- */

static int warmer_ask(struct warmer *warmer, int fd, struct err *err)
{
    AUTO(buf) request = { .max = sizeof(uint32_t) };
    uint8_t answer = 0;
    int failed = parcel_stream_await_relay(fd, err);

    buf_put_u32(&request, WARM_MAGIC);
    if (!failed)
        failed = parcel_stream_write(fd, request.bytes, request.length, err);
    if (!failed)
        failed = parcel_stream_read(fd, &answer, sizeof answer, err);
    warmer->round.busy = answer == WARM_ANSWER_BUSY;
    return failed;
}

static int warmer_fetch(struct warmer *warmer, struct err *err)
{
    const struct pg_config *config = &warmer->order.config;
    AUTO_FD fd = relay_socket_call_aside(config->runtime_directory, config->node_id, warmer->order.primary_id, err);
    AUTO(parcel_stream) stream = { 0 };
    struct cursor record;

    if (fd < 0)
        return fd;
    parcel_stream_open(&stream, fd);
    int kind = warmer_ask(warmer, fd, err);
    if (kind == 0)
        warmer_tell(warmer, WARM_UNKNOWN);
    while (kind >= 0 && (kind = parcel_stream_get(&stream, &record, err)) >= 0 && kind != PARCEL_END) {
        if (kind == PARCEL_SIZE)
            warmer->round.primary_us = cursor_u64(&record) & UINT32_MAX;
        else if (kind != PARCEL_DATA || !hot_list_decode(&warmer->missing, &record))
            kind = err_set(err, ERR_CORRUPT, "the list is damaged");
    }
    return kind < 0 ? err_wrap(err, "could not get the primary's hot pages") : 0;
}

/* A block that this node does not have yet, or any more, counts neither as hot nor as missing. */
static void warmer_compare(struct warmer *warmer, struct hot_file *file)
{
    const struct residence *residence = relations_look(&warmer->relations, &file->name);

    for (uint32_t block = 0; block < file->blocks; block++) {
        const enum heat heat = hot_file_get(file, block);
        if (heat == HEAT_NONE)
            continue;
        const bool exists = block < residence->blocks;
        const bool cached = exists && residence->any && residence->cached[block];
        warmer->count.hot_bytes[heat] += exists ? warmer->relations.block_bytes : 0;
        warmer->count.warm_bytes[heat] += cached ? warmer->relations.block_bytes : 0;
        if (cached || !exists)
            hot_file_set(file, block, HEAT_NONE);
        if (cached && warmer->order.refreshes)
            hot_list_add(&warmer->cached, &file->name, block, heat);
    }
}

/* --- the pages --- */

/* A server that admits no session may be full of readers. Pages must also stay between two reports. */
static void warmer_look_for_readers(struct warmer *warmer)
{
    AUTO_CONNECTION session = warm_host_connect(&warmer->order.config);

    warmer->has_readers = warm_host_has_clients(session, READER_RESTS_S, true);
    warmer->readers_us = clock_boot_us() + READERS_US;
}

static uint64_t warmer_capacity(const struct warmer *warmer)
{
    const struct warm_memory memory = warm_host_memory("");

    return warmth_capacity(&memory, warmer->round.warm_bytes, warmer->has_readers);
}

static void warmer_plan(struct warmer *warmer)
{
    for (struct hot_file *file = warmer->missing.first; file; file = file->next)
        warmer_compare(warmer, file);
    warmer_look_for_readers(warmer);
    for (int heat = HEAT_CACHED; heat < HEAT_COUNT; heat++) {
        warmer->round.hot_bytes += warmer->count.hot_bytes[heat];
        warmer->round.warm_bytes += warmer->count.warm_bytes[heat];
    }
    warmer->quota = warmth_share(&warmer->count, warmer_capacity(warmer));
    for (int heat = HEAT_CACHED; heat < HEAT_COUNT; heat++)
        warmer->round.due_bytes += warmer->quota.read_bytes[heat];
    warmer->lacks_memory = warmer->round.warm_bytes + warmer->round.due_bytes < warmer->round.hot_bytes;
    warmer->round.own_us = warm_host_used_us();
}

static void warmer_refresh(struct warmer *warmer)
{
    for (enum heat heat = HEAT_OFTEN; heat > HEAT_NONE; heat--) {
        struct pages pages = { &warmer->relations, NULL, heat, 0, warmer->quota.keep_bytes[heat] };
        for (pages.file = warmer->cached.first; pages.file; pages.file = pages.file->next, pages.block = 0)
            pages_refresh(&pages);
    }
    warmer->round.refresh_us = warm_host_used_us() - warmer->round.own_us + 1;
}

/* Readers may have come, and memory may have gone. Returns whether more may be read. */
static bool warmer_may_go_on(struct warmer *warmer)
{
    const int64_t now_us = clock_boot_us();

    if (now_us < warmer->tell_us)
        return true;
    warmer->tell_us = now_us + TELL_US;
    if (now_us >= warmer->readers_us)
        warmer_look_for_readers(warmer);
    if (warmer_capacity(warmer) <= warmer->round.read_bytes) {
        warmer->lacks_memory = true;
        warmer->round.due_bytes = 0;
        return false;
    }
    warmer_tell(warmer, WARM_READING);
    return now_us < warmer->end_us;
}

/* ZFS, for one, has a cache of its own. Each round would read everything again there. */
static void warmer_check_effect(struct warmer *warmer, const struct hot_file *file, uint32_t block)
{
    const struct residence *residence = relations_look(&warmer->relations, &file->name);

    if (block < residence->blocks)
        warmer->uncached = residence->any && residence->cached[block] ? 0 : warmer->uncached + 1;
}

static bool warmer_read_file(struct warmer *warmer, struct pages *pages)
{
    for (bool checks = true; warmer->uncached < UNCACHED_MAX && warmer_may_go_on(warmer);) {
        const enum warm_pace usual = warmer->has_readers ? PACE_BESIDE_READERS : PACE_USUAL;
        const int64_t begun_us = clock_boot_us();
        const struct pages_batch batch = pages_read(pages, !warmer->has_readers, !warmer->lacks_memory);
        const int64_t took_us = clock_boot_us() - begun_us;

        if (batch.requests == 0)
            return true;
        warmer->round.due_bytes -= batch.bytes;
        if (batch.complete) {
            warmer->round.warm_bytes += batch.bytes;
            warmer->round.read_bytes += batch.bytes;
        }
        if (batch.complete && checks) {
            warmer_check_effect(warmer, pages->file, batch.first_block);
            checks = warmer->uncached > 0;
        }
        (void)usleep((useconds_t)warmth_pause_us(warmer->order.hurried ? PACE_HURRIED : usual, batch.requests,
                                                 batch.bytes, took_us));
        if (!batch.complete)
            return true;
    }
    return false;
}

/* Returns whether it has come to the end of the list. */
static bool warmer_read(struct warmer *warmer)
{
    warmer->end_us = clock_boot_us() + READ_US;
    for (enum heat heat = HEAT_OFTEN; heat > HEAT_NONE; heat--) {
        struct pages pages = { &warmer->relations, warmer->missing.first, heat, 0, warmer->quota.read_bytes[heat] };
        for (; pages.file && pages.quota_bytes >= warmer->relations.block_bytes;
             pages.file = pages.file->next, pages.block = 0)
            if (!warmer_read_file(warmer, &pages))
                return false;
    }
    return true;
}

static int warmer_run(struct warmer *warmer, struct err *err)
{
    int failed = relations_open(&warmer->relations, warmer->order.config.data_directory, err);

    if (failed)
        return failed;
    relations_each(&warmer->relations, warmer_add_size, warmer);
    if (warmer->data_bytes < WARM_SMALL_BYTES) {
        warmer->round.own_us = warm_host_used_us();
        warmer_tell(warmer, WARM_SMALL);
        return 0;
    }
    failed = warmer_fetch(warmer, err);
    if (failed)
        return failed;
    warmer_plan(warmer);
    if (warmer->order.refreshes && !warmer->has_readers)
        warmer_refresh(warmer);
    if (warmer_read(warmer))
        warmer->round.due_bytes = 0;
    if (warmer->uncached >= UNCACHED_MAX)
        return err_set(err, ERR_SYSTEM, "the file system does not keep what is read in the page cache");
    warmer_tell(warmer, warmer->round.due_bytes > 0 ? WARM_READING : warmer->lacks_memory ? WARM_FULL : WARM_DONE);
    return 0;
}

int warm_main(void)
{
    static struct warmer warmer;
    static char line[WARM_ORDER_BYTES_MAX];
    struct err err = { 0 };
    int failed = 0;

    while (!failed && !isatty(STDIN_FILENO) && fgets(line, sizeof line, stdin)) {
        line[strcspn(line, "\n")] = '\0';
        failed = warm_order_read(&warmer.order, line);
    }
    if (failed || !warmer.order.config.data_directory[0]) {
        (void)fprintf(stderr, "ERROR: raftmgrd runs this program, and gives the order\n");
        return err_exit_status(ERR_USAGE);
    }
    (void)signal(SIGPIPE, SIG_IGN);
    warm_host_stand_back();
    known_servers_use(warmer.order.config.state_directory);
    if (warmer_run(&warmer, &err) == 0)
        return 0;
    (void)fprintf(stderr, "ERROR: %s\n", err.text);
    return err_exit_status(err.code);
}
