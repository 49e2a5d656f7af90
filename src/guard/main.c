/*
 * main.c - raftmgr-guard: stops PostgreSQL before its lease ends, even if the daemon that started the guard has died.
 *
 * raftmgrd starts it with the descriptors of fds.h, and with the data directory as its argument. The page names the
 * data directory too; the argument is there for people who read a process list. The guard writes "ready" or an error to
 * a pipe. After that it reports only through the page and the system's log. It ends when the page says so. If there is
 * nothing to guard, it also ends some time after its daemon, or at once after SIGTERM.
 */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/linux.h"
#include "guard/fds.h"
#include "guard/other.h"
#include "guard/self.h"
#include "guard/watch.h"

static struct watch watch;

/* A guard without the right to signal PostgreSQL would be useless. */
static int check_rights(const char *data_directory, struct err *err)
{
    struct stat found;

    if (geteuid() == 0 || stat(data_directory, &found) < 0 || found.st_uid == geteuid())
        return 0;
    return err_set(err, ERR_REFUSED, "data directory '%s' belongs to user %u, and the guard runs as user %u",
                   data_directory, (unsigned)found.st_uid, (unsigned)geteuid());
}

/* Two guards of one data directory would not know each other's deadline, unless they have the same page. */
static int check_alone(const struct guard_page *page, struct err *err)
{
    const char *data_directory = page_data_directory(page);
    struct guard_state before;

    page_read_state(page, &before);
    pid_t other = other_guard(data_directory, watch.predecessor >= 0 ? before.pid : 0);
    if (!other)
        return 0;
    return err_set(err, ERR_REFUSED, "process %d watches '%s' already", (int)other, data_directory);
}

static int guard_prepare(struct err *err)
{
    struct guard_page *page;
    struct guard_state state;

    int failed = page_map(GUARD_FD_PAGE, &page, err);
    if (failed)
        return failed;
    self_harden(&state);
    failed = check_rights(page_data_directory(page), err);
    if (!failed)
        failed = watch_open(&watch, page, &state, err);
    if (!failed && watch.predecessor < 0)
        failed = watch_lock(&watch, err);
    if (!failed)
        failed = check_alone(page, err);
    return failed;
}

/* SIGKILL ends a guard of any release, and unlike the order GUARD_QUIT it means only that one. */
static int end_predecessor(struct err *err)
{
    if (watch.predecessor >= 0 && pidfd_send_signal(watch.predecessor, SIGKILL, NULL, 0) < 0 && errno != ESRCH)
        return err_set_errno(err, errno, "could not end the running guard");
    return 0;
}

int main(int argc, char **argv)
{
    struct err err = { 0 };
    struct stat found;

    if (argc != 2 || fstat(GUARD_FD_READY, &found) < 0 || !S_ISFIFO(found.st_mode)) {
        (void)fprintf(stderr, "%s is started by raftmgrd, and stops PostgreSQL when its lease ends\n", argv[0]);
        return err_exit_status(ERR_USAGE);
    }
    self_detach();
    int failed = guard_prepare(&err);
    /* The first turn runs before "ready" is sent. So a daemon that reads "ready" knows that its order is in force. */
    if (!failed && !watch_turn(&watch))
        return 0;
    if (!failed)
        failed = end_predecessor(&err);
    while (!failed && watch.predecessor >= 0) {
        watch_sleep(&watch);
        if (!watch_turn(&watch))
            return 0;
    }
    const char *word = failed ? err.text : GUARD_READY;
    /* The write may fail: the daemon may have ended, and then needs no report. */
    (void)!write(GUARD_FD_READY, word, strlen(word));
    (void)close(GUARD_FD_READY);
    if (failed)
        return err_exit_status(err.code);
    do
        watch_sleep(&watch);
    while (watch_turn(&watch));
    return 0;
}
