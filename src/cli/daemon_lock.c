/* daemon_lock.c - keeps raftmgrd away while rmctl changes what it cares for. See await.h. */
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#include "cli/await.h"

#include "base/path.h"

#define TRY_EVERY_MS 100

int await_lock(struct cli *cli, int32_t wait_s, struct err *err)
{
    const char *directory = cli->settings.state_directory;
    const struct timespec pause = { .tv_nsec = TRY_EVERY_MS * 1000000L };

    const struct path path = path_of("%s/lock", directory);
    int fd = open(path.text, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT ? 0 : err_set_errno(err, errno, "could not open '%s'", path.text);
    for (int waited_ms = 0; flock(fd, LOCK_EX | LOCK_NB) < 0; waited_ms += TRY_EVERY_MS) {
        if (waited_ms >= wait_s * 1000) {
            (void)close(fd);
            return err_set(err, ERR_REFUSED, "raftmgrd runs on this host with state_directory '%s'", directory);
        }
        (void)nanosleep(&pause, NULL);
    }
    return 0; /* the descriptor stays open until the process ends */
}
