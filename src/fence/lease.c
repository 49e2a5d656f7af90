/*
 * lease.c - reads the lease from the page that daemon and guard share.
 *
 * The fence closes when a guard without a grace would begin to stop the server. So it needs nothing that a daemon of an
 * older release does not write.
 *
 * If daemon and guard both die, the next daemon makes a new page, and nobody takes a pause or a long lease back on the
 * old one. So a page counts only while guard.lock has been read within SEARCH_EVERY_US. That is less than any lease
 * that a new page can hold.
 */
#include "fence/parts.h"

#include <miscadmin.h>
#include <pgstat.h>
#include <postmaster/postmaster.h>
#include <storage/latch.h>
#include <utils/pidfile.h>

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "fence/protocol.h"
#include "guard/fds.h"
#include "guard/page_layout.h"

#define SEARCH_EVERY_US 100000
#define SLEEP_MS_MAX 25
#define PID_FILE "postmaster.pid"
#define PID_FILE_BYTES (4 * MAXPGPATH)

static char lock_path[MAXPGPATH];
static char role_path[MAXPGPATH];
static struct guard_page *page;
static uint64 page_inode;

int64 fence_now_us(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_BOOTTIME, &now);
    return (int64)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static bool page_is_ours(const struct guard_page *found)
{
    struct stat ours;
    struct stat named;

    return found->magic == GUARD_PAGE_MAGIC && found->version == GUARD_PAGE_VERSION &&
           memchr(found->data_directory, '\0', sizeof found->data_directory) && stat(DataDir, &ours) == 0 &&
           stat(found->data_directory, &named) == 0 && ours.st_dev == named.st_dev && ours.st_ino == named.st_ino;
}

static bool page_map(int fd)
{
    struct stat file;

    int seals = fcntl(fd, F_GET_SEALS);
    if (seals < 0 || !(seals & F_SEAL_SHRINK) || fstat(fd, &file) < 0 || file.st_size != GUARD_PAGE_BYTES)
        return false;
    struct guard_page *found = mmap(NULL, GUARD_PAGE_BYTES, PROT_READ, MAP_SHARED, fd, 0);
    if (found == MAP_FAILED)
        return false;
    if (!page_is_ours(found)) {
        (void)munmap(found, GUARD_PAGE_BYTES);
        return false;
    }
    struct guard_page *old = page;
    page = found;
    page_inode = file.st_ino;
    if (old)
        (void)munmap(old, GUARD_PAGE_BYTES);
    return true;
}

/* Takes the page of this process. False: it is no guard of this server, or has ended. */
static bool page_take(int32 pid)
{
    char path[48];
    struct stat file;

    (void)snprintf(path, sizeof path, "/proc/%d/fd/%d", pid, GUARD_FD_PAGE);
    if (pid <= 0 || stat(path, &file) < 0 || !S_ISREG(file.st_mode) || file.st_size != GUARD_PAGE_BYTES)
        return false;
    if (page && file.st_ino == page_inode)
        return true;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return false;
    bool mapped = page_map(fd);
    (void)close(fd);
    return mapped;
}

bool fence_read_text(const char *path, char *ret_text, size_t size)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    ssize_t got = read(fd, ret_text, size - 1);
    (void)close(fd);
    ret_text[got > 0 ? got : 0] = '\0';
    return got > 0;
}

bool fence_read_role(char ret_role[NAMEDATALEN])
{
    return fence_read_text(role_path, ret_role, NAMEDATALEN);
}

static int32 read_guard_pid(void)
{
    char text[32];

    return fence_read_text(lock_path, text, sizeof text) ? (int32)strtol(text, NULL, 10) : 0;
}

/* While no guard runs, the last page stays in force: the daemon may still write to it. */
static void search_page(int64 now_us)
{
    int32 pid = read_guard_pid();

    if (page_take(pid)) {
        fence_shared->guard_pid = pid;
        fence_shared->page_inode = page_inode;
    }
    fence_shared->search_again_us = now_us + SEARCH_EVERY_US;
}

bool fence_lease_begin(const char *runtime_directory)
{
    (void)snprintf(lock_path, sizeof lock_path, "%s/guard.lock", runtime_directory);
    (void)snprintf(role_path, sizeof role_path, "%s/" FENCE_ROLE_FILE, runtime_directory);
    search_page(fence_now_us());
    return page != NULL;
}

bool fence_lease_holds(void)
{
    int64 now_us = fence_now_us();
    uint64 sequence;
    uint32 mode;
    int64 closes_us;

    if (now_us >= fence_shared->search_again_us)
        search_page(now_us);
    if (page_inode != fence_shared->page_inode && !page_take(fence_shared->guard_pid))
        return false;
    do {
        sequence = page->sequence;
        const struct guard_slot *slot = &page->slots[sequence % 2];
        mode = slot->mode;
        closes_us = slot->kill_at_us - slot->fast_time_us;
    } while (sequence != page->sequence);
    return mode == GUARD_PAUSED || (mode == GUARD_PRIMARY && now_us < closes_us);
}

static bool lease_has_ended(bool by_patience)
{
    if (!fence_shared->in_force || fence_lease_holds())
        return false;
    uint64 sequence = page->sequence;
    const struct guard_slot *slot = &page->slots[sequence % 2];
    const struct guard_patience *patience = &page->patiences[sequence % 2];

    return slot->mode == GUARD_PRIMARY && patience->sequence == sequence && patience->patience_us > 0 &&
           fence_now_us() >= slot->kill_at_us + (by_patience ? patience->patience_us : 0) && sequence == page->sequence;
}

bool fence_lease_is_awaited(void)
{
    return lease_has_ended(false);
}

bool fence_lease_is_overdue(void)
{
    return lease_has_ended(true);
}

/* The kernel closes the pipe before it sends the signal by which PostmasterIsAlive() learns of it. */
bool fence_postmaster_lives(void)
{
    struct pollfd pipe_end = { .fd = postmaster_alive_fds[POSTMASTER_FD_WATCH], .events = POLLIN };

    return poll(&pipe_end, 1, 0) <= 0;
}

/* The postmaster writes this line before it signals a process. Without the file it stops the server by itself. */
bool fence_server_shuts_down(void)
{
    char text[PID_FILE_BYTES];

    if (fence_read_text(PID_FILE, text, sizeof text))
        return strstr(text, "\n" PM_STATUS_STOPPING "\n") != NULL;
    return access(PID_FILE, F_OK) < 0 && errno == ENOENT;
}

/* The process's latch stays as it is: the caller may have its own reason to wait for it. */
void fence_lease_sleep(int64 since_us)
{
    int64 waited_ms = (fence_now_us() - since_us) / 1000;

    (void)WaitLatch(NULL, WL_TIMEOUT | WL_POSTMASTER_DEATH, (long)Min(1 + waited_ms / 4, SLEEP_MS_MAX),
                    PG_WAIT_EXTENSION);
}
