/* wal_spares.c - see wal_spares.h. A mapping holds a file without a descriptor, and ends with the process. */
#include "pg/files/wal_spares.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/file.h"
#include "base/memory.h"
#include "base/no_core.h"
#include "pg/files/wal.h"

#define HELD_MAX 8192    /* the promotion removes the rest */
#define ROOM_SEGMENTS 32 /* the new primary writes into these while the spares are held */
#define HELD_MS 2000
#define FREE_EVERY_MS 10

struct spares {
    const char *data_directory; /* borrowed until wal_spares_drop() returns */
    struct timeline timeline;
    struct lsn end;
    size_t count;
    void *held[HELD_MAX];
};

/* Returns the mapping that holds the file now. NULL: it is missing, or stays. */
static void *spares_unlink_held(const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);

    if (fd < 0)
        return NULL;
    void *held = mmap(NULL, 1, PROT_NONE, MAP_PRIVATE, fd, 0);
    (void)close(fd);
    if (held == MAP_FAILED)
        return NULL;
    if (file_drop(path, NULL) == 0)
        return held;
    (void)munmap(held, 1);
    return NULL;
}

static bool spares_have_room(const char *data_directory, uint64_t segment_bytes)
{
    return file_room(path_of("%s/pg_wal", data_directory).text, 0) >= ROOM_SEGMENTS * segment_bytes;
}

/* PostgreSQL recycles segments to numbers without a gap. */
static void spares_take(struct spares *spares)
{
    uint64_t bytes;

    if (wal_segment_bytes(spares->data_directory, &bytes, NULL) < 0 || !spares_have_room(spares->data_directory, bytes))
        return;
    struct lsn at = { spares->end.at + bytes };
    if (wal_is_written(spares->data_directory, wal_file_name(spares->timeline, at, bytes).text, bytes))
        return;
    for (at.at += WAL_SPARES_KEPT * bytes; spares->count < HELD_MAX; at.at += bytes) {
        spares->held[spares->count] = spares_unlink_held(
            path_of("%s/pg_wal/%s", spares->data_directory, wal_file_name(spares->timeline, at, bytes).text).text);
        if (!spares->held[spares->count])
            return;
        spares->count++;
    }
}

static void spares_free(struct spares *spares, int pause_ms)
{
    for (size_t i = 0; i < spares->count; i++) {
        (void)munmap(spares->held[i], 1);
        (void)poll(NULL, 0, pause_ms);
    }
    free(spares);
}

static void *spares_free_later(void *argument)
{
    (void)poll(NULL, 0, HELD_MS);
    spares_free(argument, FREE_EVERY_MS);
    return NULL;
}

/* The thread takes no signal. False: there is none. */
static bool spares_give_to_thread(struct spares *spares)
{
    sigset_t before;
    pthread_t thread;

    no_core_block_signals(&before);
    bool runs = pthread_create(&thread, NULL, spares_free_later, spares) == 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (runs)
        (void)pthread_detach(thread);
    return runs;
}

size_t wal_spares_drop(const char *data_directory, struct timeline timeline, struct lsn end)
{
    struct spares *spares = memory_new(sizeof *spares);

    spares->data_directory = data_directory;
    spares->timeline = timeline;
    spares->end = end;
    spares_take(spares);
    size_t count = spares->count;
    if (count == 0 || !spares_give_to_thread(spares))
        spares_free(spares, 0);
    return count;
}
