/* test_disk_wait.c - a process that waits without getting on. vfork() makes one that looks as if it waited for a disk.
 */
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "pg/status/disk_wait.h"
#include "unit.h"

#define TRIES 5000

static void begin_child(int end, bool waits)
{
    char byte;

    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (waits && vfork() == 0) { /* NOLINT: its parent is in uninterruptible sleep until it ends */
        _exit(read(end, &byte, 1) == 1 ? 0 : 1);
    }
    _exit(read(end, &byte, 1) == 1 ? 0 : 1);
}

static void one_wait_is_found_and_timed(void)
{
    struct disk_wait wait = { 0 };
    int ends[2];

    if (getenv("UNIT_EMULATED")) {
        unit_skip("the emulator turns vfork() into fork(), so the parent does not wait");
        return;
    }
    for (int waits = 0; waits < 2; waits++) {
        CU_ASSERT_FATAL(pipe(ends) == 0);
        pid_t child = fork();
        CU_ASSERT_FATAL(child >= 0);
        if (child == 0)
            begin_child(ends[0], waits);
        for (int i = 0; waits && i < TRIES && wait.pid == 0; i++) {
            disk_wait_look(&wait, getpid(), 100);
            (void)usleep(1000);
        }
        disk_wait_look(&wait, getpid(), 200);
        CU_ASSERT(waits ? wait.pid == child && wait.since_us == 100 : wait.pid == 0);
        CU_ASSERT_EQUAL(write(ends[1], "xx", 2), 2);
        CU_ASSERT_EQUAL(waitpid(child, NULL, 0), child);
        (void)close(ends[0]);
        (void)close(ends[1]);
    }
    disk_wait_look(&wait, getpid(), 300);
    CU_ASSERT_EQUAL(wait.pid, 0);
}

static const struct unit_test tests[] = {
    { "one and the same wait is found and timed", one_wait_is_found_and_timed },
};

const struct unit_suite suite_disk_wait = UNIT_SUITE("disk_wait", tests);
