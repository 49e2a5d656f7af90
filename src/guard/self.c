/* self.c - the guard's own protection. See self.h. */
#include "guard/self.h"

#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <linux/capability.h>
#include <linux/magic.h>

#include "base/file.h"
#include "base/linux.h"
#include "guard/fds.h"
#include "guard/process.h"

#define OOM_LEAST (-1000)
#define OOM_STEP 50
#define PRIORITY 20 /* above all normal processes, below the kernel's own threads at 50 */
#define GROUP_MOUNT "/sys/fs/cgroup"
#define GROUP_PATH GROUP_MOUNT "/raftmgr-guard"

/* Takes the lowest score that is allowed. The kernel refuses a score below the lowest one that a privileged process
 * has set. */
static int32_t take_oom_score(void)
{
    char text[16] = "";

    for (int score = OOM_LEAST; score < 0; score += OOM_STEP) {
        (void)snprintf(text, sizeof text, "%d", score);
        if (file_write("/proc/self/oom_score_adj", text, strlen(text), 0, NULL) == 0)
            return score;
    }
    (void)file_read_start(AT_FDCWD, "/proc/self/oom_score_adj", text, sizeof text);
    return (int32_t)strtol(text, NULL, 10);
}

/* Leaves the daemon's control group, so that the guard survives a stop of the daemon's unit and an OOM kill of its
 * group (R15). Works only with the unified hierarchy: with the older ones a service manager would still find the
 * guard in its own hierarchy. */
static bool take_group(void)
{
    struct statfs found;
    char text[16];

    if (statfs(GROUP_MOUNT, &found) < 0 || (unsigned long)found.f_type != CGROUP2_SUPER_MAGIC)
        return false;
    if (file_make_directory(GROUP_PATH, 0755, NULL) < 0)
        return false;
    (void)snprintf(text, sizeof text, "%d", (int)getpid());
    return file_write(GROUP_PATH "/cgroup.procs", text, strlen(text), 0, NULL) == 0;
}

static bool take_priority(void)
{
    struct sched_param param = { .sched_priority = PRIORITY };

    if (sched_setscheduler(0, SCHED_FIFO | SCHED_RESET_ON_FORK, &param) == 0)
        return true;
    /* The second-best choice, which is often refused as well. */
    (void)setpriority(PRIO_PROCESS, 0, -20);
    return false;
}

/* The capabilities that the unit granted are no longer needed. A guard that kept them could not be taken over by a
 * later daemon without them, because that daemon could not open the page (ptrace(2): the caller's capabilities must
 * include the target's). */
static void drop_capabilities(void)
{
    struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
    struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = { 0 };

    if (geteuid() != 0)
        (void)syscall(SYS_capset, &header, none);
}

void self_harden(struct guard_state *state)
{
    struct process self = { .pid = getpid() };

    (void)process_look(self.pid, &self);
    *state = (struct guard_state){
        .pid = self.pid,
        .started = self.started,
        .deadline_us = INT64_MAX,
        .wake_at_us = INT64_MAX,
        .own_group = take_group(),
        .oom_score_adj = take_oom_score(),
        .memory_locked = mlockall(MCL_CURRENT | MCL_FUTURE) == 0,
        .real_time = take_priority(),
    };
    drop_capabilities();
}

void self_detach(void)
{
    sigset_t all;

    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, NULL);
    (void)setsid(); /* fails for a group leader; the daemon has already started us in our own session */
    (void)umask(077);
    (void)!chdir("/"); /* if this fails, the only effect is that the file system stays busy */
    int null = open("/dev/null", O_RDWR);
    for (int fd = 0; fd < GUARD_FD_PAGE; fd++)
        if (null >= 0 && null != fd)
            (void)dup2(null, fd);
    if (null >= GUARD_FD_END)
        (void)close(null);
    (void)close_range(GUARD_FD_END, UINT_MAX, 0);
}
