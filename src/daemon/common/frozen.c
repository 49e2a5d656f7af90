/* frozen.c - see frozen.h. A thread removes a directory that does not exist, which waits for a freeze like any write.
 */
#include "daemon/common/frozen.h"

#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <time.h>
#include <unistd.h>

#include "base/path.h"

#define PATIENCE_NS 20000000L
#define SECOND_NS 1000000000L

static struct frozen_trial {
    bool runs;
    sem_t ended;
    struct path path;
} trials[FROZEN_PLACES];

static void *frozen_try(void *argument)
{
    struct frozen_trial *trial = argument;

    (void)unlinkat(AT_FDCWD, trial->path.text, AT_REMOVEDIR);
    (void)sem_post(&trial->ended);
    return NULL;
}

/* A trial that has ended late counts: on a busy host the next one would be late too. */
bool frozen_now(const struct settings *settings, enum frozen_place place)
{
    struct frozen_trial *trial = &trials[place];
    struct timespec until;
    pthread_t thread;

    if (trial->runs) {
        trial->runs = sem_trywait(&trial->ended) < 0;
        return trial->runs;
    }
    trial->path =
        path_of("%s/raftmgr-no-such-file", place == FROZEN_DATA ? settings->data_directory : settings->state_directory);
    if (sem_init(&trial->ended, 0, 0) < 0 || pthread_create(&thread, NULL, frozen_try, trial) != 0)
        return false;
    (void)pthread_detach(thread);
    (void)clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += (until.tv_nsec + PATIENCE_NS) / SECOND_NS;
    until.tv_nsec = (until.tv_nsec + PATIENCE_NS) % SECOND_NS;
    trial->runs = sem_clockwait(&trial->ended, CLOCK_MONOTONIC, &until) < 0;
    return trial->runs;
}
