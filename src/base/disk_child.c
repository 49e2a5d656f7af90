/* disk_child.c - see disk_child.h. */
#include "base/disk_child.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/blocking.h"
#include "base/linux.h"
#include "base/no_core.h"

#define FIRST_CLOSED 3U

/* Not every file system locks a directory. The lock ends with the child. */
static bool disk_child_is_alone(const char *directory)
{
    int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    return fd < 0 || flock(fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK;
}

static _Noreturn void disk_child_live(const struct disk_child *child, pid_t parent)
{
    const unsigned kept = (unsigned)child->kept_fd;

    /* These come first, because closing a file may wait for its file system. */
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)prctl(PR_SET_NAME, DISK_CHILD_NAME);
    if (kept > FIRST_CLOSED)
        (void)close_range(FIRST_CLOSED, kept - 1, 0);
    (void)close_range(kept < FIRST_CLOSED ? FIRST_CLOSED : kept + 1, UINT_MAX, 0);
    bool may_work = getppid() == parent && (!child->exclusive || disk_child_is_alone(child->exclusive));
    _exit(may_work && child->work(child->argument) ? EXIT_SUCCESS : EXIT_FAILURE);
}

/*
 * After fork(), the daemon's next write to each of its pages would fault, which costs more than the work itself. With
 * vfork(), the child takes the place of the suspended thread, so it may call whatever that thread could.
 */
static pid_t disk_child_start(const struct disk_child *child)
{
    const pid_t parent = getpid();

    /* NOLINTBEGIN(*vfork, *Vfork, *unsafe-functions, cert-msc24-c): only this thread is suspended, and Linux permits
     * calls in the child. */
    pid_t pid = vfork();
    if (pid == 0)
        disk_child_live(child, parent);
    /* NOLINTEND(*vfork, *Vfork, *unsafe-functions, cert-msc24-c) */
    return pid;
}

enum disk_child_end disk_child_try(const struct disk_child *child)
{
    sigset_t before;
    int status = 0;

    if (blocking_is_watched())
        return DISK_CHILD_NOT_STARTED;
    no_core_block_signals(&before); /* the program's handlers must not run in the child */
    pid_t pid = disk_child_start(child);
    bool ended = pid > 0 && TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) == pid;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (pid < 0)
        return DISK_CHILD_NOT_STARTED;
    /* The child has crashed in the program's own memory. */
    if (WIFSIGNALED(status) && WTERMSIG(status) != SIGKILL)
        abort();
    return ended && status == 0 ? DISK_CHILD_DONE : DISK_CHILD_FAILED;
}

bool disk_child_run(const struct disk_child *child)
{
    enum disk_child_end end = disk_child_try(child);

    return end == DISK_CHILD_NOT_STARTED ? child->work(child->argument) : end == DISK_CHILD_DONE;
}
